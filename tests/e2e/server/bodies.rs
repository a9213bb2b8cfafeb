//! Large requests stay within the daemon's memory and within `max_pending`.

use std::thread;

use serde_json::json;

use super::client::{Served, finish};

const SETTINGS: &str = "[jobs.a]\nhandler = 'external'\n";
const LINES: (&str, &str) = ("Content-Type", "application/x-ndjson");
const JOB: &str = "{\"type\":\"a\"}\n";

#[gate_test]
fn concurrent_bodies_of_tiny_values_take_bounded_memory() {
    let served = Served::with(SETTINGS, &[]);
    let before = served.peak_memory();
    let body = "1\n".repeat(24 << 20);
    let post = || served.send("POST", "/v1/jobs/bulk", &[LINES], &body).problem(400, "bad_request");
    thread::scope(|threads| (0..8).for_each(|_| _ = threads.spawn(post)));
    let grown = served.peak_memory().saturating_sub(before);
    assert!(grown < 200, "{grown} MiB");
}

#[gate_test]
fn jobs_dependencies_and_errors_of_a_request_are_limited() {
    let served = Served::with(SETTINGS, &[]);
    let post = |body: &str| served.send("POST", "/v1/jobs/bulk", &[LINES], body);
    post(&JOB.repeat(100_001)).problem(413, "too_large");
    let child = |parents: usize| format!("{{\"type\":\"a\",\"after\":[{}\"p\"]}}\n", "\"p\",".repeat(parents - 1));
    post(&child(1_000).repeat(501)).problem(413, "too_large");
    assert!(post(&child(400_000)).body.contains("max_payload"));
    let completion = json!({ "lease": "1.1.a~1", "enqueue": vec![json!({ "type": "a" }); 10_002] });
    served.post("/v1/work/complete", &completion.to_string()).problem(413, "too_large");
    let unknown = format!("{{\"{}\":1}}\n", "x".repeat(100_000));
    for response in [post(&unknown.repeat(30)), served.post("/v1/jobs", &unknown)] {
        assert!(response.status == 400 && response.body.len() < 30_000, "{}", response.body.len());
    }
    assert_eq!(served.get("/v1/jobs/count")["count"], 0);
}

#[test]
fn max_pending_holds_for_large_and_concurrent_bulks() {
    let served = Served::with(&format!("{SETTINGS}[server]\nmax_pending = 50\n"), &[]);
    let post =
        |key: &str, jobs| served.send("POST", "/v1/jobs/bulk", &[LINES, ("Idempotency-Key", key)], &JOB.repeat(jobs));
    post("large", 51).problem(429, "too_many_requests");
    assert_eq!(post("first", 30).status, 200);
    thread::scope(|threads| (0..16).for_each(|key| _ = threads.spawn(move || post(&key.to_string(), 20))));
    assert_eq!(served.get("/v1/jobs/count")["count"], 50);
    assert_eq!(post("first", 30).status, 200, "a replay needs no room");
}

#[test]
fn duplicates_take_no_room_under_max_pending() {
    let served = Served::with(&format!("{SETTINGS}[server]\nmax_pending = 3\n"), &[]);
    let job = r#"{"type": "a", "key": "k"}"#;
    assert_eq!(served.post("/v1/jobs", job).status, 201);
    for _ in 0..50 {
        assert_eq!(served.post("/v1/jobs", job).status, 200);
    }
}

#[test]
fn a_low_max_payload_does_not_limit_steps_errors_or_the_number_of_follow_ups() {
    let served = Served::with(&format!("{SETTINGS}[queue]\nmax_payload = '16KiB'\n[worker]\nlease = '5m'\n"), &[]);
    let claim = || {
        served.post("/v1/jobs", JOB);
        served.post("/v1/work/claim?wait=60s", r#"{"types": ["a"]}"#).json()["jobs"][0]["lease"].clone()
    };
    let first = claim();
    let second = claim();
    let text = "x".repeat(200_000);
    let follow_ups = vec![json!({ "type": "a", "payload": text[..15_000] }); 200];
    for (route, body) in [
        ("step/begin", json!({ "lease": first, "name": "s" })),
        ("step/finish", json!({ "lease": first, "name": "s", "value": text })),
        ("fail", json!({ "lease": first, "error": text })),
        ("complete", json!({ "lease": second, "enqueue": follow_ups })),
    ] {
        let response = served.post(&format!("/v1/work/{route}"), &body.to_string());
        assert!(response.status < 300, "{route}: {response:?}");
    }
}

#[test]
fn a_waiting_claim_cannot_hold_a_large_body() {
    Served::with(SETTINGS, &[]).assert_too_large("/v1/work/claim", 100_000);
}

#[test]
fn a_client_that_sends_its_whole_body_before_reading_gets_the_early_response() {
    let served = Served::with("", &[]);
    let body = " ".repeat(12 << 20);
    served.post("/v1/jobs", &body).problem(413, "too_large");
}

#[test]
fn a_declared_length_over_the_limit_is_refused_without_waiting_for_the_body() {
    let served = Served::with("", &[]);
    assert_eq!(finish(&served.begin("", "POST /v1/jobs", "", 12 << 20), "POST /v1/jobs"), 413);
}
