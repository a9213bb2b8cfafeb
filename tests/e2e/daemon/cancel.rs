//! Cancelling waiting and running jobs (I5).

use jobq_harness::eventually;

use crate::project::TestProject;

#[test]
fn a_cancelled_guest_is_notified_and_its_result_changes_nothing() {
    let project = TestProject::new("");
    project.plugin("polite", "polite");
    let daemon = project.daemon();
    let id = project.enqueue("polite", "{}", &["--key", "k"]);
    project.await_status(&id, "running");
    let output = project.jobq(&["cancel", &id]);
    assert_eq!(output.code, 0, "{output:?}");
    let job = project.show(&id);
    assert_eq!(job["status"], "cancelled");
    assert_eq!(job["attempts_log"][0]["outcome"], "cancelled");
    let next = project.enqueue("polite", "{}", &["--key", "k", "--in", "1h"]);
    assert_ne!(next, id, "its key is free");
    eventually("its slot to be free", || {
        (project.count("SELECT count(*) FROM jobs__daemons WHERE busy = 0") == 1).then_some(())
    });
    let job = eventually("what the guest has used", || {
        let job = project.show(&id);
        job["attempts_log"][0]["fuel"].is_u64().then_some(job)
    });
    assert_eq!(job["status"], "cancelled", "the result of the guest came too late");
    assert!(job["attempts_log"][0]["digest"].is_string(), "{job}");
    daemon.stop();
}

#[gate_test]
fn a_guest_that_ignores_a_cancel_is_stopped() {
    let project = TestProject::new("[worker]\nconcurrency = 1\n[defaults]\ntimeout = \"1h\"\nfuel = \"unlimited\"\n");
    project.plugin("spin", "spin").plugin("echo", "echo");
    let daemon = project.daemon();
    let id = project.enqueue("spin", "{}", &[]);
    project.await_status(&id, "running");
    assert_eq!(project.jobq(&["cancel", &id]).code, 0);
    let output = project.jobq(&["enqueue", "echo", "1", "--wait=5m"]);
    assert_eq!(output.stdout, "1\n", "the only slot is free again");
    daemon.stop();
}

#[test]
fn a_cancelled_job_never_starts_and_a_finished_job_cannot_be_cancelled() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let waiting = project.enqueue("echo", "1", &["--in", "1h"]);
    assert_eq!(project.jobq(&["cancel", &waiting]).code, 0);
    assert_eq!(project.show(&waiting)["status"], "cancelled");
    let again = project.jobq(&["cancel", &waiting]);
    assert_eq!(again.code, 4);
    assert!(again.stderr.contains("is already cancelled"), "{again:?}");
    assert_eq!(project.jobq(&["retry", &waiting]).code, 0);
    let daemon = project.daemon();
    project.await_status(&waiting, "completed");
    assert_eq!(project.jobq(&["retry", &waiting]).code, 4, "nothing leaves completed");
    daemon.stop();
}
