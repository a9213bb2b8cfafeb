//! Commands that only read, run by a user who can't write the queue.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use jobq_harness::{needs_linux, skip};

use super::fixture;
use crate::project::{CommandOutput, JOBQ, TestProject};

/// A user who owns no files.
const OTHER_USER: u32 = 65_534;

fn set_mode(project: &TestProject, name: &str, mode: u32) {
    fs::set_permissions(project.path(name), Permissions::from_mode(mode)).unwrap();
}

/// Runs a command as another user.
fn as_other_user(project: &TestProject, args: &[&str]) -> CommandOutput {
    needs_linux("/proc");
    if !rustix::process::geteuid().is_root() {
        skip("only root can run a program as another user");
    }
    // That user may be unable to reach the target directory, but can execute a file that is already open.
    let mut command = project.prepare(Command::new("/proc/self/fd/0"));
    command.stdin(fs::File::open(JOBQ).unwrap()).args(args).uid(OTHER_USER).gid(OTHER_USER).output().unwrap().into()
}

/// A queue that others may read and not write.
fn readable() -> (TestProject, fixture::FixtureJobs) {
    let (project, jobs) = fixture::project();
    for (name, mode) in [("", 0o755), ("plugins", 0o755), ("jobq.toml", 0o644), ("jobq.db", 0o644)] {
        set_mode(&project, name, mode);
    }
    for name in ["jobq.db-wal", "jobq.db-shm"].into_iter().filter(|name| project.path(name).exists()) {
        set_mode(&project, name, 0o644);
    }
    (project, jobs)
}

/// Returns the words of `text`, without ages such as `now` or `3s ago`. Ages change from second to second, and so do
/// the widths of their columns.
fn without_ages(text: &str) -> Vec<String> {
    let is_age = |word: &str| {
        let number = word.trim_start_matches('(').trim_end_matches(['s', 'm', 'h', 'd']);
        !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) && word.ends_with(['s', 'm', 'h', 'd'])
    };
    let is_relative = |word: &str| ["now", "ago", "in"].contains(&word.trim_matches(['(', ')']));
    text.split_whitespace().filter(|word| !is_age(word) && !is_relative(word)).map(str::to_owned).collect()
}

#[test]
fn a_user_who_may_only_read_sees_everything_while_the_queue_is_open() {
    let (project, jobs) = readable();
    let open = project.sql();
    open.query_row("SELECT count(*) FROM jobs", [], |_| Ok(())).unwrap();
    for args in [
        &["status"][..],
        &["list"],
        &["show", &jobs.dead],
        &["logs", &jobs.dead],
        &["plugin", "list"],
        &["wait", &jobs.completed],
        &["retry", &jobs.dead, "--dry-run"],
        &["delete", "--all", "--dry-run"],
        &["cleanup", "--older-than", "0s", "--dry-run"],
    ] {
        let output = as_other_user(&project, args);
        let expected = project.jobq(args);
        let actual_out = without_ages(&output.stdout);
        let expected_out = without_ages(&expected.stdout);
        assert_eq!((output.code, actual_out, output.stderr), (0, expected_out, expected.stderr), "{args:?}");
    }
    let output = as_other_user(&project, &["retry", &jobs.dead]);
    assert!(
        output.code == 1 && output.stderr.contains("jobq.db` belongs to root, and nobody can't write to it"),
        "{output:?}"
    );
    assert_eq!(project.show(&jobs.dead)["status"], "dead");
}

#[test]
fn a_user_who_cannot_read_is_told_why() {
    let (project, _) = readable();
    let refused = |expected: &str| {
        let output = as_other_user(&project, &["status"]);
        assert!(output.code == 1 && output.stderr.contains(expected), "lacks {expected:?}: {output:?}");
        assert!(!output.stderr.contains("create it"), "{output:?}");
    };
    for name in ["jobq.db-wal", "jobq.db-shm"] {
        _ = fs::remove_file(project.path(name));
    }
    refused("only while another process has it open");
    let open = project.sql();
    open.query_row("SELECT count(*) FROM jobs", [], |_| Ok(())).unwrap();
    set_mode(&project, "jobq.db", 0o600);
    refused("this user can't read `");
    fs::create_dir(project.path("private")).unwrap();
    project.configure("[queue]\ndatabase = \"private/jobq.db\"\n");
    set_mode(&project, "jobq.toml", 0o644);
    set_mode(&project, "private", 0o700);
    refused("this user can't access `");
}

#[test]
fn a_database_that_root_has_created_by_accident_is_explained() {
    let project = TestProject::new("");
    for (name, mode) in [("", 0o777), ("plugins", 0o755), ("jobq.toml", 0o644)] {
        set_mode(&project, name, mode);
    }
    project.enqueue("report", "{}", &["--force"]);
    for args in [&["run"][..], &["check"]] {
        let output = as_other_user(&project, args);
        let output = (output.stdout + &output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(output.contains("belongs to root") && output.contains("run `chown nobody "), "{args:?}: {output}");
    }
}

#[test]
fn check_reports_a_granted_directory_that_cannot_be_written() {
    let project = TestProject::new("[jobs.a]\ndirs = [{ host = 'out', guest = '/out', write = true }]\n");
    fs::create_dir(project.path("out")).unwrap();
    for (name, mode) in [("", 0o755), ("out", 0o755), ("jobq.toml", 0o644)] {
        set_mode(&project, name, mode);
    }
    let output = as_other_user(&project, &["check"]);
    assert!(output.stdout.contains("type `a` can't write to `"), "{output:?}");
}
