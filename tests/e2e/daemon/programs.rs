//! Command-line programs as job types, from the settings to the stored job.

use std::fs;
use std::path::PathBuf;

use jobq_harness::eventually;

use crate::project::TestProject;

const SETTINGS: &str = r#"
[defaults]
timeout = "1h"
[jobs.convert]
plugin = "tool.wasm"
args = ["cat", "stderr", "{payload.note}", "exit", "{payload.status}"]
stdin = "{payload.source}"
stdout = "/out/{payload.name}.txt"
fatal_exit_codes = [2]
dirs = [{ host = "out", guest = "/out", write = true }]
[jobs.name]
plugin = "tool.wasm"
args = ["argv"]
[jobs.slow]
plugin = "tool.wasm"
args = ["bytes", "500000", "write", "/tmp/scratch", "1", "sleep", "{payload.ms}"]
stdout = "/out/slow"
dirs = [{ host = "out", guest = "/out", write = true }]
"#;

fn project() -> TestProject {
    let project = TestProject::new(SETTINGS);
    project.plugin("tool", "tool_p1");
    fs::create_dir(project.path("out")).unwrap();
    project
}

fn entries(project: &TestProject, dir: &str) -> Vec<PathBuf> {
    fs::read_dir(project.path(dir)).unwrap().map(|entry| entry.unwrap().path()).collect()
}

#[gate_test]
fn settings_alone_make_a_program_a_job_type() {
    let project = project();
    let _daemon = project.daemon();
    let convert = |name: &str, note: &str, status: u8| {
        let payload = serde_json::json!({ "name": name, "note": note, "status": status, "source": "text" });
        project.enqueue("convert", &payload.to_string(), &[])
    };
    assert_eq!(project.await_status(&project.enqueue("name", "{}", &[]), "completed")["result"], r#"["tool","argv"]"#);
    assert_eq!(project.await_status(&convert("a", "", 0), "completed")["result"], r#"{"path":"/out/a.txt","bytes":4}"#);
    for (id, status, error) in [
        (convert("b", "busy", 1), "failed", "the program exited with status 1: busy\nstdout: text"),
        (convert("c", "bad", 2), "dead", "the program exited with status 2: bad"),
        (convert("d", "--help", 0), "dead", "cannot expand `args`: `payload.note`"),
        (convert("../e", "", 0), "dead", "cannot expand `stdout`: `payload.name`"),
    ] {
        let job = project.await_status(&id, status);
        assert!(job["error"].as_str().unwrap().starts_with(error), "{job}");
    }
    assert_eq!(entries(&project, "out"), [project.path("out/a.txt")]);
    assert_eq!(fs::read(project.path("out/a.txt")).unwrap(), b"text");
}

#[gate_test]
fn tmp_is_created_on_first_use_and_removed_even_after_a_kill() {
    let project = project();
    let start = || project.daemon_with(&[("JOBQ_PLUGINS__CACHE_DIR", "cache")]);
    let tmp_dirs = || Vec::from_iter(entries(&project, "cache").into_iter().filter(|path| path.is_dir()));
    let daemon = start();
    project.await_status(&project.enqueue("name", "{}", &[]), "completed");
    let modified = || fs::metadata(project.path("cache")).unwrap().modified().unwrap();
    let before = modified();
    project.await_status(&project.enqueue("name", "{}", &[]), "completed");
    assert_eq!(modified(), before);

    // The portable code keeps one empty directory for all programs.
    let kept = usize::from(cfg!(any(not(target_os = "linux"), feature = "portable")));
    project.await_status(&project.enqueue("slow", r#"{"ms": 0}"#, &[]), "completed");
    eventually("the directory to be removed", || (tmp_dirs().len() == kept).then_some(()));
    fs::remove_file(project.path("out/slow")).unwrap();

    project.enqueue("slow", r#"{"ms": 3600000}"#, &["--max-attempts", "1"]);
    eventually("the scratch file", || tmp_dirs().into_iter().find(|dir| dir.join("scratch").exists()));
    daemon.kill();
    let left = tmp_dirs();
    assert_eq!((left.len(), entries(&project, "out").len()), (kept + 1, 0));
    let _daemon = start();
    eventually("the directory to be swept", || left.iter().all(|dir| !dir.exists()).then_some(()));
}

#[test]
fn check_reports_the_settings_of_a_program_on_a_handler() {
    let project = TestProject::new("[jobs.echo]\nargs = ['a']");
    project.plugin("echo", "echo");
    let output = project.jobq(&["check"]);
    assert!(output.code == 5 && output.stdout.contains("`args` only applies to programs"), "{output:?}");
}

#[test]
fn the_line_that_an_error_names_fixes_it() {
    let with_table = r#"(module (table 2000000 funcref) (func (export "_start")))"#;
    let with_tag = r#"(module (tag) (func (export "_start")))"#;
    for (module, table, before, line) in [
        (with_table, "[jobs.big]", "", "max_table_elements = 2000000"),
        (
            with_table,
            "[defaults]\nmax_table_elements = 3000000\n[jobs.big]",
            "max_table_elements = 5",
            "max_table_elements = 2000000",
        ),
        (with_tag, "[plugins]", "wasm_extensions = false", "wasm_extensions = true"),
    ] {
        let project = TestProject::new("");
        let configure = |line| fs::write(project.path("jobq.toml"), format!("{table}\n{line}")).unwrap();
        configure(before);
        project.plugin_bytes("big", &wat::parse_str(module).unwrap());
        let output = project.jobq(&["plugin", "run", "plugins/big.wasm"]);
        assert!(output.code != 0 && output.stderr.contains(&format!("`{line}`")), "{output:?}");
        configure(line);
        assert_eq!(project.jobq(&["plugin", "run", "plugins/big.wasm"]).code, 0);
    }
}
