//! The error of an attempt names its cause and the remedy.

use super::support::{handler, project, returning};

#[test]
fn a_timeout_tells_computing_from_waiting() {
    let project = project("timeout = \"1s\"");
    let computing = project.python(&handler("    while True: pass")).error("timed_out");
    assert!(computing.contains("at handle (a.py:2)\n    (sampled "), "{computing}");
    let source = handler("    for _ in range(100_000): pass\n    import time; time.sleep(3600)");
    let waiting = project.python(&source).error("timed_out");
    assert!(waiting.ends_with("while waiting in a host call"), "{waiting}");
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
