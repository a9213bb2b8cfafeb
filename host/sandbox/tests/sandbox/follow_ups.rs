//! What the sandbox passes on of the follow-up jobs that a guest enqueues.

use std::collections::BTreeSet;

use jobq_sandbox::{FollowUp, GuestOutcome};
use serde_json::{Value, json};

use super::support::Run;

fn following(granted: &[&str], payload: &Value) -> Run {
    let mut run = Run::guest("follow", &payload.to_string());
    run.grants.enqueue = granted.iter().map(|&name| name.to_owned()).collect::<BTreeSet<_>>();
    run
}

async fn results(run: &Run) -> Vec<Value> {
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("a list")
}

#[test]
async fn a_follow_up_of_a_granted_type_is_passed_on_unchanged() {
    let run = following(
        &["report"],
        &json!({"jobs": [{
            "type": "report", "payload": "{\"n\": 1}", "priority": -7, "delay_ms": 1500, "max_attempts": 9, "unique_key": "k",
            "options": "{\"timeout\": \"1m\"}",
        }]}),
    );
    assert_eq!(results(&run).await, [json!({"id": "follow-up 1"})]);
    let taken = run.follow_ups.0.lock().expect("not poisoned").clone();
    assert_eq!(
        taken,
        [FollowUp {
            job_type: "report".into(),
            payload: "{\"n\": 1}".into(),
            priority: Some(-7),
            delay_ms: Some(1500),
            max_attempts: Some(9),
            unique_key: Some("k".into()),
            options: r#"{"timeout": "1m"}"#.into(),
        }]
    );
}

#[test]
async fn the_follow_ups_of_an_attempt_have_a_total_size_limit() {
    let payload = format!("\"{}\"", "x".repeat(1_000_000));
    let enqueuing =
        |count: u32| following(&["report"], &json!({"jobs": [{"type": "report", "payload": payload}], "count": count}));
    assert!(results(&enqueuing(16)).await.iter().all(|follow_up| follow_up.get("id").is_some()));
    let error = "the follow-up jobs of one attempt are limited to 16.0 MiB in total";
    assert_eq!(enqueuing(17).alone().await.outcome, GuestOutcome::Fatal(error.into()));
}
