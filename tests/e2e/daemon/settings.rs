//! SIGHUP: the settings are read again while jobs run.

use std::fs;
use std::process::Command;

use crate::project::TestProject;

#[test]
fn valid_settings_are_applied_and_invalid_ones_change_nothing() {
    let project = TestProject::new("[defaults]\nmax_attempts = 1\n");
    project.plugin("answers", "answers");
    let mut daemon = project.daemon_without_auto_reload();
    let fail = r#"{"do": "retry", "message": "m"}"#;
    assert_eq!(project.jobq(&["enqueue", "answers", fail, "--wait=5m"]).code, 100);

    project.configure("[defaults]\nmax_atempts = 7\n");
    daemon.signal("HUP");
    daemon.await_line("nothing was changed");
    daemon.await_any_line("max_attempts");
    project.configure("[queue]\ntable = \"other\"\n[defaults]\nmax_attempts = 2\nbackoff = { base = \"1h\" }\n");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded; changed: [queue], [defaults]");
    daemon.await_any_line("`queue.table` has changed");
    project.configure("[defaults]\nmax_attempts = 2\nbackoff = { base = \"1h\" }\n");
    let id = project.enqueue("answers", fail, &[]);
    project.await_status(&id, "failed");
    daemon.stop();
}

#[test]
fn a_missing_settings_file_changes_nothing() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"1h\"\n[jobs.mail]\nplugin = \"e.wasm\"\n");
    project.plugin("e", "echo");
    let mut daemon = project.daemon_without_auto_reload();
    fs::rename(project.path("jobq.toml"), project.path("away.toml")).unwrap();
    daemon.signal("HUP");
    daemon.await_line("nothing was changed: `jobq.toml` no longer exists");
    fs::rename(project.path("away.toml"), project.path("jobq.toml")).unwrap();
    let output = project.jobq(&["enqueue", "mail", "1", "--wait=5m"]);
    assert_eq!(output.stdout, "1\n", "{output:?}");
    daemon.signal("TERM");
    daemon.await_line("running attempts have 1h to finish");
    assert!(daemon.await_end().success());
}

#[test]
fn a_settings_file_that_becomes_a_pipe_changes_nothing_and_blocks_nothing() {
    let project = TestProject::new("");
    let mut daemon = project.daemon_without_auto_reload();
    fs::remove_file(project.path("jobq.toml")).unwrap();
    assert!(Command::new("mkfifo").arg(project.path("jobq.toml")).status().unwrap().success());
    daemon.signal("HUP");
    daemon.await_line("it is not a regular file");
    daemon.stop();
}

#[test]
fn a_stop_after_a_reload_uses_the_new_grace_period() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"1h\"\n");
    let mut daemon = project.daemon_without_auto_reload();
    project.configure("[worker]\nshutdown_grace = \"2h\"\n");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded; changed: [worker]");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded; nothing has changed");
    project.configure("[worker]\nshutdown_grace = \"2h\"\n[jobs.mail]\npriority = 1\n");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded; changed: type `mail` (added)");
    project.configure("[worker]\nshutdown_grace = \"2h\"\n[jobs.mail]\nplugin = \"e.wasm\"\npriority = 1\n");
    daemon.signal("HUP");
    let line = daemon.await_line("settings reloaded; changed: type `mail`");
    assert!(line.ends_with("type `mail`"), "{line}");
    daemon.signal("TERM");
    daemon.await_line("running attempts have 2h to finish");
    assert!(daemon.await_end().success());
}
