//! Projects whose Python engine is already compiled, and a quick way to run a script's source.

use std::fs;
use std::sync::Once;

use jobq_harness::skip;

use crate::project::TestProject;
use crate::scripts::support::{Attempt, DEFAULTS};

/// Grants the project's directory `data` as `/data`.
pub(super) const DATA: &str = "dirs = [{ host = \"data\", guest = \"/data\", write = true }]";

/// Returns a project with a directory `data`, and with `settings` in the table `[jobs.a]`.
pub(super) fn project(settings: &str) -> TestProject {
    compile_engine();
    let project = TestProject::new(&format!("{DEFAULTS}[jobs.a]\n{settings}\n"));
    fs::create_dir(project.path("data")).unwrap();
    project
}

/// Puts the engine into the shared cache. Other tests wait here, instead of each compiling it at the same time.
pub(crate) fn compile_engine() {
    static COMPILED: Once = Once::new();
    if std::env::var_os("JOBQ_PYTHON_ENGINE").is_none() {
        skip("it needs the Python engine: export JOBQ_PYTHON_ENGINE=$(cargo run -- engine build)");
    }
    COMPILED.call_once(|| {
        let project = TestProject::new(DEFAULTS);
        project.script("first.py", &returning("1"));
        // This can take longer than the harness allows for a command.
        let output = project.command(&["plugin", "run", "plugins/first.py"]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    });
}

/// Returns the source of a handler that returns `expression`.
pub(super) fn returning(expression: &str) -> String {
    format!("def handle(payload, ctx):\n    return {expression}\n")
}

/// Returns the source of a handler with these statements, which may be indented by any amount.
pub(super) fn handler(statements: &str) -> String {
    format!("def handle(payload, ctx):\n{}\n", statements.trim_start_matches('\n').trim_end())
}

impl TestProject {
    /// Runs one attempt of `source`, as the file `a.py`.
    pub(super) fn python(&self, source: &str) -> Attempt {
        self.script("a.py", source).attempt("a.py", "{}")
    }
}

impl Attempt {
    /// Returns the note which says that top-level code runs in every attempt.
    pub(super) fn note(&self) -> Option<&str> {
        self.0.stderr.lines().find(|line| line.starts_with("note: top-level code"))
    }

    /// Returns the messages of the attempt's log.
    pub(super) fn log(&self) -> Vec<String> {
        let report = self.report();
        report["log"].as_array().unwrap().iter().map(|line| line["message"].as_str().unwrap().to_owned()).collect()
    }
}
