//! A customer's jobs are found by their tag, and a bulk command says what it has left.

use serde_json::{Value, json};

use crate::project::TestProject;

#[test]
fn deleting_by_tag_reaches_follow_ups_and_reports_unfinished_jobs() {
    let project = TestProject::new("[jobs.follow]\nenqueue = ['echo']\n");
    project.plugin("follow", "follow").plugin("echo", "echo");
    let of_another = json!({ "tags": { "customer": "8" } }).to_string();
    let follow_ups = json!({ "jobs": [{ "type": "echo" }, { "type": "echo", "options": of_another }] });
    project.enqueue("follow", &follow_ups.to_string(), &["--tag", "customer=7"]);
    project.enqueue("echo", "1", &["--tag", "customer=7", "--in", "1d"]);
    project.assert_exit(&["run", "--drain"], 0, "drained");

    let limited = project.jobq(&["delete", "--tag", "customer=7", "--limit", "1", "--dry-run", "-o", "json"]);
    let limited: Value = serde_json::from_str(&limited.stdout).unwrap();
    assert_eq!(limited["left"], json!({ "other_states": { "pending": 1 }, "over_limit": 1 }));

    let deleted = project.jobq(&["delete", "--tag", "customer=7"]);
    assert_eq!(deleted.stdout, "deleted 2 jobs\n");
    assert!(deleted.stderr.contains("left 1 job that matches, but is pending"), "{deleted:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 2);
    assert!(!project.jobq(&["delete", "--tag", "customer=8"]).stderr.contains("left"));
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1);
}
