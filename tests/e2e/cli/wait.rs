//! `jobq wait`, and what `enqueue --wait` shares with it.

use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Stdio;
use std::time::{Duration, Instant};

use jobq_harness::{eventually, needs_linux};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::project::TestProject;
use crate::server::client::Served;

fn project() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo").plugin("answers", "answers");
    project
}

/// Ends a job by SQL.
fn end(project: &TestProject, id: &str, columns: &str) {
    let sql = format!("UPDATE jobs SET {columns}, completed_at = created_at WHERE id = ?1");
    assert_eq!(project.sql().execute(&sql, [id]).unwrap(), 1);
}

#[test]
fn one_job_prints_its_result_and_its_end_decides_the_exit_code() {
    let project = project();
    let id = project.enqueue("echo", "1", &[]);
    let output = project.jobq(&["wait", &id, "--timeout", "100ms"]);
    assert_eq!((output.code, output.stdout.as_str()), (124, ""), "{output:?}");
    assert!(output.stderr.contains("still pending") && output.stderr.contains("no daemon is running"), "{output:?}");
    end(&project, &id, "status = 'completed', result = '[7]'");
    let output = project.jobq(&["wait", &id]);
    assert_eq!((output.code, output.stdout.as_str(), output.stderr.as_str()), (0, "[7]\n", ""));
    end(&project, &id, "status = 'dead', error = 'no such account'");
    let output = project.jobq(&["wait", &id]);
    assert_eq!((output.code, output.stdout.as_str()), (100, ""));
    assert!(output.stderr.contains("no such account"), "{output:?}");
    end(&project, &id, "status = 'cancelled'");
    assert_eq!(project.jobq(&["wait", &id]).code, 101);
    assert_eq!(project.jobq(&["wait", "nobody"]).code, 3);
}

#[test]
fn several_jobs_are_printed_as_they_end_and_the_worst_decides() {
    let project = project();
    let daemon = project.daemon();
    let good = project.enqueue("echo", "1", &[]);
    let bad = project.enqueue("answers", r#"{"do": "fatal", "message": "m"}"#, &[]);
    let output = project.jobq(&["wait", &good, &bad, &good, "--timeout", "100s"]);
    assert_eq!(output.code, 100, "{output:?}");
    let mut lines: Vec<&str> = output.stdout.lines().collect();
    lines.sort_unstable();
    let mut expected = [format!("{good} completed"), format!("{bad} dead")];
    expected.sort_unstable();
    assert_eq!(lines, expected);
    daemon.stop();
    let output = project.jobq(&["wait", &good, &bad, "-o", "json"]);
    let jobs: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((output.code, &jobs[0]["result"], &jobs[1]["status"]), (100, &"1".into(), &"dead".into()));
}

#[test]
fn a_beginning_of_an_id_is_enough() {
    let project = project();
    let id = project.enqueue("echo", "1", &[]);
    end(&project, &id, "status = 'completed', result = '1'");
    assert_eq!(project.jobq(&["wait", &id[..20]]).stdout, "1\n");
    assert_eq!(project.jobq(&["cancel", &id[..20]]).code, 4, "it is found, and has ended");
}

#[test]
fn an_enqueue_that_waits_prints_the_job_in_the_format_asked_for() {
    let project = project();
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "echo", "[1]", "--wait=100s", "-o", "json"]);
    let job: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((output.code, &job["status"], &job["result"]), (0, &"completed".into(), &"[1]".into()));
    assert_eq!(job["id"], output.stderr.trim_end());
    let output =
        project.jobq(&["enqueue", "answers", r#"{"do": "fatal", "message": "m"}"#, "--wait=100s", "-o", "ndjson"]);
    let job: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((output.code, &job["status"], &job["error"]), (100, &"dead".into(), &"m".into()));
    daemon.stop();
}

#[test]
fn a_wait_for_a_type_that_no_daemon_serves_reports_what_runs() {
    let project = project();
    project.configure("[worker]\ntypes = [\"echo\"]\n");
    let daemon = project.daemon();
    project.await_plugin("echo", "serving");
    let output = project.jobq(&["enqueue", "answers", "{}", "--wait=100ms"]);
    assert_eq!(output.code, 124, "{output:?}");
    assert!(output.stderr.contains("no running daemon serves `answers`: 1 daemon is running: "), "{output:?}");
    assert!(output.stderr.contains(" serves `echo`"), "{output:?}");
    daemon.stop();
}

#[test]
fn a_job_that_is_deleted_meanwhile_ends_the_wait() {
    let project = project();
    let id = project.enqueue("echo", "1", &["--in", "1h"]);
    let other = project.enqueue("echo", "2", &[]);
    end(&project, &other, "status = 'completed', result = '2'");
    let waiting = std::thread::scope(|scope| {
        let waiting = scope.spawn(|| project.jobq(&["wait", &id, &other]));
        assert_eq!(project.jobq(&["delete", &id]).code, 0);
        waiting.join().unwrap()
    });
    assert_eq!(waiting.code, 3, "{waiting:?}");
}

/// Returns how many descriptors a process has open for the database file.
fn connections(pid: Pid) -> usize {
    let Ok(descriptors) = fs::read_dir(format!("/proc/{}/fd", pid.as_raw_pid())) else { return 0 };
    let files = descriptors.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    files.filter(|file| file.ends_with("jobq.db")).count()
}

/// The command is frozen until its timeout has passed, so it sees the finished job only afterwards.
#[test]
fn a_job_that_ended_in_time_is_not_reported_as_unfinished() {
    needs_linux("/proc");
    let project = project();
    let id = project.enqueue("echo", "1", &[]);
    for limit in [1, 10, 100] {
        let limit = Duration::from_secs(limit);
        let started = Instant::now();
        let mut command = project.command(&["wait", &id, "--timeout", &format!("{limit:?}")]);
        let mut waiting = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let pid = Pid::from_child(&waiting);
        // The third connection belongs to the change watcher, which starts only after the job has been read.
        eventually("it to wait", || (connections(pid) >= 3 || waiting.try_wait().unwrap().is_some()).then_some(()));
        _ = kill_process(pid, Signal::STOP);
        if started.elapsed() >= limit {
            // The command took too long to start on this machine, so try again with a longer timeout.
            waiting.kill().unwrap();
            waiting.wait().unwrap();
            continue;
        }
        end(&project, &id, "status = 'completed', result = '[7]'");
        // The command's timer started later than `started`, so sleep for the whole limit to be sure that it has
        // expired.
        std::thread::sleep(limit);
        kill_process(pid, Signal::CONT).unwrap();
        let output = waiting.wait_with_output().unwrap();
        assert_eq!((output.status.code(), output.stdout.as_slice()), (Some(0), &b"[7]\n"[..]), "{output:?}");
        return;
    }
    panic!("it never waited for the job");
}

/// Passes one request from `client` to the daemon, and returns a response that also closes the connection.
fn forward(client: &TcpStream, served: &Served) -> Option<String> {
    let mut reader = BufReader::new(client);
    let head: Vec<String> = reader.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    let (method, rest) = head.first()?.split_once(' ')?;
    let (path, _) = rest.split_once(' ')?;
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
    let body = io::read_to_string(reader.take(length.parse().unwrap())).unwrap();
    let response = served.with_json(method, path, &body);
    assert_eq!(response.status, 200, "{response:?}");
    Some(format!("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{}", response.body))
}

/// A proxy holds back a response in which the job is pending, until the job has ended and the timeout has passed.
#[test]
fn the_jobs_are_read_again_after_a_slow_response() {
    let served = Served::with("", &["echo"]);
    let id = served.project.enqueue("echo", "1", &["--in", "1h"]);
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = proxy.local_addr().unwrap();
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| {
            let output = served.project.jobq(&["wait", &id, "--timeout", "1ms", &format!("--url=http://{address}")]);
            // A connection without a request stops the proxy.
            TcpStream::connect(address).unwrap();
            output
        });
        for (index, mut client) in proxy.incoming().map(Result::unwrap).enumerate() {
            let Some(response) = forward(&client, &served) else { break };
            // The first request only looks up the id. The timeout starts before the second.
            if index == 1 {
                assert_eq!(served.project.jobq(&["cancel", &id]).code, 0);
            }
            client.write_all(response.as_bytes()).unwrap();
        }
        let output = waiting.join().unwrap();
        assert_eq!(output.code, 101, "{output:?}");
    });
}

#[test]
fn without_a_terminal_a_failed_attempt_is_reported_once() {
    let project = project();
    let id = project.enqueue("echo", "1", &["--in", "1h"]);
    let fail = "UPDATE jobs SET status = 'failed', attempts = 1, error = 'the service is down' WHERE id = ?1";
    project.sql().execute(fail, [&id]).unwrap();
    let output = project.jobq(&["wait", &id, "--timeout", "1ms"]);
    assert_eq!(output.stderr.matches("note: attempt 1 failed").count(), 1, "{output:?}");
    assert!(output.stderr.contains("the service is down"), "{output:?}");
}
