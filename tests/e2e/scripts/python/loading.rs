//! A `.py` file is a handler, and one that can't be imported never replaces a working one.

use std::fs;
use std::process::Command;

use jobq_harness::{eventually, skip};
use serde_json::json;

use super::support::{project, returning};
use crate::project::TestProject;

#[test]
fn without_the_engine_a_script_is_refused_with_the_command_that_builds_it() {
    let project = TestProject::new("");
    project.script("a.py", &returning("1"));
    let output = project.command(&["plugin", "run", "plugins/a.py"]).env_remove("JOBQ_PYTHON_ENGINE").output().unwrap();
    assert_eq!(output.status.code(), Some(5));
    assert!(String::from_utf8_lossy(&output.stderr).contains("run `jobq engine build`"), "{output:?}");
    assert!(!project.path(".cache/jobq-tools").exists());
}

#[test]
fn an_old_python_is_refused() {
    if Command::new("python3").arg("--version").output().is_err() {
        skip("it needs Python");
    }
    let project = TestProject::new("");
    assert!(
        Command::new("python3")
            .args(["-m", "venv", "--without-pip"])
            .arg(project.path("old"))
            .status()
            .unwrap()
            .success()
    );
    // Python runs the `import` lines of a `.pth` file when it starts.
    let library = fs::read_dir(project.path("old/lib")).unwrap().next().unwrap().unwrap().path();
    fs::write(library.join("site-packages/old.pth"), "import sys; sys.version_info = (3, 9, 6)").unwrap();

    let output = project.command(&["engine", "build"]).env("PATH", project.path("old/bin")).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("`python3` is older than Python 3.11"), "{output:?}");
}

#[test]
fn without_extensions_a_script_is_refused_with_the_setting() {
    let project = TestProject::new("");
    project.script("a.py", &returning("1"));
    let mut command = project.command(&["plugin", "run", "plugins/a.py"]);
    let output = command.env("JOBQ_PLUGINS__WASM_EXTENSIONS", "false").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("remove `wasm_extensions = false`"), "{output:?}");
}

#[test]
fn a_script_that_cannot_be_imported_never_replaces_the_working_version() {
    let project = project("secrets = { KEY = { file = \"key\" } }");
    fs::write(project.path("key"), "correct horse").unwrap();
    project.script("a.py", &returning("'working'"));
    let _daemon = project.daemon();
    assert_eq!(project.job_result("a"), "working");

    let broken = returning("'broken'");
    for (top_level, problem, place) in [
        ("x = = 1", "SyntaxError", "a.py:1"),
        ("\nimport missing_1", "No module named 'missing_1'", "a.py:2"),
        ("raise ValueError('too early')", "too early", "a.py:1"),
        ("import sys; sys.exit(3)", "SystemExit: 3", "a.py:1"),
        // Whatever comes first, the later mistake is found.
        ("import warnings; warnings.warn('old')\nimport missing_2", "missing_2", "a.py:2"),
        ("import time; time.time()\nundefined_name", "undefined_name", "a.py:2"),
        ("import os; int(os.environ['KEY'])\nimport missing_3", "missing_3", "a.py:2"),
        ("open('/data/settings')\nfrom json import missing_4", "missing_4", "a.py:2"),
        ("import socket; socket.create_connection(('localhost', 1))\nimport missing_5", "missing_5", "a.py:2"),
        ("import sys; sys.stdin.read()\nimport ctypes", "add `handler = \"external\"` to [jobs.a]", "a.py:2"),
        (
            "try: import ctypes\nexcept ImportError: raise ValueError('no driver')",
            "no driver. The standard library's `_ctypes` is not available in the sandbox",
            "a.py:2",
        ),
    ] {
        project.script("a.py", &format!("{top_level}\n{broken}"));
        let reason = await_reason(&project, problem);
        assert!(reason.contains(place), "{reason}");
        assert_eq!(project.job_result("a"), "working");
    }

    project.script("a.py", "open('/data/settings')\ndef handel(payload, ctx): pass\n");
    await_reason(&project, "it defines no function `handle");
    project.script("a.py", "def handle(): pass\n");
    await_reason(&project, "must take one or two arguments");
    assert_eq!(project.job_result("a"), "working");
    project.script("a.py", &returning("'fixed'")).await_result("a", "fixed");
    project.script("a.py", "def handle(payload): return 'no context'\n").await_result("a", "no context");
}

fn await_reason(project: &TestProject, problem: &str) -> String {
    eventually(problem, || {
        let row = project.await_plugin("a", "broken");
        row["reason"].as_str().filter(|reason| reason.contains(problem)).map(str::to_owned)
    })
}

#[test]
fn a_script_may_have_the_name_of_a_module_that_it_imports() {
    let project = project("");
    let source = format!("import email.utils\n{}", returning("email.utils.parseaddr('Ana <ana@example.com>')"));
    assert_eq!(
        project.script("email.py", &source).attempt("email.py", "{}").result(),
        json!(["Ana", "ana@example.com"])
    );
}

#[test]
fn the_context_may_be_imported_only_for_type_checkers() {
    let source = "import typing\nif typing.TYPE_CHECKING: from jobq import Context\ndef handle(payload: dict, ctx: Context): return 1";
    assert_eq!(project("").python(source).result(), 1);
}

#[test]
fn a_file_that_is_no_bundle_is_refused() {
    let project = project("");
    let attempt = project.script("a.pyz", "PK, but no more").attempt("a.pyz", "{}");
    assert!(attempt.load_error().contains("isn't a bundle from `jobq plugin build`"));
}

#[test]
fn the_template_runs() {
    let project = project("");
    assert_eq!(project.jobq(&["plugin", "new", "a", "--lang", "python"]).code, 0);
    assert_eq!(project.attempt("a.py", r#"{"n": 2}"#).result(), json!({"doubled": 4}));
}
