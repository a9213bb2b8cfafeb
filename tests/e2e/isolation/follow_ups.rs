//! A plugin can't take over the queue with its follow-up jobs.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::guest::handler;
use crate::project::TestProject;

const ENQUEUE_SELF: &str = "(call $queue.enqueue ['again'] ['{}'] [0] [0] [0] [0L] [0] [0] [0] [0] [0] [0])";

fn result(project: &TestProject, payload: &Value) -> Value {
    let id = project.enqueue("follow", &payload.to_string(), &[]);
    serde_json::from_str(project.await_status(&id, "completed")["result"].as_str().unwrap()).unwrap()
}

#[gate_test]
fn priority_and_attempts_are_limited() {
    let project = TestProject::new(
        "[jobs.follow]\nenqueue = ['plain', 'urgent']\n[jobs.urgent]\nhandler = 'external'\npriority = 900\nmax_attempts = 90",
    );
    let _daemon = project.plugin("follow", "follow").daemon();
    for (job, expected) in [
        (json!({ "type": "plain", "priority": 100, "max_attempts": 25 }), "\"id\""),
        (json!({ "type": "plain", "priority": 101 }), "`follow_ups.max_priority` allows (100)"),
        (json!({ "type": "plain", "max_attempts": 26 }), "`follow_ups.max_attempts` allows (25)"),
        (json!({ "type": "urgent", "max_attempts": 90 }), "\"id\""),
        (json!({ "type": "urgent", "priority": 901 }), "`follow_ups.max_priority` allows (900)"),
    ] {
        let payload = json!({ "jobs": [job] });
        let dry_run = project.jobq(&["plugin", "run", "plugins/follow.wasm", &payload.to_string()]).stdout;
        assert!(result(&project, &payload).to_string().contains(expected) && dry_run.contains(expected), "{dry_run}");
    }
}

#[test]
fn a_fork_bomb_stops_growing() {
    let project =
        TestProject::new("[jobs.again]\nenqueue = ['again']\nconcurrency = 1\nfollow_ups = { max_pending = 20 }");
    let _daemon = project.plugin_bytes("again", &handler("", &ENQUEUE_SELF.repeat(10))).daemon();
    project.enqueue("again", "{}", &[]);
    let count = |query: &str| project.count(&format!("SELECT count(*) FROM {query}"));
    // The limit is approximate, so look for a stretch of 50 jobs without growth.
    let mut before = 0;
    eventually("the backlog to level off", || {
        let target = count("jobs WHERE status = 'completed'") + 50;
        eventually("more jobs", || (count("jobs WHERE status = 'completed'") >= target).then_some(()));
        let now = count("jobs WHERE status <> 'completed'");
        assert!(now >= 20, "{now}");
        (std::mem::replace(&mut before, now) == now).then_some(())
    });
    assert!(count("jobs__logs WHERE message LIKE '%`follow_ups.max_pending` allows (20)%'") > 0);
}

#[gate_test]
fn a_successor_and_finite_fan_out_ignore_the_backlog() {
    let project = TestProject::new(
        "[defaults]\nfollow_ups = { max_pending = 0 }\n[jobs.again]\nenqueue = ['again']\n[jobs.follow]\nenqueue = ['leaf']",
    );
    let _daemon = project.plugin("follow", "follow").plugin_bytes("again", &handler("", ENQUEUE_SELF)).daemon();
    result(&project, &json!({ "jobs": [{ "type": "leaf" }], "count": 30 }));
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'leaf'"), 30);
    project.enqueue("again", "{}", &[]);
    eventually("a long chain", || {
        (project.count("SELECT count(*) FROM jobs WHERE type = 'again'") > 100).then_some(())
    });
}

#[gate_test]
fn options_and_dependencies_are_limited() {
    let project = TestProject::new("[jobs.follow]\nenqueue = ['leaf']");
    let _daemon = project.plugin("follow", "follow").daemon();
    for (parents, expected) in [(20_001, "20000 dependencies"), (100_000, "limited to 128.0 KiB")] {
        let payload =
            json!({ "jobs": [{ "type": "leaf", "options": json!({ "after": vec!["a"; parents] }).to_string() }] });
        let output = project.jobq_with_input(&["enqueue", "follow", "-", "--wait=1m"], payload.to_string().as_bytes());
        assert!(output.stdout.contains(expected) || output.stderr.contains(expected), "{output:?}");
    }
}

#[gate_test]
fn an_attempt_that_enqueues_too_many_jobs_is_dead_at_once() {
    let project = TestProject::new("[jobs.follow]\nenqueue = ['leaf']");
    let _daemon = project.plugin("follow", "follow").daemon();
    let payload = json!({ "jobs": [{ "type": "leaf" }], "count": 10_001 });
    // This takes seconds of CPU time without optimisation, so the default timeout is too short for a busy machine.
    let job = project.await_status(&project.enqueue("follow", &payload.to_string(), &["--timeout", "5m"]), "dead");
    assert!(job["error"].as_str().unwrap().contains("at most 10000 follow-up jobs"), "{job}");
    assert_eq!(job["attempts"], 1);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'leaf'"), 0);
}
