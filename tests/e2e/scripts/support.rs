//! Projects whose engine is already compiled, and a quick way to run a script's source.

use std::fs;
use std::sync::Once;

use jobq_harness::eventually;
use serde_json::Value;

use crate::project::{CommandOutput, TestProject};

/// The start of every project's settings. They leave fuel on, because an engine without it is compiled separately.
pub(super) const DEFAULTS: &str = "[defaults]\nmax_attempts = 1\n";

/// Returns a project with `settings`, which continue the table `[defaults]`.
pub(super) fn project(settings: &str) -> TestProject {
    compile_engine();
    TestProject::new(&format!("{DEFAULTS}{settings}"))
}

/// Puts the engine into the shared cache. Other tests wait here, instead of each compiling it at the same time.
pub(crate) fn compile_engine() {
    static COMPILED: Once = Once::new();
    COMPILED.call_once(|| {
        let project = TestProject::new(DEFAULTS);
        assert_eq!(project.script("first.js", &returning("1")).attempt("first.js", "{}").result(), 1);
    });
}

/// Returns a script whose handler returns `expression`.
pub(super) fn returning(expression: &str) -> String {
    format!("export const handle = async (payload) => {expression}\n")
}

/// Runs one attempt of `source`, as the file `tested.ts` of the type `tested`.
pub(super) fn run(source: &str, payload: &str) -> Attempt {
    run_with("", source, payload)
}

/// Like [`run`], with `settings` in the table `[jobs.tested]`.
pub(super) fn run_with(settings: &str, source: &str, payload: &str) -> Attempt {
    project(&format!("[jobs.tested]\n{settings}\n")).script("tested.ts", source).attempt("tested.ts", payload)
}

/// What `jobq plugin run` reported.
#[derive(Debug)]
pub(super) struct Attempt(pub(super) CommandOutput);

impl Attempt {
    /// Returns the JSON report. Panics if the script didn't load.
    #[track_caller]
    pub(super) fn report(&self) -> Value {
        serde_json::from_str(&self.0.stdout).unwrap_or_else(|_| panic!("no attempt ran: {self:?}"))
    }

    /// Returns the result, parsed if it is JSON. Panics unless the attempt completed.
    #[track_caller]
    pub(super) fn result(&self) -> Value {
        let report = self.report();
        parse(report["result"].as_str().unwrap_or_else(|| panic!("it did not complete: {report}")))
    }

    /// Returns the error. Panics unless the attempt ended with `outcome`.
    #[track_caller]
    pub(super) fn error(&self, outcome: &str) -> String {
        let report = self.report();
        assert_eq!(report["outcome"], outcome, "{report}");
        report["error"].as_str().unwrap().to_owned()
    }

    /// Returns why the script doesn't load. Panics if it does.
    #[track_caller]
    pub(super) fn load_error(&self) -> &str {
        assert!(self.0.code == 5 && self.0.stderr.contains("cannot be loaded"), "{self:?}");
        &self.0.stderr
    }
}

fn parse(result: &str) -> Value {
    serde_json::from_str(result).unwrap_or_else(|_| result.into())
}

impl TestProject {
    /// Writes `plugins/FILE` in place, as a shell or an editor does.
    pub(super) fn script(&self, file: &str, source: &str) -> &Self {
        fs::write(self.path(&format!("plugins/{file}")), source).unwrap();
        self
    }

    /// Runs one attempt of `plugins/FILE` without a daemon.
    pub(super) fn attempt(&self, file: &str, payload: &str) -> Attempt {
        Attempt(self.jobq(&["plugin", "run", &format!("plugins/{file}"), payload, "-o", "json"]))
    }

    /// Has a daemon run a job, and returns its result, parsed if it is JSON.
    #[track_caller]
    pub(super) fn job_result(&self, job_type: &str) -> Value {
        let output = self.jobq(&["enqueue", job_type, "{}", "--wait=1m"]);
        assert_eq!(output.code, 0, "{output:?}");
        parse(output.stdout.trim_end())
    }

    /// Runs jobs until one has the result `expected`. All of them must complete.
    #[track_caller]
    pub(super) fn await_result(&self, job_type: &str, expected: &str) {
        eventually(&format!("the result {expected:?}"), || (self.job_result(job_type) == expected).then_some(()));
    }
}
