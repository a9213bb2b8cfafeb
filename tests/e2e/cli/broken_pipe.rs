//! A reader that closes the pipe early, such as `head -1`, causes neither an error nor a panic.

use std::io::{Read, Write};
use std::process::{Command, Stdio};
use std::time::Duration;

use super::fixture;
use crate::project::{CommandOutput, TestProject};

/// A pipe that nobody reads from.
fn closed_pipe() -> Stdio {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    Stdio::from(writer)
}

fn end(command: &mut Command) -> CommandOutput {
    let output = command.stdin(Stdio::null()).output().unwrap();
    CommandOutput {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

#[gate_test]
fn a_closed_stdout_is_no_error() {
    let (project, jobs) = fixture::project();
    for args in [
        &["list"][..],
        &["list", "-o", "json"],
        &["list", "-o", "ndjson"],
        &["status"],
        &["show", &jobs.dead],
        &["logs", &jobs.dead],
        &["logs", &jobs.dead, "-f"],
        &["plugin", "list"],
        &["retry", "--all", "--dry-run"],
        &["check"],
        &["check", "--schema"],
        &["enqueue", "report", "{}"],
        &["completions", "bash"],
        &["man"],
        &["--help"],
        &["--version"],
    ] {
        let output = end(project.command(args).stdout(closed_pipe()));
        assert_eq!(output.code, 0, "{args:?} {output:?}");
        assert!(!output.stderr.contains("panic") && !output.stderr.contains("error"), "{args:?} {output:?}");
    }
}

#[test]
fn a_closed_stderr_is_no_error() {
    let (project, jobs) = fixture::project();
    for (args, code) in [
        (&["list", "--type", "nothing"][..], 0),
        (&["show", "nobody"], 3),
        (&["retry", &jobs.dead], 0),
        (&["retry", &jobs.completed], 4),
        (&["retry"], 2),
        (&["lst"], 2),
        (&["logs", &jobs.pending], 0),
        (&["plugin", "list"], 0),
        (&["enqueue", "report", "{}", "--wait=10ms"], 124),
        (&["status", "--config", "nowhere.toml"], 2),
    ] {
        let output = end(project.command(args).stderr(closed_pipe()));
        assert_eq!(output.code, code, "{args:?} {output:?}");
    }
}

#[test]
fn a_daemon_keeps_working_when_its_log_is_closed() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut child =
        project.command(&["run"]).env("JOBQ_LOG", "trace").stdin(Stdio::null()).stderr(closed_pipe()).spawn().unwrap();
    let output = project.jobq(&["enqueue", "echo", "1", "--wait=100s"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "1\n"), "{output:?}");
    let killed = Command::new("kill").args(["-TERM", &child.id().to_string()]).status().unwrap();
    assert!(killed.success());
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

/// Returns both ends of a full pipe. Writes to it block for as long as the read end is open and unread.
fn full() -> (std::io::PipeReader, Stdio) {
    let (reader, writer) = std::io::pipe().unwrap();
    let flags = rustix::fs::fcntl_getfl(&writer).unwrap();
    rustix::fs::fcntl_setfl(&writer, flags | rustix::fs::OFlags::NONBLOCK).unwrap();
    while (&writer).write(b"x").is_ok() {}
    rustix::fs::fcntl_setfl(&writer, flags).unwrap();
    (reader, Stdio::from(writer))
}

#[test]
fn a_daemon_keeps_working_and_ends_in_time_when_its_log_is_full() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"1s\"\n");
    project.plugin("echo", "echo");
    let (reader, stderr) = full();
    let mut daemon = project.spawn_with_stderr(stderr, &[("JOBQ_LOG", "trace")]);
    for _ in 0..20 {
        let output = project.jobq(&["enqueue", "echo", "1", "--wait=100s"]);
        assert_eq!((output.code, output.stdout.as_str()), (0, "1\n"), "{output:?}");
    }
    daemon.stop_within(Duration::from_secs(1));
    assert_eq!(project.count("SELECT count(*) FROM jobs__daemons"), 0, "it has signed off");
    drop(reader);
}

#[test]
fn the_last_lines_of_a_daemon_reach_a_late_reader() {
    let project = TestProject::new("");
    let (mut reader, stderr) = full();
    let child = project.command(&["run", "--config", "nowhere.toml"]).stdin(Stdio::null()).stderr(stderr).spawn();
    let mut output = Vec::new();
    reader.read_to_end(&mut output).unwrap();
    let output = String::from_utf8(output).unwrap();
    assert!(output.contains("cannot read the settings from"), "{}", output.trim_start_matches('x'));
    assert_eq!(child.unwrap().wait().unwrap().code(), Some(2));
}
