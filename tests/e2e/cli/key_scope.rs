//! A unique key can't affect other job types or schedules.

use serde_json::json;

use crate::project::TestProject;

const SETTINGS: &str = r#"
[jobs.follow]
enqueue = ["echo", "mail"]

[schedules.nightly]
type = "echo"
every = "366d"
overlap = "skip"
"#;

fn project() -> TestProject {
    let project = TestProject::new(SETTINGS);
    project.plugin("follow", "follow").plugin("echo", "echo").plugin("mail", "echo");
    project
}

fn run_nightly(project: &TestProject) -> String {
    let output = project.jobq(&["schedule", "run", "nightly"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout.trim_end().to_owned()
}

#[test]
fn follow_ups_use_the_keys_of_their_own_types() {
    let project = project();
    let pay = project.enqueue("pay", "1", &["--key", "order-1", "--force"]);
    let before = project.show(&pay);
    let payload = json!({ "jobs": [
        { "type": "echo", "payload": "2", "unique_key": "order-1", "options": r#"{"replace": true}"# },
        { "type": "mail", "payload": "3", "unique_key": "order-1" },
    ] });
    let daemon = project.daemon();
    project.await_status(&project.enqueue("follow", &payload.to_string(), &[]), "completed");
    daemon.stop();
    assert_eq!(project.show(&pay), before);
    assert_eq!(project.count("SELECT count(DISTINCT type) FROM jobs WHERE unique_key = 'order-1'"), 3);
}

#[test]
fn no_key_stops_or_replaces_the_job_of_a_schedule() {
    let project = project();
    let take_key = || project.enqueue("echo", "1", &["--key", "schedule:nightly", "--replace", "--in", "1h"]);
    let intruder = take_key();
    // A daemon is ready before it has stored its schedules, but doesn't finish draining until then.
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    let scheduled = run_nightly(&project);
    assert_ne!(scheduled, intruder);
    assert_eq!((take_key(), run_nightly(&project)), (intruder, scheduled));
}

#[test]
fn a_job_cannot_pose_as_the_message_of_a_hook() {
    let output = project().jobq(&["enqueue", "echo", "1", "--tag", "jobq.hook=oncall"]);
    assert!(output.code == 2 && output.stderr.contains("reserved"), "{output:?}");
}
