//! An attempt never completes if some of its script's work has failed or can't finish.

use super::support::run;

#[gate_test]
fn work_that_fails_after_the_handler_has_returned_fails_the_attempt() {
    for work in [
        "Promise.reject(new Error('lost'))",
        "(async () => { await null; throw new Error('lost') })()",
        "queueMicrotask(() => { throw new Error('lost') })",
        "process.nextTick(() => { throw new Error('lost') })",
        "setImmediate(() => { throw new Error('lost') })",
        "fs.stat('/tmp', () => { throw new Error('lost') })",
        "fs.createReadStream('/tmp/lost')",
        "zlib.gzip('a', () => { throw new Error('lost') })",
        "crypto.randomBytes(1, () => { throw new Error('lost') })",
        "dns.lookup('localhost', () => { throw new Error('lost') })",
    ] {
        let imports =
            ["crypto", "dns", "fs", "zlib"].map(|name| format!("import {name} from 'node:{name}'\n")).concat();
        let error = run(&format!("{imports}export function handle() {{ {work} }}"), "{}").error("failed");
        assert!(error.contains("lost"), "{work}: {error}");
    }
}

#[test]
fn an_error_in_a_timer_fails_the_attempt() {
    for work in ["setTimeout(fail, 1)", "AbortSignal.timeout(1).addEventListener('abort', fail)"] {
        let source = format!(
            "const fail = () => {{ throw new Error('lost') }}
            export function handle() {{
              {work}
              return new Promise((resolve) => setTimeout(resolve, 20))
            }}"
        );
        let error = run(&source, "{}").error("failed");
        assert!(error.contains("lost"), "{work}: {error}");
    }
}

#[test]
fn a_promise_that_can_never_settle_fails_the_attempt() {
    let error = run("export const handle = () => new Promise(() => {})", "{}").error("failed");
    assert!(error.contains("can never settle"), "{error}");
}

#[gate_test]
fn a_missing_feature_says_what_it_is() {
    for (code, message) in [
        ("net.createServer()", "node:net.createServer is not available in the sandbox"),
        ("process.getBuiltinModule('child_process').exec('ls')", "add `handler = \"external\"` to [jobs.tested]"),
        (
            "new WebSocket('ws://127.0.0.1:1/')",
            "WebSocket is not defined: this global of Node is not available in the sandbox",
        ),
        ("WebAssembly.Module", "add `handler = \"external\"` to [jobs.tested]"),
        ("try { BroadcastChannel } catch ({ message }) { throw Error(message) }", "not available in the sandbox"),
        ("misspelt", "misspelt is not defined\n"),
        ("process.getBuiltinModule('zlib').createGzip()._handle.writeSync()", "`_handle` of a zlib stream is not"),
        ("new (process.getBuiltinModule('tls').TLSSocket)(process.stdout)", "`node:net` is not available in the"),
        ("process.getBuiltinModule('fs').readFileSync('/not-bundled/a')", "isn't bundled and is not available in"),
        ("return process.getBuiltinModule('fs').promises.readdir('/not-bundled')", "isn't bundled and is not"),
        ("net.connect({ port: 1, onread: {} })", "the socket option `onread`"),
        ("process.getBuiltinModule('http').get('http://127.0.0.1:1/', { lookup() {} })", "the option `lookup`"),
        ("try { (1).toLocaleString('de') } catch {}", "no data for de"),
    ] {
        let error = run(&format!("import net from 'node:net'\nexport function handle() {{ {code} }}"), "{}");
        assert!(error.error("failed").contains(message), "{error:?}");
    }
}
