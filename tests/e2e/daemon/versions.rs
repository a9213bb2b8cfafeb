//! Any version of a plugin file that loads goes into service, even if its jobs fail, unless the settings pin another.

use jobq_harness::eventually;

use crate::project::{TestProject, guest_digest};

/// Runs a job of the type `v`, and returns its result.
fn run(project: &TestProject) -> String {
    let output = project.jobq(&["enqueue", "v", "{}", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout.trim_end().to_owned()
}

/// Starts a daemon that finds the file of `v` in `state`, and checks that a job waits until `version_one` is back.
#[track_caller]
fn assert_jobs_wait_after_a_restart(project: &TestProject, state: &str) {
    let id = project.enqueue("v", "{}", &[]);
    let daemon = project.daemon();
    let row = project.await_plugin("v", state);
    assert!(row["digest"].is_null(), "no version serves: {row}");
    assert_eq!(project.show(&id)["attempts"], 0);

    project.plugin("v", "version_one");
    assert_eq!(project.await_status(&id, "completed")["result"], "version one");
    daemon.stop();
}

#[gate_test]
fn a_version_that_traps_serves_until_the_old_file_is_back_and_its_dead_jobs_can_be_retried() {
    let project = TestProject::new("[defaults]\nmax_attempts = 1\n");
    project.plugin("v", "version_one");
    let daemon = project.daemon();
    assert_eq!(run(&project), "version one");

    project.plugin("v", "panic").await_version("v", "panic");
    project.enqueue_copies("v", r#"{"message": "no address"}"#, 20);
    let dead = "SELECT count(*) FROM jobs WHERE status = 'dead'";
    eventually("every job to die", || (project.count(dead) == 20).then_some(()));
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts WHERE outcome = 'trapped'"), 20);
    assert_eq!(project.await_plugin("v", "serving")["digest"], guest_digest("panic"));

    project.plugin("v", "version_one").await_version("v", "version_one");
    assert_eq!(project.count(dead), 20, "only a retry revives a dead job");
    project.assert_exit(&["retry", "--type", "v", "--since", "2h"], 0, "");
    let completed = "SELECT count(*) FROM jobs WHERE status = 'completed' AND result = 'version one'";
    eventually("every job to complete", || (project.count(completed) == 21).then_some(()));
    daemon.stop();
}

#[gate_test]
fn after_a_restart_the_jobs_of_a_broken_file_wait() {
    let project = TestProject::new("");
    project.plugin("v", "version_one");
    let daemon = project.daemon();
    assert_eq!(run(&project), "version one");
    project.plugin_bytes("v", b"hello\n").await_plugin("v", "broken");
    assert_eq!(run(&project), "version one");
    daemon.stop();

    assert_jobs_wait_after_a_restart(&project, "broken");
}

#[gate_test]
fn a_pinned_type_is_served_by_no_other_version() {
    let pin = format!("sha256:{}", guest_digest("version_one"));
    let project = TestProject::new(&format!("[jobs.v]\ndigest = \"{pin}\"\n"));
    project.plugin("v", "version_one");
    let mut daemon = project.daemon();
    assert_eq!(run(&project), "version one");
    assert_eq!(project.jobq(&["check"]).code, 0);

    project.plugin("v", "version_two");
    let row = project.await_plugin("v", "refused");
    let reason = row["reason"].as_str().unwrap();
    assert!(reason.starts_with("its digest is sha256:") && reason.contains(&format!("pin {pin}")), "{reason}");
    daemon.await_line(reason);
    assert_eq!(run(&project), "version one");
    let check = project.jobq(&["check"]);
    assert!(check.code == 5 && check.stdout.contains("another version is pinned here"), "{check:?}");
    assert!(check.stdout.contains(reason), "{check:?}");
    daemon.stop();

    assert_jobs_wait_after_a_restart(&project, "refused");
}

#[test]
fn a_pinned_version_whose_file_is_gone_does_not_serve_without_a_new_fuel_limit() {
    let digest = guest_digest("version_one");
    let settings = |fuel: &str| format!("[jobs.v]\ndigest = 'sha256:{digest}'\nmax_attempts = 1\nfuel = {fuel}\n");
    let project = TestProject::new(&settings("'unlimited'"));
    project.plugin("v", "version_one");
    let daemon = project.daemon();
    assert_eq!(run(&project), "version one");
    project.plugin("v", "version_two").await_plugin("v", "refused");

    project.configure(&settings("10"));
    eventually("no version to serve", || project.await_plugin("v", "refused")["digest"].is_null().then_some(()));
    let id = project.enqueue("v", "{}", &[]);
    project.plugin("v", "version_one");
    assert_eq!(project.await_status(&id, "dead")["attempts_log"][0]["outcome"], "out_of_fuel");
    daemon.stop();
}
