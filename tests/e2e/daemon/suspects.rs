//! Jobs that crash the daemon (I6). A poison job calls the test's server, which then sends the daemon a fatal signal.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::ExitStatusExt;

use jobq_harness::{TIMEOUT, eventually};
use rustix::process::{Pid, Signal, kill_process};
#[cfg(target_os = "linux")]
use rustix::process::{Resource, Rlimit, prlimit};
use serde_json::json;

use crate::project::{Daemon, TestProject};

/// Restarts a daemon after each crash, and serves the requests of its jobs.
struct Supervisor {
    daemon: Option<Daemon>,
    project: TestProject,
    listener: TcpListener,
    /// The unanswered requests for `/slow`.
    slow: Vec<TcpStream>,
    crashes: usize,
}

impl Supervisor {
    /// The types `a` and `b` send a request. Jobs have two attempts, and leases never expire.
    fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let grant = format!("http = [\"http://{}\"]", listener.local_addr().unwrap());
        let project = TestProject::new(&format!(
            "[worker]\nlease = \"1h\"\nconcurrency = 8\n\
             [defaults]\nmax_attempts = 2\ntimeout = \"1h\"\nbackoff = {{ base = \"0s\", max = \"0s\" }}\n\
             [jobs.a]\nconcurrency = 6\n{grant}\n[jobs.b]\n{grant}\n"
        ));
        project.plugin("a", "http").plugin("b", "http");
        Self { daemon: Some(project.daemon()), project, listener, slow: Vec::new(), crashes: 0 }
    }

    fn payload(&self, path: &str) -> String {
        json!({ "url": format!("http://{}/{path}", self.listener.local_addr().unwrap()) }).to_string()
    }

    fn enqueue(&self, job_type: &str, path: &str) -> String {
        self.project.enqueue(job_type, &self.payload(path), &[])
    }

    fn enqueue_many(&self, path: &str, count: usize, max_attempts: u32) {
        let line = format!("{{\"type\":\"a\",\"max_attempts\":{max_attempts},\"payload\":{}}}\n", self.payload(path));
        assert_eq!(self.project.jobq_with_input(&["enqueue", "--bulk", "-"], line.repeat(count).as_bytes()).code, 0);
    }

    /// Ends the daemon with `signal`, and checks that it died of it.
    fn end(&mut self, signal: Signal) {
        let mut daemon = self.daemon.take().unwrap();
        let pid = Pid::from_raw(daemon.pid().cast_signed()).unwrap();
        // macOS writes no core dumps by default.
        #[cfg(target_os = "linux")]
        prlimit(Some(pid), Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }).unwrap();
        kill_process(pid, signal).unwrap();
        assert_eq!(daemon.await_end().signal(), Some(signal.as_raw()), "{}", daemon.log());
    }

    fn restart(&mut self, signal: Signal) {
        self.end(signal);
        self.slow.clear();
        while self.listener.accept().is_ok() {}
        self.daemon = Some(self.project.daemon());
    }

    fn serve_until(&mut self, what: &str, is_done: impl Fn(&mut Self) -> bool) {
        eventually(what, || {
            while let Ok((stream, _)) = self.listener.accept() {
                stream.set_read_timeout(Some(TIMEOUT)).unwrap();
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: String = lines.take_while(|line| !line.is_empty()).collect();
                if head.contains("/poison") {
                    self.crashes += 1;
                    assert!(self.crashes < 40, "the crashes don't end");
                    self.restart(if self.crashes % 2 == 1 { Signal::ABORT } else { Signal::SEGV });
                } else if head.contains("/slow") {
                    self.slow.push(stream);
                } else {
                    respond(stream);
                }
            }
            is_done(self).then_some(())
        });
    }

    fn await_slow(&mut self, count: usize) {
        self.serve_until("the slow jobs to run", |it| it.slow.len() >= count);
    }

    /// Answers all requests until every job has finished.
    fn finish(&mut self) {
        self.serve_until("all jobs to finish", |it| {
            it.slow.drain(..).for_each(respond);
            it.jobs("completed_at IS NULL") == 0
        });
    }

    fn jobs(&self, condition: &str) -> i64 {
        self.project.count(&format!("SELECT count(*) FROM jobs WHERE {condition}"))
    }
}

fn respond(mut stream: TcpStream) {
    _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
}

#[test]
fn only_the_jobs_that_crash_the_daemon_die() {
    let mut it = Supervisor::new();
    for job_type in ["a", "b", "b"] {
        it.enqueue(job_type, "slow");
    }
    it.await_slow(3);
    let poison = [it.enqueue("a", "poison"), it.enqueue("a", "poison")];
    it.serve_until("two crashes", |it| it.crashes >= 2);
    it.finish();
    assert_eq!(it.jobs("status = 'completed' AND attempts = 1"), 3);
    for id in &poison {
        let why = it.project.jobq(&["why", id]).stdout;
        assert!(why.contains("it died") && why.contains("this job crashed the daemon (SIG"), "{why}");
    }

    let before = it.crashes;
    assert_eq!(it.project.jobq(&["retry", &poison[0]]).code, 0);
    it.finish();
    assert_eq!((it.crashes, it.jobs("status = 'dead'")), (before + 1, 2));
}

#[test]
fn a_long_suspect_neither_stalls_other_jobs_nor_takes_the_blame_for_them() {
    let mut it = Supervisor::new();
    let suspects = [it.enqueue("a", "slow"), it.enqueue("a", "slow")];
    for signal in [Signal::BUS, Signal::FPE] {
        it.await_slow(2);
        it.restart(signal);
    }
    it.await_slow(1);
    it.enqueue("b", "quick");
    it.serve_until("the other job to complete", |it| it.jobs("status = 'completed'") == 1);
    assert_eq!(it.slow.len(), 1, "one suspect runs at a time");
    for command in ["why", "show"] {
        let text = it.project.jobq(&[command, &suspects[1]]).stdout;
        assert!(text.contains("it was running during 2 crashes"), "{text}");
    }
    let poison = it.enqueue("b", "poison");
    it.serve_until("a crash", |it| it.crashes >= 1);
    it.finish();
    assert_eq!(it.project.show(&poison)["status"], "dead");
    assert_eq!(it.jobs("status = 'completed' AND attempts = 1"), 3);
}

#[gate_test]
fn crashes_of_different_daemons_add_up() {
    let mut it = Supervisor::new();
    let id = it.enqueue("a", "slow");
    for crashes in 0..3 {
        let running = || Some(it.project.show(&id)).filter(|job| job["status"] == "running");
        eventually("the job to run", || {
            running().filter(|job| job["attempts_log"].as_array().unwrap().len() == crashes)
        });
        let other = it.project.daemon();
        it.end(Signal::ILL);
        it.daemon = Some(other);
    }
    let job = it.project.await_status(&id, "dead");
    assert!(job["error"].as_str().unwrap().contains("(SIGILL): it was running during 3 crashes"), "{job}");
}

#[gate_test]
fn kills_and_traps_make_no_suspects() {
    let mut it = Supervisor::new();
    it.project.plugin("trap", "panic");
    it.enqueue_many("slow", 30, 99);
    for round in 0..8 {
        if round < 3 {
            it.project.await_status(&it.project.enqueue("trap", r#"{"message": "no"}"#, &[]), "dead");
        }
        it.await_slow(6);
        it.restart(Signal::KILL);
    }
    it.await_slow(6);
    assert_eq!(it.jobs("crashes > 0"), 0);
    it.finish();
    assert_eq!(it.jobs("status = 'completed'"), 30);
}
