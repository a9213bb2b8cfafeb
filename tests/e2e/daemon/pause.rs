//! `jobq pause` and `jobq resume` beside a running daemon.

use crate::project::TestProject;

#[gate_test]
fn jobs_of_a_paused_type_wait_for_its_resume_across_a_restart() {
    let project = TestProject::new("");
    project.plugin("echo", "echo").plugin("other", "echo");
    let daemon = project.daemon();
    assert_eq!(project.jobq(&["enqueue", "echo", "1", "--wait"]).code, 0);
    assert_eq!(project.jobq(&["pause", "echo", "--reason", "test"]).code, 0);
    let waiting = project.enqueue("echo", "2", &[]);
    assert_eq!(project.jobq(&["enqueue", "other", "1", "--wait"]).code, 0, "other types run");
    assert_eq!(project.show(&waiting)["status"], "pending");
    daemon.stop();
    let daemon = project.daemon();
    assert_eq!(project.jobq(&["enqueue", "other", "1", "--wait"]).code, 0);
    assert_eq!(project.show(&waiting)["status"], "pending");
    assert_eq!(project.jobq(&["resume", "echo"]).code, 0);
    assert_eq!(project.jobq(&["wait", &waiting]).code, 0);
    daemon.stop();
}

#[test]
fn a_shorter_pause_leaves_a_longer_one_in_effect_and_says_so() {
    let project = TestProject::new("");
    project.plugin("echo", "echo").enqueue("echo", "1", &[]);
    assert_eq!(project.jobq(&["pause", "echo", "--reason", "outage"]).code, 0);
    let output = project.jobq(&["pause", "echo", "--for", "2s"]);
    assert!(output.stdout.contains("outage") && output.stderr.contains("stays in effect"), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs__types WHERE resume_at IS NULL"), 1);
}
