//! `jobq reload` and `enqueue --wait` say whether a handler's newest file is in service.

use std::fs;

use jobq_harness::guest;

use crate::project::{TestProject, guest_digest};

/// Returns a test guest with a custom section that no other test has, so that it isn't in the cache.
fn uncompiled(name: &str) -> Vec<u8> {
    let section = format!("\0\x11\x10{:016x}", fastrand::u64(..));
    [fs::read(guest(name)).unwrap(), section.into_bytes()].concat()
}

fn result(project: &TestProject) -> String {
    let output = project.jobq(&["enqueue", "a", "{}", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

#[gate_test]
fn the_first_job_after_a_reload_runs_the_new_file() {
    let project = TestProject::new("");
    project.plugin("a", "version_one");
    let _daemon = project.daemon();
    let old = result(&project);

    project.plugin_bytes("a", &uncompiled("version_two"));
    let output = project.reload();
    assert!(output.code == 0 && output.stdout.contains("`a.wasm` serves `a`: "), "{output:?}");
    assert_ne!(result(&project), old);
}

#[test]
fn a_reload_beside_a_broken_file_fails_and_keeps_the_settings_of_the_old_one() {
    let project = TestProject::new("[jobs.a]\nenv = { COLOUR = 'red' }\n");
    project.plugin("a", "env");
    let _daemon = project.daemon_without_auto_reload();
    assert!(result(&project).contains("red"));

    project.plugin_bytes("a", b"not a plugin");
    project.configure("[jobs.a]\nenv = { COLOUR = 'blue' }\n");
    let output = project.reload();
    let expected = format!("`a.wasm` is broken, so version {} keeps serving `a`: ", &guest_digest("env")[..12]);
    assert!(output.code == 5 && output.stdout.contains(&expected), "{output:?}");
    assert!(result(&project).contains("red"));
    project.assert_exit(&["enqueue", "a", "--wait=5m"], 0, "earlier version, because `a.wasm` isn't in service");

    project.plugin("a", "env");
    assert_eq!(project.reload().code, 0);
    assert!(result(&project).contains("blue"));
}

#[test]
fn a_reload_fails_for_a_missing_file_only_if_the_daemon_serves_its_type() {
    let project = TestProject::new("[jobs.a]\n");
    let _daemon = project.daemon();
    let output = project.reload();
    assert!(output.code == 5 && output.stdout.contains("is missing, so the jobs of `a` wait"), "{output:?}");
    project.configure("[worker]\ntypes = ['b']\n[jobs.a]\n");
    assert_eq!(project.reload().code, 0);
}

#[test]
fn a_wait_notes_a_newer_file_even_before_the_daemon_has_noticed_it() {
    let project = TestProject::new("");
    project.plugin("a", "version_one");
    let daemon = project.daemon();
    project.await_plugin("a", "serving");
    assert!(!project.jobq(&["enqueue", "a", "--wait=5m"]).stderr.contains("note"));

    // A daemon that was frozen during a write would keep the database locked.
    let lock = project.sql();
    lock.execute_batch("BEGIN IMMEDIATE").unwrap();
    daemon.signal("STOP");
    lock.execute_batch("ROLLBACK").unwrap();
    project.plugin("a", "version_two");
    project.assert_exit(&["enqueue", "a", "--wait=1ms"], 124, "because `a.wasm` is still loading");
}

#[test]
fn a_wait_ends_with_the_error_of_a_handler_that_does_not_load_unless_it_has_just_been_fixed() {
    let project = TestProject::new("");
    project.plugin_bytes("a", b"\x7fELF\x02\x01\x01");
    let _daemon = project.daemon();
    let output = project.jobq(&["enqueue", "a", "--wait=2m"]);
    assert!(output.code == 5 && output.stderr.contains("native code"), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 1);

    project.plugin("a", "echo");
    assert_eq!(result(&project), "{}\n");
}

#[test]
fn a_wait_ends_with_the_error_of_a_missing_file_or_secret() {
    let project = TestProject::new("[jobs.unbuilt]\n[jobs.a]\nsecrets = { KEY = { env = 'UNSET' } }\n");
    project.plugin("a", "echo");
    let _daemon = project.daemon();
    project.assert_exit(&["enqueue", "unbuilt", "--wait=2m"], 5, "does not exist");
    project.assert_exit(&["enqueue", "a", "--wait=2m"], 5, "the secret `KEY` of `a` is not set");
}
