//! The workflows of external workers continue in new attempts, and outlast rollouts.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::Served;

const SETTINGS: &str = "[defaults]\nmax_attempts = 2\nbackoff = { base = '0s', max = '0s' }\n";

/// Returns the state in which a step begins.
fn begin(served: &Served, lease: &Value, fields: &Value) -> Value {
    served.report("step/begin", lease, fields).json()["state"].clone()
}

/// Runs the step `name` of a handler that has reached the steps `reached`.
fn step(served: &Served, lease: &Value, name: &str, reached: &[&str]) {
    assert_eq!(begin(served, lease, &json!({ "name": name, "reached": reached })), "open");
    served.done("step/finish", lease, &json!({ "name": name, "reached": reached }));
}

fn await_backoff(served: &Served, lease: &Value, name: &str, more: &Value) -> Value {
    let mut fields = json!({ "waits": [{ "name": name, "backoff": true }] });
    fields.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    served.report("step/wait-for-first", lease, &fields).json()
}

/// Moves the start of the running attempt, and that of its steps, back by 20 of its 30 seconds.
fn age(served: &Served) {
    let then = served.project.instant(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64 - 20_000);
    served.project.execute(&format!("UPDATE jobs SET started_at = {then}; UPDATE jobs__steps SET begun_at = {then}"));
}

#[test]
fn after_half_of_the_timeout_the_end_of_a_step_ends_the_attempt() {
    let served = Served::external(SETTINGS);
    let id = served.add(&json!({}));
    let lease = served.lease();
    assert_eq!(begin(&served, &lease, &json!({ "name": "a" })), "open");
    age(&served);
    assert_eq!(begin(&served, &lease, &json!({ "name": "b" })), "open", "no step has ended yet");
    served.done("step/finish", &lease, &json!({ "name": "a" }));
    assert_eq!(begin(&served, &lease, &json!({ "name": "c" })), "backoff");
    assert_eq!(await_backoff(&served, &lease, "c", &json!({ "poll": true }))["index"], Value::Null);
    served.done("step/finish", &lease, &json!({ "name": "b" }));
    for _ in 0..2 {
        assert_eq!(await_backoff(&served, &lease, "c", &json!({}))["suspended"], true);
    }

    let lease = served.lease();
    step(&served, &lease, "c", &["a", "b"]);
    served.done("complete", &lease, &json!({ "reached": ["a", "b"] }));
    assert_eq!(served.outcomes(&id), ["continued", "completed"]);
    assert_eq!(served.job(&id)["attempts"], 1);
}

#[test]
fn a_worker_that_is_stopping_begins_no_more_steps() {
    let served = Served::external(SETTINGS);
    let id = served.add(&json!({}));
    let lease = served.lease();
    step(&served, &lease, "a", &[]);
    assert_eq!(begin(&served, &lease, &json!({ "name": "b", "stopping": true })), "backoff");
    assert_eq!(await_backoff(&served, &lease, "b", &json!({ "stopping": true }))["suspended"], true);
    assert_eq!(served.outcomes(&id), ["continued"]);
}

#[test]
fn a_finished_step_gives_the_job_its_attempts_back() {
    let served = Served::external(SETTINGS);
    let id = served.add(&json!({}));
    let names = ["a", "b", "c"];
    for (index, name) in names.into_iter().enumerate() {
        let job = served.claim("60s", 1).remove(0);
        assert_eq!(job["max_attempts"], (index + 1).max(2));
        step(&served, &job["lease"], name, &names[..index]);
        served.done("fail", &job["lease"], &json!({ "error": "crashed" }));
        assert_eq!(served.job(&id)["status"], "failed");
    }
    served.done("fail", &served.lease(), &json!({ "error": "crashed" }));
    assert_eq!(served.job(&id)["status"], "dead");
}

#[test]
fn a_job_is_stuck_on_the_wrong_code_until_a_new_worker_arrives() {
    let served = Served::external(SETTINGS);
    let id = served.add(&json!({ "max_attempts": 1 }));
    let lease = served.lease();
    step(&served, &lease, "charge", &[]);
    served.done("snooze", &lease, &json!({ "for_ms": 0 }));
    served.report("step/begin", &served.lease(), &json!({ "name": "pay" })).problem(409, "step_refused");
    assert_eq!(served.outcomes(&id), ["snoozed", "stuck"]);
    served.project.execute(&format!("UPDATE jobs SET scheduled_at = {}", served.project.instant(4_000_000_000_000)));
    eventually("the metric", || served.has_metric(r#"jobq_stuck_jobs{type="invoice"} 1"#).then_some(()));
    assert!(served.claim("0s", 1).is_empty());

    let claimed = served.post("/v1/work/claim?wait=60s", r#"{"types": ["invoice"], "worker": "web-2"}"#).json();
    served.done("complete", &claimed["jobs"][0]["lease"], &json!({ "reached": ["charge"] }));
}

#[test]
fn old_code_does_not_continue_after_a_patch() {
    let served = Served::external("[defaults]\nmax_attempts = 9\nbackoff = { base = '0s', max = '0s' }\n");
    served.add(&json!({}));
    let attempt = |work: &dyn Fn(&Value)| {
        let lease = served.lease();
        work(&lease);
        served.done("fail", &lease, &json!({ "error": "crashed" }));
    };
    let is_patched =
        |lease: &Value| served.report("step/patched", lease, &json!({ "id": "v2" })).json()["patched"] == true;
    attempt(&|lease| assert!(is_patched(lease)));
    attempt(&|lease| assert!(is_patched(lease)));
    let refused = served.report("step/begin", &served.lease(), &json!({ "name": "charge", "reached": [] }));
    assert!(refused.status == 409 && refused.body.contains("retirePatch"), "{refused:?}");
}

#[test]
fn a_later_step_can_depend_on_a_child_whose_key_was_taken() {
    let served = Served::external(SETTINGS);
    served.add(&json!({}));
    let lease = served.lease();
    let holder = served.add(&json!({ "key": "shared" }));
    let enqueue_in = |name: &str, job: Value| {
        begin(&served, &lease, &json!({ "name": name }));
        served.done("step/finish", &lease, &json!({ "name": name, "enqueue": [job] }));
    };
    let alias = "0193a5c2-7f3b-7c1e-9d0a-000000000001";
    let dependent = "0193a5c2-7f3b-7c1e-9d0a-000000000002";
    enqueue_in("start", json!({ "id": alias, "type": "invoice", "key": "shared" }));
    enqueue_in("then", json!({ "id": dependent, "type": "invoice", "after": [alias] }));
    assert_eq!(served.job(dependent)["parents"][0]["id"], holder);
}

#[test]
fn suspending_for_a_signal_with_a_follow_up_outside_steps_is_an_error() {
    let served = Served::external(SETTINGS);
    let id = served.add(&json!({}));
    let wait = json!({ "waits": [{ "name": "approved" }], "follows_enqueue": true });
    served.report("step/wait-for-first", &served.lease(), &wait).problem(409, "step_refused");
    assert!(served.project.await_death(&id).contains("enqueue it inside a step"));
}
