//! The interface `steps` from inside a guest: what it gets back, and the limits.

use std::sync::Arc;

use jobq_sandbox::{GuestOutcome, MemorySteps, Secret, Steps};
use serde_json::{Value, json};

use super::support::Run;

/// Runs the step operations in a guest, and returns the result of each.
async fn results(operations: &Value) -> Vec<String> {
    results_of(&Run::guest("steps", &operations.to_string())).await
}

async fn results_of(run: &Run) -> Vec<String> {
    match run.alone().await.outcome {
        GuestOutcome::Completed(results) => serde_json::from_str(&results).unwrap(),
        other => panic!("{other:?}"),
    }
}

fn begin(name: impl Into<Value>) -> Value {
    json!({ "op": "begin", "name": name.into() })
}

fn finish(name: &str, value: impl Into<Value>) -> Value {
    json!({ "op": "finish", "name": name, "value": value.into() })
}

#[test]
async fn a_guest_gets_the_value_of_an_earlier_attempt() {
    let operations = json!([begin("a"), finish("a", "1"), begin("b")]);
    let mut run = Run::guest("steps", &operations.to_string());
    assert_eq!(results_of(&run).await, ["new", "ok", "new"]);
    run.call.payload = json!([begin("a"), begin("b"), begin("c")]).to_string();
    assert_eq!(results_of(&run).await, ["1", "interrupted 1", "new"]);
}

#[test]
async fn a_forgotten_step_begins_again() {
    let forget = json!({ "op": "forget", "name": "a" });
    let operations = json!([begin("a"), finish("a", "1"), forget, begin("a"), finish("a", "2"), forget]);
    assert_eq!(results(&operations).await, ["new", "ok", "ok", "new", "ok", "ok"]);
}

#[test]
async fn a_name_twice_in_one_attempt_is_a_duplicate() {
    assert_eq!(
        results(&json!([begin("a"), begin("a"), finish("a", ""), begin("a")])).await,
        ["new", "duplicate", "ok", "duplicate"]
    );
}

#[test]
async fn a_step_that_was_not_begun_cannot_be_finished() {
    let [error] = &results(&json!([finish("a", "")])).await[..] else { panic!() };
    assert_eq!(error, "invalid: this attempt has not begun a step `a`");
}

#[test]
async fn a_name_has_1_to_128_bytes() {
    let output = results(&json!([begin(json!({ "len": 128 })), begin(json!({ "len": 129 })), begin("")])).await;
    assert_eq!(
        output,
        ["new", "invalid: the name of the step has 129 bytes, more than 128", "invalid: the name of the step is empty"]
    );
}

#[test]
async fn a_value_has_at_most_512_kib() {
    let operations =
        json!([begin("a"), finish("a", json!({ "len": (512 << 10) + 1 })), finish("a", json!({ "len": 512 << 10 })),]);
    assert_eq!(results(&operations).await, ["new", "too large: 524288", "ok"]);
}

#[test]
async fn a_job_has_at_most_1_000_steps() {
    assert_eq!(results(&json!([{ "op": "many", "count": 1_001 }])).await, ["1001: too many: 1000"]);
}

#[test]
async fn all_values_of_a_job_have_at_most_16_mib() {
    let steps = Arc::new(MemorySteps::default());
    for number in 0..64 {
        let name = format!("large {number}");
        steps.begin(&name).await.unwrap();
        steps.finish(&name, vec![0; 256 << 10], jobq_sandbox::StepOrder::Unordered).await.unwrap();
    }
    let mut run = Run::guest("steps", &json!([begin("a"), finish("a", "1"), finish("a", "")]).to_string());
    run.steps = steps;
    assert_eq!(results_of(&run).await, ["new", "too large: 16777216", "ok"]);
}

#[test]
async fn no_step_stores_a_secret() {
    let operations = json!([begin("has hunter2hunter2"), begin("a"), finish("a", "hunter2hunter2")]);
    let mut run = Run::guest("steps", &operations.to_string());
    run.grants.secrets = [("KEY".to_owned(), Secret::new("hunter2hunter2"))].into_iter().collect();
    let output = results_of(&run).await;
    assert!(output[0].contains("the name of the step contains the secret KEY"), "{output:?}");
    assert!(output[2].contains("the value of the step contains the secret KEY"), "{output:?}");
}

fn wait(name: &str, ms: u64) -> Value {
    json!({ "op": "wait", "name": name, "ms": ms })
}

#[test]
async fn a_sleep_ends_the_attempt_and_keeps_its_first_wake_up_time() {
    const DAY_MS: u64 = 86_400_000;
    let mut run = Run::guest("steps", "");
    for ms in [DAY_MS, 0, u64::MAX] {
        run.call.payload = json!([wait("grace", ms), begin("after")]).to_string();
        let outcome = run.alone().await.outcome;
        let GuestOutcome::Snoozed(left) = outcome else { panic!("{outcome:?}") };
        assert!((DAY_MS / 2..=DAY_MS).contains(&(left.as_millis() as u64)), "{left:?}");
    }
    run.call.payload = json!([begin("after")]).to_string();
    assert_eq!(results_of(&run).await, ["new"], "nothing after the sleep has run");
}

#[test]
async fn a_sleep_that_an_older_sdk_began_ends_at_its_stored_time() {
    let mut run = Run::guest("steps", &json!([begin("grace"), finish("grace", "1700000000000")]).to_string());
    results_of(&run).await;
    run.call.payload = json!([wait("grace", u64::MAX), wait("none", 0)]).to_string();
    assert_eq!(results_of(&run).await, ["awake", "awake"]);
}

#[test]
async fn a_sleep_that_cannot_be_stored_is_fatal() {
    let mut run = Run::guest("steps", &json!([begin("charge"), finish("charge", "\"ch_1\"")]).to_string());
    results_of(&run).await;
    for (operations, reason) in [
        (json!([wait("charge", 1)]), "a step that isn't a sleep"),
        (json!([wait("twice", 0), wait("twice", 1)]), "duplicate step"),
        (json!([wait("", 1)]), "is empty"),
    ] {
        run.call.payload = operations.to_string();
        let outcome = run.alone().await.outcome;
        assert!(matches!(&outcome, GuestOutcome::Fatal(message) if message.contains(reason)), "{outcome:?}");
    }
}
