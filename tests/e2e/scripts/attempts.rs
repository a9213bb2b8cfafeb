//! A script has the outcomes, limits and grants of any other handler.

use std::io::{Read, Write};
use std::net::TcpListener;

use serde_json::json;

use super::support::{project, returning, run, run_with};

#[test]
fn typescript_may_have_an_enum() {
    let source =
        "enum Size { Small = 1, Large }\nexport const handle = ({ n }: { n: number }): number => n * Size.Large";
    assert_eq!(run(source, r#"{"n": 21}"#).result(), 42);
}

#[gate_test]
fn a_payload_may_be_any_json_value() {
    for payload in ["[1,2]", "\"text\"", "3", "null"] {
        assert_eq!(run(&returning("[payload]"), payload).result().to_string(), format!("[{payload}]"));
    }
}

#[test]
fn the_context_can_be_printed_spread_and_destructured() {
    let source = "import { inspect } from 'node:util'
        export function handle(_, ctx) {
          const printed = inspect(ctx)
          const { attempt, step } = { ...ctx }
          return step('a', () => [printed.startsWith('{\\n  jobId: [Getter],'), attempt])
        }";
    assert_eq!(run(source, "{}").result(), json!([true, 1]));
}

#[test]
fn a_script_imports_the_sdk() {
    let attempt = run("import { fatal } from 'jobq-sdk'\nexport function handle() { throw fatal('no address') }", "{}");
    assert!(attempt.error("failed").contains("no address"), "{attempt:?}");
    assert_eq!(attempt.report()["fatal"], true);
}

#[test]
fn a_timeout_shows_the_line_instead_of_the_engine() {
    let source = "function spin() {\n  for (let turns = 0; ; turns++) {}\n}\nexport function handle() {\n  spin()\n}";
    let error = run_with("timeout = \"1s\"", source, "{}").error("timed_out");
    assert!(error.contains("at spin (tested.ts:2)") && error.contains("at handle (tested.ts:5)"), "{error}");
    assert!(!error.contains("wasm function"), "{error}");
}

#[test]
fn a_timeout_while_waiting_shows_no_frames() {
    let source = returning("new Promise((resolve) => setTimeout(resolve, 60_000))");
    let error = run_with("timeout = \"1s\"", &source, "{}").error("timed_out");
    assert!(error.ends_with("while waiting in a host call"), "{error}");
}

#[test]
fn a_script_that_keeps_allocating_reaches_its_memory_limit_even_if_it_catches_that() {
    let source = "export function handle() {\n  const all = []\n  try { for (;;) all.push(new Uint8Array(1 << 20)) } catch {}\n}";
    let error = run_with("memory = \"48MiB\"", source, "{}").error("out_of_memory");
    assert!(error.contains("memory limit of 48.0 MiB") && !error.contains("wasm function"), "{error}");
}

#[gate_test]
fn a_snapshot_that_exceeds_the_memory_limit_is_out_of_memory() {
    let project = project("[jobs.small]\nmemory = \"48MiB\"\n");
    project.script("small.js", &format!("const zeros = new Uint8Array(64 << 20)\n{}", returning("zeros.length")));
    let error = project.attempt("small.js", "{}").error("out_of_memory");
    assert!(error.contains("memory limit of 48.0 MiB"), "{error}");
    let report = project.jobq(&["check"]).stdout;
    assert!(report.contains("every attempt ends as out_of_memory"), "{report}");
}

#[test]
fn files_work_in_a_nested_grant() {
    let project = project("[jobs.a]\ndirs = [{ host = \"out\", guest = \"/data/out\", write = true }]\n");
    std::fs::create_dir(project.path("out")).unwrap();
    let source = "import fs from 'node:fs'
        export function handle() {
          fs.mkdirSync('/data/out/a/b', { recursive: true })
          fs.writeFileSync('/data/out/a/b/file', 'new')
          fs.writeFileSync('/data/out/copy', 'old')
          fs.copyFileSync('/data/out/a/b/file', '/data/out/copy')
          return fs.realpathSync('/data/out/a/../copy')
        }";
    assert_eq!(project.script("a.js", source).attempt("a.js", "{}").result(), "/data/out/copy");
    assert_eq!(std::fs::read_to_string(project.path("out/copy")).unwrap(), "new");
}

#[test]
fn access_reports_whether_a_grant_is_writable() {
    let dirs = r#"[{ host = "data", guest = "/in" }, { host = "data", guest = "/out", write = true }]"#;
    let project = project(&format!("[jobs.a]\ndirs = {dirs}\n"));
    std::fs::create_dir_all(project.path("data/directory")).unwrap();
    std::fs::write(project.path("data/file"), "kept").unwrap();
    let source = "import fs from 'node:fs'
        const check = (path, mode) => fs.promises.access(path, mode).then(() => 'ok', (error) => error.code)
        const checkAll = async (root, mode) =>
          (await Promise.all(['', '/directory', '/file', '/missing'].map((name) => check(root + name, mode)))).join(' ')
        const { R_OK, W_OK } = fs.constants
        export const handle = () => Promise.all([checkAll('/in', R_OK), checkAll('/in', W_OK), checkAll('/out', W_OK)])";
    let expected = json!(["ok ok ok ENOENT", "EACCES EACCES EACCES ENOENT", "ok ok ok ENOENT"]);
    assert_eq!(project.script("a.js", source).attempt("a.js", "{}").result(), expected);
    assert_eq!(std::fs::read_to_string(project.path("data/file")).unwrap(), "kept");
}

#[test]
fn links_are_not_mistaken_for_their_targets() {
    let source = "import assert from 'node:assert/strict'
        import fs from 'node:fs'
        export function handle() {
          fs.mkdirSync('/tmp/directory')
          fs.writeFileSync('/tmp/directory/file', 'kept')
          fs.symlinkSync('directory', '/tmp/soft')
          assert.throws(() => fs.rmdirSync('/tmp/soft', { recursive: true }), { code: 'ENOTDIR' })
          assert.throws(() => fs.openSync('/tmp/soft', fs.constants.O_NOFOLLOW), { code: 'ELOOP' })
          fs.rmSync('/tmp/soft')
          fs.mkdirSync('/tmp/directory/inner')
          fs.symlinkSync('directory/inner', '/tmp/deep')
          assert.equal(fs.readFileSync('/tmp/deep/../file', 'utf8'), 'kept')
          assert.throws(() => fs.rmSync('/tmp/directory/file/'), { code: 'ENOTDIR' })
          fs.linkSync('/tmp/directory/file', '/tmp/hard')
          assert.equal(fs.statSync('/tmp/hard').ino, fs.statSync('/tmp/directory/file').ino)
          return fs.statSync('/tmp/hard').nlink
        }";
    assert_eq!(run(source, "{}").result(), 2);
}

#[test]
fn fetch_needs_a_grant() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        _ = stream.read(&mut [0; 1024]);
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\ngranted").unwrap();
    });

    let source = returning(&format!("(await fetch('{origin}/')).text()"));
    let denied = run(&source, "{}").report();
    assert!(denied["outcome"] == "failed" && denied.to_string().contains("http = ["), "{denied}");
    assert_eq!(run_with(&format!("http = [\"{origin}\"]"), &source, "{}").result(), "granted");
}
