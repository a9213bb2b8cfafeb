//! `jobq run --drain`: runs what is due, then ends.

use std::process::Stdio;

use jobq_harness::eventually;
use serde_json::json;

use crate::project::TestProject;

/// Runs a daemon until it has drained its queue, and returns its log.
fn drain(project: &TestProject) -> String {
    let mut command = project.command(&["run", "--drain"]);
    let mut child = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let stderr = child.stderr.take().unwrap();
    let log = std::thread::spawn(move || std::io::read_to_string(stderr).unwrap());
    let status = eventually("the daemon to drain", || child.try_wait().unwrap());
    let log = log.join().unwrap();
    assert!(status.success(), "{log}");
    log
}

#[test]
fn an_empty_queue_is_drained_at_once() {
    let project = TestProject::new("");
    assert!(drain(&project).contains("drained; no job is left"));
}

#[gate_test]
fn it_runs_what_is_due_and_leaves_the_rest() {
    let project = TestProject::new("[defaults]\nbackoff = { base = \"1h\" }\n");
    project.plugin("answers", "answers").plugin("echo", "echo");
    project.enqueue_copies("echo", "1", 50);
    let later = project.enqueue("echo", "2", &["--in", "1h"]);
    let failing = project.enqueue("answers", r#"{"do": "retry", "message": "m"}"#, &[]);
    let unserved = project.enqueue("nobody", "{}", &["--force"]);
    let log = drain(&project);
    assert!(log.contains("drained; left: 2 due later, 1 due but unable to start"), "{log}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'echo' AND status = 'completed'"), 50);
    let status = |id: &str| project.show(id)["status"].as_str().unwrap().to_owned();
    assert_eq!([&later, &failing, &unserved].map(|id| status(id)), ["pending", "failed", "pending"]);
    assert_eq!(project.count("SELECT count(*) FROM jobs__daemons"), 0);
}

#[gate_test]
fn due_jobs_run_at_the_pace_of_their_rate_and_paused_ones_are_left() {
    let project =
        TestProject::new("[jobs.echo]\nrate = \"20/1s\"\nburst = 1\nper_group = { rate = \"10/1s\", burst = 1 }\n");
    project.plugin("answers", "answers").plugin("echo", "echo");
    (0..6).for_each(|_| _ = project.enqueue("echo", "1", &["--group", "a"]));
    (0..6).for_each(|_| _ = project.enqueue("echo", "1", &[]));
    project.enqueue("answers", "{}", &[]);
    assert_eq!(project.jobq(&["pause", "answers"]).code, 0);
    let log = drain(&project);
    assert!(log.contains("drained; left: 1 due but unable to start"), "{log}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'completed'"), 12);
}

#[test]
fn many_groups_on_hold_are_left() {
    let project = TestProject::new("[defaults]\nhold_group_on_retry_after = true\n");
    project.plugin("answers", "answers");
    let job = |group| json!({ "type": "answers", "group": format!("{group}"), "payload": { "do": "retry-after", "message": "m", "ms": 3_600_000 } });
    let jobs: Vec<String> = (0..600).map(|number| job(number % 300).to_string()).collect();
    std::fs::write(project.path("jobs.ndjson"), jobs.join("\n")).unwrap();
    assert_eq!(project.jobq(&["enqueue", "--bulk", "jobs.ndjson"]).code, 0);
    drain(&project);
    assert_eq!(project.count("SELECT count(*) FROM jobs__holds"), 300);
}

#[test]
fn follow_ups_and_retries_without_delay_are_run_too() {
    let project = TestProject::new("[defaults]\nbackoff = { base = \"0s\" }\n[jobs.follow]\nenqueue = [\"answers\"]\n");
    project.plugin("follow", "follow").plugin("answers", "answers");
    let failing = r#"{"do": "retry", "message": "m"}"#;
    let payload = serde_json::json!({"jobs": [{"type": "answers", "payload": failing}]}).to_string();
    let first = project.enqueue("follow", &payload, &[]);
    let log = drain(&project);
    assert!(log.contains("drained; no job is left"), "{log}");
    assert_eq!(project.show(&first)["status"], "completed");
    assert_eq!(
        project.count("SELECT count(*) FROM jobs WHERE type = 'answers' AND status = 'dead' AND attempts = 3"),
        1
    );
}
