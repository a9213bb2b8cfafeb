//! The error of an attempt names its cause and the remedy.

use std::net::TcpListener;

use super::support::{handler, project, returning};

#[test]
fn a_timeout_shows_the_line_that_computes() {
    let error = project("timeout = \"1s\"").python(&handler("    while True: pass")).error("timed_out");
    assert!(error.contains("(`timeout`):\n    at handle (a.py:2)\n    (sampled "), "{error}");
}

#[test]
fn a_timeout_shows_the_line_that_blocks() {
    // The kernel accepts connections to this port, but nothing answers.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = silent.local_addr().unwrap().port();
    let grants = format!("tcp = [\"127.0.0.1:{port}\"]\nhttp = [\"http://127.0.0.1:{port}\"]");
    let project = project(&format!("timeout = \"1s\"\n{grants}"));
    let request = format!("urllib.request.urlopen('http://127.0.0.1:{port}')");
    let handshake = "tls.wrap_socket(peer, server_hostname='127.0.0.1').recv(1)";
    for call in ["time.sleep(3600)", "peer.recv(1)", handshake, &request] {
        let source = format!(
            r#"import socket, ssl, time, urllib.request
tls = ssl.create_default_context()
def handle(payload, ctx):
    peer = socket.create_connection(("127.0.0.1", {port}))
    {call}
"#
        );
        let error = project.python(&source).error("timed_out");
        assert!(error.contains("while waiting in a host call:\n    at handle (a.py:5)\n"), "{call}: {error}");
    }
}

#[test]
fn a_timeout_during_an_await_blames_no_earlier_line() {
    let source = "
import asyncio
async def handle(payload, ctx):
    for _ in range(100_000): pass
    await asyncio.sleep(3600)
";
    let error = project("timeout = \"1s\"").python(source).error("timed_out");
    assert!(error.ends_with("while waiting in a host call"), "{error}");
}

#[test]
fn a_timeout_in_native_code_blames_no_wait_that_is_over() {
    let source = handler("    import time; time.sleep(0.001)\n    sum(range(10**12))");
    let error = project("timeout = \"1s\"").python(&source).error("timed_out");
    assert!(!error.contains("a.py:2"), "{error}");
}

#[test]
fn sleeping_at_the_recursion_limit_raises_the_usual_error() {
    let source = handler("    import time; time.sleep(0)\n    handle(payload, ctx)");
    let error = project("").python(&source).error("failed");
    assert!(error.contains("RecursionError"), "{error}");
}

#[test]
fn running_out_of_fuel_shows_the_line() {
    let project = project("fuel = 3_000_000_000");
    for statement in ["while True: pass", "(count := lambda n: n and count(n - 1) + count(n - 1))(100)"] {
        let source = format!("def spin():\n    {statement}\n{}", returning("spin()"));
        let error = project.python(&source).error("out_of_fuel");
        assert!(error.contains("(a.py:2)"), "{error}");
    }
}

#[test]
fn a_missing_variable_or_module_comes_with_its_remedy() {
    let project = project("");
    let error = project.python(&format!("import os\n{}", returning("os.environ['KEY']"))).error("failed");
    assert!(error.contains("`env` or `secrets`"), "{error}");
    let error = project.python(&handler("    import helpers")).error("failed");
    assert!(error.contains("`jobq plugin build`"), "{error}");
}

#[test]
fn what_the_sandbox_lacks_comes_with_the_line_that_leaves_it() {
    let project = project("");
    for code in [
        "import subprocess; subprocess.run(['ls'])",
        "import os; os.system('ls')",
        "import concurrent.futures as futures; futures.ProcessPoolExecutor()",
        "import socket; socket.socket().bind(('', 80))",
    ] {
        let error = project.python(&handler(&format!("    {code}"))).error("failed");
        assert!(error.contains("add `handler = \"external\"`"), "{error}");
    }
}
