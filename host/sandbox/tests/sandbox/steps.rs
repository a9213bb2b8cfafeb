//! The interface `workflow` from inside a guest: what it gets back, and what ends its attempt.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use jobq_sandbox::{GuestOutcome, MemorySteps, Secret, Steps};
use serde_json::{Value, json};

use super::support::Run;

fn job() -> Run {
    Run::guest("steps", "")
}

/// Runs an attempt of the job that performs `operations`.
async fn attempt(job: &mut Run, operations: Value) -> GuestOutcome {
    job.call.payload = operations.to_string();
    job.alone().await.outcome
}

/// Returns the result of each operation of an attempt that completes.
async fn results(job: &mut Run, operations: Value) -> Vec<String> {
    match attempt(job, operations).await {
        GuestOutcome::Completed(results) => serde_json::from_str(&results).unwrap(),
        other => panic!("{other:?}"),
    }
}

async fn assert_fatal(job: &mut Run, operations: Value, reason: &str) {
    let outcome = attempt(job, operations).await;
    assert_matches!(&outcome, GuestOutcome::Fatal(message) if message.contains(reason));
}

async fn assert_diverges(job: &mut Run, operations: Value, reason: &str) {
    let outcome = attempt(job, operations).await;
    let GuestOutcome::Diverged(message) = &outcome else { panic!("{outcome:?}") };
    assert!(message.starts_with("the replay has left its history") && message.contains(reason), "{message}");
}

fn begin(name: impl Into<Value>) -> Value {
    json!({ "op": "begin", "name": name.into() })
}

fn finish(name: &str, value: impl Into<Value>) -> Value {
    json!({ "op": "finish", "name": name, "value": value.into() })
}

fn wait(name: &str, ms: u64) -> Value {
    json!({ "op": "wait", "name": name, "ms": ms })
}

#[test]
async fn a_guest_gets_the_value_of_an_earlier_attempt() {
    let job = &mut job();
    assert_eq!(results(job, json!([begin("a"), finish("a", "1"), begin("b")])).await, ["new", "ok", "new"]);
    assert_eq!(results(job, json!([begin("a"), begin("b"), begin("c")])).await, ["1", "interrupted 1", "new"]);
}

#[test]
async fn a_replay_that_leaves_its_history_fails_before_it_records_anything() {
    let job = &mut job();
    results(job, json!([begin("charge"), finish("charge", "1"), wait("nap", 0)])).await;
    assert_diverges(job, json!([begin("pay")]), "came to step `pay` without reaching `charge`, `nap`").await;
    assert_diverges(job, json!([begin("charge"), wait("rest", 0)]), "the wait `rest` without reaching `nap`").await;
    assert_diverges(job, json!([]), "returned without reaching `charge`, `nap`").await;
    assert_diverges(job, json!([begin("nap")]), "`nap` is a step, but was a wait").await;

    let restored = json!([{ "op": "history" }, begin("charge"), { "op": "reach", "names": ["nap"] }]);
    assert_eq!(results(job, restored).await, ["charge nap", "1", "ok"]);
}

#[test]
async fn a_step_does_not_finish_without_the_steps_that_began_inside_it() {
    let job = &mut job();
    results(job, json!([begin("outer"), { "op": "begin", "name": "inner", "parent": "outer" }])).await;
    let skipping = json!([begin("outer"), finish("outer", "1")]);
    assert_diverges(job, skipping, "finished step `outer` without reaching `inner`").await;
}

#[test]
async fn a_patch_applies_only_to_jobs_that_have_not_gone_past_it() {
    let patched = |id| json!({ "op": "patched", "id": id });
    let job = &mut job();
    results(job, json!([begin("a"), finish("a", "1")])).await;
    for _ in 0..2 {
        let operations = json!([patched("early"), begin("a"), patched("early"), patched("late"), begin("b")]);
        assert_eq!(results(job, operations).await[..4], ["false", "1", "false", "true"]);
    }
    let older_code = attempt(job, json!([begin("a"), begin("b")])).await;
    assert_matches!(older_code, GuestOutcome::Diverged(error) if error.contains("`retirePatch`"));
}

#[test]
async fn the_first_attempt_gets_a_failure_as_it_was_stored() {
    let error = json!({ "name": "Declined", "message": "bad hunter2hunter2", "code": "{}", "status": 402 });
    let job = &mut job();
    job.grants.secrets = [("KEY".to_owned(), Secret::new("hunter2hunter2"))].into_iter().collect();
    let first = results(job, json!([begin("a"), { "op": "reject", "name": "a", "error": error }])).await.remove(1);
    let failure: Value = serde_json::from_str(first.strip_prefix("failed: ").unwrap()).unwrap();
    assert_eq!(
        (&failure["name"], &failure["code"], &failure["status"]),
        (&json!("Declined"), &json!(null), &json!(402))
    );
    assert!(!first.contains("hunter2"), "{first}");
    assert_eq!(results(job, json!([begin("a")])).await, [first]);
}

#[test]
async fn a_misused_step_is_fatal() {
    let once = json!({ "op": "begin", "name": "once", "once": true });
    let inside = |parent| json!({ "op": "begin", "name": "inner", "parent": parent });
    for (operations, reason) in [
        (json!([begin("a"), finish("a", ""), begin("a")]), "step `a` was refused: this attempt has already used"),
        (json!([wait("a", 0), wait("a", 1)]), "wait `a` was refused: this attempt has already used"),
        (json!([finish("a", "")]), "it isn't running"),
        (json!([inside("none")]), "the step around it isn't running"),
        (json!([once, inside("once")]), "can't contain steps"),
        (json!([begin("")]), "its name is empty"),
        (json!([begin(json!({ "len": 128 })), begin(json!({ "len": 129 }))]), "its name has 129 bytes, more than 128"),
        (json!([{ "op": "many", "count": 1_001 }]), "step `1001` was refused: a job can have at most 1000 steps"),
        (json!([{ "op": "abort", "message": "on purpose" }]), "on purpose"),
    ] {
        assert_fatal(&mut job(), operations, reason).await;
    }
}

#[test]
async fn a_guest_can_declare_that_it_does_not_fit_its_history() {
    let outcome = attempt(&mut job(), json!([{ "op": "diverge", "message": "another type" }])).await;
    assert_eq!(outcome, GuestOutcome::Diverged("another type".to_owned()));
}

#[test]
async fn a_value_has_at_most_512_kib() {
    let sized = |name, len: usize| finish(name, json!({ "len": len }));
    let operations = json!([begin("a"), sized("a", 512 << 10), begin("b"), sized("b", (512 << 10) + 1)]);
    assert_fatal(&mut job(), operations, "step `b` was refused: its value has more than 524288 bytes").await;
}

#[test]
async fn all_values_of_a_job_have_at_most_16_mib() {
    let steps = Arc::new(MemorySteps::default());
    let names: Vec<String> = (0..64).map(|number| format!("large {number}")).collect();
    for name in &names {
        steps.finish(name, vec![0; 256 << 10], None).await.unwrap();
    }
    let job = &mut job();
    job.steps = steps;
    let operations =
        json!([{ "op": "reach", "names": names }, begin("a"), finish("a", ""), begin("b"), finish("b", "1")]);
    assert_fatal(job, operations, "step `b` was refused: the values of the job's steps would have more").await;
}

#[test]
async fn no_step_stores_a_secret() {
    let job = &mut job();
    job.grants.secrets = [("KEY".to_owned(), Secret::new("hunter2hunter2"))].into_iter().collect();
    assert_fatal(job, json!([begin("has hunter2hunter2")]), "its name contains the secret KEY").await;
    assert_fatal(job, json!([begin("a"), finish("a", "hunter2hunter2")]), "its value contains the secret KEY").await;
}

#[test]
async fn a_sleep_ends_the_attempt_and_keeps_its_first_wake_up_time() {
    const DAY_MS: u64 = 86_400_000;
    let job = &mut job();
    for ms in [DAY_MS, 0, u64::MAX] {
        let outcome = attempt(job, json!([wait("grace", ms), begin("after")])).await;
        let GuestOutcome::Snoozed(left) = outcome else { panic!("{outcome:?}") };
        assert!((DAY_MS / 2..=DAY_MS).contains(&(left.as_millis() as u64)), "{left:?}");
    }
    let operations = json!([{ "op": "reach", "names": ["grace"] }, begin("after")]);
    assert_eq!(results(job, operations).await, ["ok", "new"], "nothing after the sleep has run");
}

#[test]
async fn a_sleep_that_an_older_sdk_began_ends_at_its_stored_time() {
    let job = &mut job();
    results(job, json!([begin("grace"), finish("grace", "1700000000000")])).await;
    assert_eq!(results(job, json!([wait("grace", u64::MAX), wait("none", 0)])).await, ["awake", "awake"]);
}

#[test]
async fn a_handler_that_has_returned_times_out_with_the_work_that_it_has_left() {
    let job = &mut job().timeout(Duration::from_secs(1));
    let operations = json!([{ "op": "returned", "result": "7" }, { "op": "sleep", "ms": 3_600_000 }]);
    assert_matches!(attempt(job, operations).await, GuestOutcome::TimedOut(error) if error.contains("has ended, but"));
}
