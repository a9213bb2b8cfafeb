//! A daemon on a host whose clock is an hour ahead of PostgreSQL's, or an hour behind (I26).

use std::fs;

use jobq_harness::eventually;
use serde_json::json;

use super::client::Served;
use crate::project::{CommandOutput, TestProject};

const OFFSETS: [&str; 2] = ["+3600", "-3600"];

/// Returns the path of libfaketime, or skips the test.
fn libfaketime() -> String {
    let directories = fs::read_dir("/usr/lib").unwrap().map(|entry| entry.unwrap().path());
    let mut libraries = directories.map(|directory| directory.join("faketime/libfaketimeMT.so.1"));
    match libraries.find(|library| library.exists()) {
        Some(library) => library.display().to_string(),
        None => jobq_harness::skip("libfaketime is not installed"),
    }
}

/// Returns the environment that moves the wall clock of a process by `offset` seconds.
fn wrong_clock<'a>(library: &'a str, offset: &'a str) -> [(&'a str, &'a str); 4] {
    [
        ("LD_PRELOAD", library),
        ("FAKETIME", offset),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("JOBQ_SERVER__LISTEN", "127.0.0.1:0"),
    ]
}

fn serve(offset: &str) -> Served {
    let project = TestProject::new("[jobs.invoice]\nhandler = \"external\"\nmax_attempts = 1\ntimeout = \"30m\"\n");
    project.plugin("steps", "steps");
    let daemon = project.daemon_with(&wrong_clock(&libfaketime(), offset));
    Served::by(project, daemon)
}

#[test]
fn an_external_attempt_times_out_by_the_clock_of_the_database() {
    for offset in OFFSETS {
        let served = serve(offset);
        let long = served.add(&json!({}));
        let lease = served.lease();
        let short = served.add(&json!({ "timeout": "1s" }));
        served.lease();
        served.project.await_status(&short, "dead");
        assert_eq!(served.outcomes(&short), ["timed_out"], "{offset}");
        served.done("complete", &lease, &json!({}));
        assert_eq!(served.outcomes(&long), ["completed"], "{offset}");
    }
}

#[test]
fn a_sleep_wakes_up_by_the_clock_of_the_database() {
    for offset in OFFSETS {
        let served = serve(offset);
        let project = &served.project;
        served.add(&json!({}));
        let sleep = json!({ "waits": [{ "name": "nap", "for_ms": 86_400_000 }] });
        let response = served.report("step/wait-for-first", &served.lease(), &sleep);
        assert_eq!(response.json()["suspended"], true);
        project.enqueue("steps", r#"[{"op": "wait", "name": "nap", "ms": 86400000}]"#, &[]);
        eventually("both sleeps to be stored", || {
            (project.count("SELECT count(deadline) FROM jobs__steps") == 2).then_some(())
        });

        let length = format!("{} - {}", project.millis("deadline"), project.millis("begun_at"));
        let error = project.count(&format!("SELECT max(abs({length} - 86400000))::bigint FROM jobs__steps"));
        assert!(error < 1_800_000, "a wake-up time is off by {error} ms with the offset {offset}");
    }
}

#[test]
fn a_command_sees_the_daemons_and_the_due_jobs_by_the_clock_of_the_database() {
    for offset in OFFSETS {
        let served = serve(offset);
        eventually("the daemon to be healthy", || (served.health().code == 0).then_some(()));
        let due = served.add(&json!({}));
        let later = served.project.enqueue("invoice", "{}", &["--in", "30m"]);
        let jobq = |args: &[&str]| {
            let mut command = served.project.command(args);
            command.args(["-o", "json"]).envs(wrong_clock(&libfaketime(), offset));
            let output = CommandOutput::from(command.output().unwrap());
            serde_json::from_str::<serde_json::Value>(&output.stdout).unwrap()
        };
        assert_eq!(jobq(&["status"])["daemons"].as_array().unwrap().len(), 1, "{offset}");
        assert_eq!(jobq(&["show", &due])["waiting"], "due", "{offset}");
        assert_eq!(jobq(&["show", &later])["waiting"], "scheduled", "{offset}");
    }
}
