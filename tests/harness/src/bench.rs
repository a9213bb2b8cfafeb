//! Runs benchmark commands and reads their JSON reports.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

/// Runs a benchmark and parses its report. It must leave no files in its working directory.
pub fn report(mut command: Command) -> Value {
    let output = command.args(["-o", "json"]).output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    assert_eq!(workspaces(command.get_current_dir().unwrap()), Vec::<PathBuf>::new(), "{command:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Asserts that a benchmark exits with `code` and an error that contains `text`, and leaves neither a report nor files.
pub fn assert_refused(mut command: Command, code: i32, text: &str) {
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {output:?}");
    assert!(
        output.stdout.is_empty() && String::from_utf8_lossy(&output.stderr).contains(text),
        "{command:?}: {output:?}"
    );
    assert_eq!(workspaces(command.get_current_dir().unwrap()), Vec::<PathBuf>::new(), "{command:?}");
}

/// The temporary directories of benchmarks.
pub fn workspaces(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with(".jobq-bench-")).collect()
}

/// The number under `path`, such as `idle.same_process.p50_ms`.
pub fn number(report: &Value, path: &str) -> f64 {
    let value = path.split('.').fold(report, |value, key| &value[key]);
    value.as_f64().unwrap_or_else(|| panic!("no number `{path}` in {report:#}"))
}

/// Asserts that the number under each path is above zero.
pub fn all_positive(report: &Value, paths: &[&str]) {
    for path in paths {
        assert!(number(report, path) > 0.0, "`{path}` in {report:#}");
    }
}

/// Asserts that a report describes the machine.
pub fn has_machine(report: &Value) {
    assert!(number(report, "machine.cores") >= 1.0);
    for key in ["kernel", "jobq", "sqlite", "wasmtime"] {
        assert!(report["machine"][key].as_str().is_some_and(|text| !text.is_empty()), "{key} in {report:#}");
    }
}

/// A running benchmark. Dropping this kills it.
pub struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

impl Running {
    /// Starts the command.
    pub fn start(mut command: Command) -> Self {
        Self(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    /// Sends SIGINT and returns the exit code.
    pub fn interrupt(mut self) -> i32 {
        let pid = Pid::from_child(&self.0);
        kill_process(pid, Signal::INT).unwrap();
        self.0.wait().unwrap().code().unwrap()
    }
}
