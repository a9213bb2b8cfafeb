//! `jobq backup`: taking a backup while a daemon is busy, and restoring it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::project::TestProject;

#[test]
fn a_backup_beside_a_daemon_is_whole_and_runs_elsewhere() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let _daemon = project.daemon();
    let done = project.enqueue("echo", "1", &[]);
    project.await_status(&done, "completed");
    let later = project.enqueue("echo", "2", &["--in", "1h"]);
    let output = project.jobq(&["backup", "copy.db", "-o", "json"]);
    assert_eq!(output.code, 0, "{output:?}");
    let copy = project.path("copy.db");
    let found = copy.metadata().unwrap();
    assert_eq!(found.permissions().mode() & 0o777, 0o600);
    assert!(output.stdout.contains(&found.len().to_string()), "{output:?}");

    let restored = TestProject::new("");
    restored.plugin("echo", "echo");
    fs::copy(copy, restored.path("jobq.db")).unwrap();
    assert_eq!(restored.show(&done)["status"], "completed");
    let _daemon = restored.daemon();
    assert_eq!(restored.jobq(&["edit", &later, "--in", "0s"]).code, 0);
    restored.await_status(&later, "completed");
}

#[test]
fn no_file_is_replaced_and_nothing_half_done_is_left() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    assert_eq!(project.jobq(&["backup", "copy.db"]).code, 3, "there is no queue yet");
    project.enqueue("echo", "1", &[]);
    fs::write(project.path("notes.txt"), "mine").unwrap();
    let output = project.jobq(&["backup", "notes.txt"]);
    assert!(output.code != 0 && output.stderr.contains("already exists"), "{output:?}");
    assert_eq!(fs::read_to_string(project.path("notes.txt")).unwrap(), "mine");
    for (file, expected) in [
        ("missing/copy.db", "cannot write `missing/copy.db`"),
        ("missing/", "must name a file"),
        ("plugins/../jobq.db-journal", "one of the database's own files"),
    ] {
        let output = project.jobq(&["backup", file]);
        assert!(output.code != 0 && output.stderr.matches(expected).count() == 1, "{output:?}");
        assert!(output.stderr.matches("os error").count() <= 1, "{output:?}");
    }
    fs::write(project.path("copy.db.17.partial"), "of a backup that was killed").unwrap();
    assert_eq!(project.jobq(&["backup", "copy.db"]).code, 0);
    assert!(!project.path("copy.db.17.partial").exists());
}

/// bindfs uses FUSE, which refuses `RENAME_NOREPLACE` as NFS does.
#[test]
fn a_backup_can_be_written_to_a_fuse_mount() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let id = project.enqueue("echo", "1", &[]);
    let [disk, mount] = ["disk", "mount"].map(|name| project.path(name));
    fs::create_dir(&disk).unwrap();
    fs::create_dir(&mount).unwrap();
    let mounted = Command::new("bindfs").arg("--no-allow-other").args([&disk, &mount]).output();
    if !mounted.is_ok_and(|output| output.status.success()) {
        jobq_harness::skip("bindfs isn't installed, or can't mount");
    }
    let output = project.jobq(&["backup", "mount/copy.db"]);
    assert!(Command::new("fusermount").arg("-uz").arg(&mount).status().unwrap().success());
    assert_eq!(output.code, 0, "{output:?}");

    let restored = TestProject::new("");
    fs::copy(disk.join("copy.db"), restored.path("jobq.db")).unwrap();
    assert_eq!(restored.show(&id)["status"], "pending");
}
