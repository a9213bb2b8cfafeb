//! `jobq bench`: what it prints, which options it refuses, and that it deletes its files. No test asserts a speed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use jobq_harness::{eventually, guest};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::project::TestProject;

fn bench(project: &TestProject, args: &[&str]) -> Command {
    project.command(&[&["bench"], args].concat())
}

#[gate_test]
fn throughput_is_reported_with_its_floors() {
    let project = TestProject::new("[worker]\nconcurrency = 3");
    let report = report(bench(&project, &["throughput", "--jobs", "300", "--outstanding", "16", "--batch", "7"]));
    all_positive(&report, &["jobs_per_s", "enqueued_per_s", "fsyncs_per_s", "peak_wal_bytes"]);
    let bare = number(&report, "jobs_per_s") / number(&report, "bare_sqlite_per_s");
    assert!((bare - number(&report, "ratio_to_bare_sqlite")).abs() < 1e-6, "{report:#}");
    let floor = number(&report, "store_floor_per_s").min(number(&report, "sandbox_floor_per_s"));
    let ratio = number(&report, "jobs_per_s") / floor;
    assert!((ratio - number(&report, "ratio_to_floor")).abs() < 1e-6, "{report:#}");
    assert_eq!(report["delivered_once"], true);
    assert_eq!(
        report["settings"],
        serde_json::json!({
            "jobs": 300, "outstanding": 16, "batch": 7, "durability": "full",
            "plugin": "noop", "payload_bytes": 100, "concurrency": 3
        })
    );
    has_machine(&report);
}

#[slow_test]
fn the_figures_are_medians_of_the_runs() {
    let project = TestProject::new("");
    let args = ["throughput", "--jobs", "100", "--runs", "3", "--durability", "normal", "--payload-bytes", "4096"];
    let report = report(bench(&project, &args));
    for figure in ["jobs_per_s", "store_floor_per_s", "sandbox_floor_per_s", "ratio_to_floor", "fsyncs_per_s"] {
        let mut runs: Vec<f64> = report["runs"].as_array().unwrap().iter().map(|run| number(run, figure)).collect();
        runs.sort_by(f64::total_cmp);
        assert_eq!(runs.len(), 3);
        assert!((runs[1] - number(&report, figure)).abs() < 1e-6, "{figure} {report:#}");
    }
    assert_eq!(report["settings"]["payload_bytes"], 4096);
}

#[test]
fn floors_can_be_left_out() {
    let report = report(bench(&TestProject::new(""), &["throughput", "--jobs", "100", "--no-floors"]));
    all_positive(&report, &["jobs_per_s"]);
    for figure in ["bare_sqlite_per_s", "store_floor_per_s", "sandbox_floor_per_s", "ratio_to_floor"] {
        assert!(report[figure].is_null(), "{figure} {report:#}");
    }
}

#[slow_test]
fn all_usual_combinations_are_a_table() {
    let project = TestProject::new("");
    let output = project.jobq(&["bench", "throughput", "--all", "--jobs", "100", "-o", "ndjson"]);
    assert_eq!(output.code, 0, "{output:?}");
    let rows: Vec<Value> = output.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let settings = |key: &str| rows.iter().map(|row| row["settings"][key].clone()).collect::<Vec<_>>();
    assert_eq!(settings("outstanding")[..5], [1, 16, 256, 16, 256]);
    assert_eq!(settings("durability").iter().filter(|word| *word == "normal").count(), 5);
    assert!(rows.iter().all(|row| row["delivered_once"] == true), "{rows:#?}");
    let output = project.jobq(&["bench", "throughput", "--all", "--jobs", "20"]);
    assert_eq!(output.stdout.lines().filter(|line| line.ends_with("yes")).count(), 10, "{output:?}");
}

#[gate_test]
fn a_plugin_of_the_user_runs_with_its_payload_and_limits() {
    let project = TestProject::new("[jobs.nap]\nplugin = \"sleep.wasm\"\ntimeout = \"200ms\"");
    let sleep = guest("sleep").display().to_string();
    fs::write(project.path("short.json"), "{\"ms\": 1}").unwrap();
    let report =
        report(bench(&project, &["throughput", "--plugin", &sleep, "--payload", "@short.json", "--jobs", "20"]));
    assert_eq!((&report["settings"]["plugin"], &report["settings"]["payload_bytes"]), (&"sleep".into(), &9.into()));
    assert_refused(
        bench(&project, &["throughput", "--plugin", &sleep, "--type", "nap", "--payload", "{\"ms\": 600000}"]),
        1,
        "time limit of 200ms",
    );
}

#[gate_test]
fn invalid_options_are_refused() {
    let project = TestProject::new("");
    let sleep = guest("sleep").display().to_string();
    fs::write(project.path("text.wasm"), "no component").unwrap();
    for (args, code, text) in [
        (&["throughput", "--jobs", "0"][..], 2, "expected a whole number, 1 or more"),
        (&["throughput", "--outstanding", "0"], 2, "expected a whole number, 1 or more"),
        (&["throughput", "--dir", "nowhere"], 2, "cannot create a directory in `nowhere`"),
        (&["throughput", "--dir", "text.wasm"], 2, "cannot create a directory in `text.wasm`"),
        (&["throughput", "--payload-bytes", "1"], 2, "at least 2 bytes"),
        (&["throughput", "--payload", "{"], 2, "not JSON"),
        (&["throughput", "--payload", "@missing.json"], 3, "missing.json"),
        (&["throughput", "--plugin", "missing.wasm"], 3, "cannot read the plugin `missing.wasm`"),
        (&["throughput", "--plugin", "text.wasm"], 5, "the plugin for `text` does not load: this is text"),
        (&["throughput", "--plugin", &sleep, "--payload", "{}"], 1, "does not complete this payload"),
    ] {
        assert_refused(bench(&project, args), code, text);
    }
    project.configure("[worker]\nconcurrency = 0");
    assert_refused(bench(&project, &["throughput"]), 2, "concurrency");
}

#[test]
fn an_interrupted_benchmark_deletes_its_files() {
    let project = TestProject::new("");
    let bench = Running::start(bench(&project, &["throughput", "--jobs", "100000000"]));
    eventually("a queue with jobs", || {
        let queues = fs::read_dir(workspaces(&project.path("")).first()?).ok()?.flatten();
        queues.into_iter().find(|entry| entry.path().join("jobq.db-wal").exists())
    });
    assert_eq!(bench.interrupt(), 130);
    assert_eq!(workspaces(&project.path("")), Vec::<PathBuf>::new());
}

/// Runs a benchmark and parses its report. It must leave no files in its working directory.
fn report(mut command: Command) -> Value {
    let output = command.args(["-o", "json"]).output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    assert_eq!(workspaces(command.get_current_dir().unwrap()), Vec::<PathBuf>::new(), "{command:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Asserts that a benchmark exits with `code` and an error that contains `text`, and leaves neither a report nor files.
fn assert_refused(mut command: Command, code: i32, text: &str) {
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {output:?}");
    assert!(
        output.stdout.is_empty() && String::from_utf8_lossy(&output.stderr).contains(text),
        "{command:?}: {output:?}"
    );
    assert_eq!(workspaces(command.get_current_dir().unwrap()), Vec::<PathBuf>::new(), "{command:?}");
}

/// The temporary directories of benchmarks.
fn workspaces(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with(".jobq-bench-")).collect()
}

/// The number under `path`, such as `machine.cores`.
fn number(report: &Value, path: &str) -> f64 {
    let value = path.split('.').fold(report, |value, key| &value[key]);
    value.as_f64().unwrap_or_else(|| panic!("no number `{path}` in {report:#}"))
}

/// Asserts that the number under each path is above zero.
fn all_positive(report: &Value, paths: &[&str]) {
    for path in paths {
        assert!(number(report, path) > 0.0, "`{path}` in {report:#}");
    }
}

/// Asserts that a report describes the machine.
fn has_machine(report: &Value) {
    assert!(number(report, "machine.cores") >= 1.0);
    for key in ["kernel", "jobq", "sqlite", "wasmtime"] {
        assert!(report["machine"][key].as_str().is_some_and(|text| !text.is_empty()), "{key} in {report:#}");
    }
}

/// A running benchmark. Dropping this kills it.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

impl Running {
    /// Starts the command.
    fn start(mut command: Command) -> Self {
        Self(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    /// Sends SIGINT and returns the exit code.
    fn interrupt(mut self) -> i32 {
        let pid = Pid::from_child(&self.0);
        kill_process(pid, Signal::INT).unwrap();
        self.0.wait().unwrap().code().unwrap()
    }
}
