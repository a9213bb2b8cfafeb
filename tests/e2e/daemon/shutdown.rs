//! A stop ends in time whatever the guests do, and leaves nothing running (I13).

use std::time::{Duration, Instant};

use jobq_harness::{eventually, needs_linux};

use crate::project::{STARTED, TestProject};

fn assert_requeued(project: &TestProject, spinning: i64) {
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'running'"), 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending' AND attempts = 0"), spinning);
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts WHERE outcome = 'requeued'"), spinning);
    assert_eq!(project.count("SELECT count(*) FROM jobs__daemons"), 0, "it has signed off");
}

fn spinning(project: &TestProject, count: i64) {
    project.plugin("spin", "spin");
    (0..count).for_each(|_| _ = project.enqueue("spin", "{}", &[]));
}

/// Waits until the daemon reports `count` running guests. A job that is claimed but hasn't started isn't enough,
/// because requeueing it records no attempt.
fn await_running(project: &TestProject, count: i64) {
    eventually("all to run", || {
        (project.count("SELECT coalesce(sum(busy), 0) FROM jobs__daemons") == count).then_some(())
    });
}

#[test]
fn guests_that_never_yield_are_requeued_after_the_grace_period() {
    let project = TestProject::new("[worker]\nconcurrency = 4\nshutdown_grace = \"1s\"\n");
    spinning(&project, 4);
    let mut daemon = project.daemon();
    await_running(&project, 4);
    let asked = Instant::now();
    daemon.stop_within(Duration::from_secs(1));
    assert!(asked.elapsed() >= Duration::from_secs(1), "the grace was theirs");
    assert_requeued(&project, 4);
}

#[test]
fn a_second_signal_ends_it_at_once() {
    let project = TestProject::new("[worker]\nconcurrency = 2\nshutdown_grace = \"1h\"\n");
    spinning(&project, 2);
    let mut daemon = project.daemon();
    await_running(&project, 2);
    daemon.signal("INT");
    daemon.await_line("stopping");
    daemon.stop_within(Duration::ZERO);
    let log = daemon.log();
    assert!(log.contains("asked to stop immediately: stopping 2 running attempts"), "{log}");
    assert!(!log.contains("grace period is over") && !log.contains("0ns"), "{log}");
    assert_requeued(&project, 2);
}

#[test]
fn a_guest_blocked_in_a_host_call_is_requeued_too() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"100ms\"\n[defaults]\ntimeout = \"1h\"\n");
    project.plugin("sleep", "sleep");
    project.enqueue("sleep", r#"{"ms": 3000000}"#, &[]);
    let mut daemon = project.daemon();
    await_running(&project, 1);
    daemon.stop_within(Duration::from_millis(100));
    assert_requeued(&project, 1);
}

#[test]
fn an_attempt_that_ends_within_the_grace_period_is_recorded() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"1h\"\n");
    project.plugin("sleep", "sleep");
    let id = project.enqueue("sleep", r#"{"ms": 1500}"#, &[]);
    let daemon = project.daemon();
    project.await_status(&id, "running");
    daemon.stop();
    assert_eq!(project.show(&id)["status"], "completed");
}

/// Returns the CPU time that a process has used, in hundredths of a second.
fn computed(pid: u32) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let fields = stat.rsplit_once(')').unwrap().1.split_ascii_whitespace();
    fields.skip(11).take(2).map(|ticks| ticks.parse::<u64>().unwrap()).sum()
}

/// The settings are so long that the daemon is still reading them when the signals come.
#[test]
fn a_signal_during_startup_stops_the_daemon() {
    needs_linux("/proc");
    let types = (0..60_000).map(|number| format!("[jobs.t{number}]\ntimeout = \"5s\"\n"));
    let project = TestProject::new(&types.collect::<String>());
    let mut daemon = project.spawn();
    eventually("it to have begun", || (computed(daemon.pid()) > 10).then_some(()));
    daemon.signal("HUP");
    daemon.signal("TERM");
    assert!(daemon.await_end().success(), "a signal that nobody listened to has ended it");
    assert!(!daemon.log().contains(STARTED), "the signals came when it had started");
}

/// Returns a program that loops forever. Its debug information has so many lines that finding the current one is slow.
fn loop_with_lines() -> Vec<u8> {
    let lines = "\n nop".repeat(150_000);
    let text = format!(
        r#"(module (memory (export "memory") 1)
(func (export "_start") (loop $again (br $again))) (func $lines {lines}))"#
    );
    let mut parser = wat::Parser::new();
    parser.generate_dwarf(wat::GenerateDwarf::Full);
    parser.parse_str(Some("loop.wat".as_ref()), &text).unwrap()
}

#[test]
fn many_guests_with_debug_information_are_requeued_in_time() {
    let grace = Duration::from_secs(1);
    let project =
        TestProject::new("[worker]\nconcurrency = 16\nshutdown_grace = \"1s\"\n[defaults]\ntimeout = \"1h\"\n");
    project.plugin_bytes("spin", &loop_with_lines());
    project.enqueue_copies("spin", "{}", 16);
    let mut daemon = project.daemon();
    await_running(&project, 16);
    daemon.stop_within(grace);
    assert_requeued(&project, 16);
}

#[gate_test]
fn a_job_that_must_not_be_repeated_is_dead_after_the_grace_period() {
    let project =
        TestProject::new("[worker]\nconcurrency = 3\nshutdown_grace = '0s'\n[jobs.lost]\ndead_on = ['lost']\n");
    project.plugin("steps", "steps").plugin("lost", "steps");
    let payload = r#"[{"op": "begin", "name": "charge"}, {"op": "sleep", "ms": 3600000}]"#;
    let once = [project.enqueue("steps", payload, &["--max-attempts", "1"]), project.enqueue("lost", payload, &[])];
    let repeatable = project.enqueue("steps", payload, &[]);
    let daemon = project.daemon();
    project.await_count("SELECT count(*) FROM jobs__steps", 3);
    daemon.stop();
    for id in once {
        assert!(project.await_death(&id).contains("`worker.shutdown_grace`"));
    }
    assert_eq!(project.show(&repeatable)["status"], "pending");
}
