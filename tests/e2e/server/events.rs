//! Streams: what changes in the queue, and the log of a job while it runs.

use serde_json::json;

use super::client::Served;

#[gate_test]
fn changes_are_announced_and_a_client_that_comes_back_misses_nothing() {
    let served = Served::with("", &["echo", "answers"]);
    let mut events = served.follow("/v1/events", &[]);
    events.next("changed", |_| true);
    let done = served.project.enqueue("echo", "1", &[]);
    let (event, id) = events.next("job", |job| job["id"] == done.as_str());
    assert_eq!((&event["status"], &event["outcome"]), (&json!("completed"), &json!("completed")));
    let failed = served.project.enqueue("answers", r#"{"do": "retry", "message": "not yet\nmore"}"#, &[]);
    let (event, _) = events.next("job", |job| job["id"] == failed.as_str());
    assert_eq!((&event["status"], &event["error"]), (&json!("failed"), &json!("not yet")), "{event}");
    let mut again = served.follow("/v1/events", &[("Last-Event-ID", &id.unwrap())]);
    again.next("job", |job| job["id"] == failed.as_str());

    served.project.plugin("late", "echo");
    events.next("plugin", |plugin| plugin["type"] == "late" && plugin["state"] == "serving");
    served.project.enqueue("echo", "1", &["--in", "1h"]);
    events.next("changed", |changed| changed["status"]["pending"] == 1);
}

#[test]
fn a_log_is_sent_while_the_job_runs() {
    let served = Served::with("", &["polite"]);
    let id = served.project.enqueue("polite", r#"{"ms": 20}"#, &[]);
    served.project.await_status(&id, "running");
    let mut log = served.follow(&format!("/v1/jobs/{id}/logs"), &[]);
    served.send("POST", &format!("/v1/jobs/{id}/cancel"), &[], "");
    assert_eq!(log.next("end", |_| true).0, json!({ "status": "cancelled" }));
    log.await_end();
}
