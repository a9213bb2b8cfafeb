//! `jobq-bench`: what it prints, which options it refuses, and that it deletes its files. No test asserts a speed.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use jobq_harness::bench::{Running, all_positive, assert_refused, has_machine, number, report, workspaces};
use jobq_harness::eventually;
use jobq_queue::sqlite::rusqlite;
use rustix::process::{Pid, test_kill_process};
use tempfile::TempDir;

fn project_with(settings: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("jobq.toml"), settings).unwrap();
    dir
}

fn bench(project: &TempDir, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_jobq-bench"));
    command.args(args).current_dir(project.path()).env_remove("JOBQ_CONFIG");
    command
}

#[test]
fn invalid_options_are_refused() {
    let project = project_with("");
    for (args, code, text) in [
        (&["latency", "--samples", "0"][..], 2, "expected a whole number, 1 or more"),
        (&["idle", "--time", "soon"], 2, "is not a duration"),
        (&["start", "--plugins", "3,none"], 2, "expected a whole number, 1 or more"),
    ] {
        assert_refused(bench(&project, args), code, text);
    }
}

#[test]
fn one_client_is_compared_with_its_disk() {
    let report = report(bench(&project_with(""), &["client", "--jobs", "50"]));
    all_positive(&report, &["enqueues_per_s", "enqueue_ratio", "whole_jobs_per_s", "whole_job_ratio", "fsyncs_per_s"]);
    let ratio = 2.0 * number(&report, "whole_jobs_per_s") / number(&report, "fsyncs_per_s");
    assert!((ratio - number(&report, "whole_job_ratio")).abs() < 1e-6, "{report:#}");
    assert_eq!(report["delivered_once"], true);
    has_machine(&report);
}

#[test]
fn scale_is_reported_for_each_kind_of_rows() {
    let report = report(bench(&project_with(""), &["scale", "--rows", "3000", "--jobs", "200", "--runs", "2"]));
    let beside = report["beside"].as_array().unwrap();
    let what: Vec<&str> = beside.iter().map(|beside| beside["what"].as_str().unwrap()).collect();
    assert_eq!(what, ["nothing", "waiting", "finished", "future", "future_priorities", "not_served"]);
    for beside in beside {
        let ratio = number(beside, "jobs_per_s") / number(&report["beside"][0], "jobs_per_s");
        assert!((ratio - number(beside, "ratio")).abs() < 1e-6, "{report:#}");
        assert!(number(beside, "ratio") >= number(&report, "worst_ratio"));
        assert_eq!(number(beside, "rows"), if beside["what"] == "nothing" { 0.0 } else { 3000.0 });
    }
    assert_eq!(report["delivered_once"], true);
    has_machine(&report);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "only Linux has /proc")]
fn cpu_and_wakeups_of_an_idle_daemon_are_reported() {
    let report = report(bench(&project_with(""), &["idle", "--time", "1s"]));
    all_positive(&report, &["cpu_percent", "wakeups_per_s", "rss_mb"]);
    let by_thread = report["by_thread"].as_object().unwrap();
    let sum: f64 = by_thread.values().map(|share| number(share, "wakeups_per_s")).sum();
    assert!(
        by_thread.contains_key("jobq-writer") && (sum - number(&report, "wakeups_per_s")).abs() < 1e-6,
        "{report:#}"
    );
    assert!(number(&report, "seconds") >= 1.0);
    has_machine(&report);
}

#[test]
fn start_times_are_reported_cold_and_cached() {
    let report = report(bench(&project_with(""), &["start", "--plugins", "1,5", "--runs", "2"]));
    for (at, plugins) in [1.0, 5.0].into_iter().enumerate() {
        let starts = &report["starts"][at];
        assert_eq!(number(starts, "plugins"), plugins);
        all_positive(starts, &["cold_ready_ms", "cold_serving_ms", "cached_ready_ms", "cached_serving_ms"]);
    }
    has_machine(&report);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "only Linux has /proc")]
fn memory_is_reported_idle_and_at_load() {
    let report = report(bench(&project_with(""), &["memory", "--jobs", "300"]));
    all_positive(&report, &["idle_rss_mb", "jobs_per_s"]);
    assert!(number(&report, "load_rss_mb") >= number(&report, "idle_rss_mb"), "{report:#}");
    assert_eq!(report["delivered_once"], true);
    has_machine(&report);
}

#[test]
fn latency_is_reported_for_both_sources_at_each_load() {
    let report = report(bench(&project_with(""), &["latency", "--samples", "5", "--jobs", "300"]));
    for load in ["idle", "half_load", "full_load"] {
        for source in ["same_process", "other_process"] {
            let of = |figure: &str| number(&report, &format!("{load}.{source}.{figure}"));
            assert_eq!(of("samples"), 5.0);
            assert!(0.0 < of("p50_ms") && of("p50_ms") <= of("p99_ms") && of("p99_ms") <= of("max_ms"), "{report:#}");
        }
    }
    all_positive(&report, &["full_load_jobs_per_s", "half_load_jobs_per_s", "shared_load_jobs_per_s", "fsync_ms"]);
    assert_eq!(report["delivered_once"], true);
    has_machine(&report);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "only Linux has /proc")]
fn slot_use_is_reported_alone_and_beside_a_short_type() {
    let args = ["types", "--naps", "4", "--nap", "10ms", "--jobs", "150", "--poll-interval", "20ms"];
    let report = report(bench(&project_with(""), &args));
    assert_eq!(report["delivered_once"], true);
    assert!((number(&report, "ideal_s") - 0.02).abs() < 1e-6, "{report:#}");
    for side in ["alone", "beside_a_short_type"] {
        all_positive(&report, &[&format!("{side}.jobs_per_s")]);
        assert!(number(&report, &format!("{side}.naps_ratio")) >= 1.0, "{report:#}");
    }
    assert_eq!(
        report["settings"],
        serde_json::json!({
            "naps": 4, "nap_ms": 10, "jobs": 150, "concurrency": 2, "poll_interval_ms": 20, "durability": "full"
        })
    );
    has_machine(&report);
}

#[test]
fn an_interrupted_benchmark_ends_its_daemon() {
    let project = project_with("");
    let bench = Running::start(bench(&project, &["idle", "--time", "1h"]));
    let daemon = eventually("a daemon", || {
        let database = workspaces(project.path()).first()?.join("daemon/jobq.db");
        let connection = rusqlite::Connection::open_with_flags(database, rusqlite::OpenFlags::SQLITE_OPEN_READ_ONLY);
        let pid = connection.ok()?.query_row("SELECT pid FROM jobs__daemons", [], |row| row.get(0)).ok()?;
        Pid::from_raw(pid)
    });
    assert_eq!(bench.interrupt(), 130);
    assert_eq!(workspaces(project.path()), Vec::<PathBuf>::new());
    assert!(test_kill_process(daemon).is_err(), "the daemon {daemon:?} still runs");
}
