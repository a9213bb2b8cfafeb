//! Long responses arrive complete, and hold little memory while nobody reads them.

use std::io::Read as _;
use std::net::TcpStream;
use std::time::Duration;

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::{Served, status};

/// How many responses a test leaves unread.
const UNREAD: usize = 24;

/// How much the daemon's peak memory may grow for them, in MiB. Whole responses would take about 200 MiB.
const MAX_GROWTH: u64 = 64;

/// Sends a request and reads only the status of its response.
fn leave_unread(served: &Served, request: &str) -> (u16, TcpStream) {
    let mut stream = served.begin("", request, "", 0);
    (status(&mut stream), stream)
}

/// Returns 200 kB of text that starts with `number`.
fn large_text(number: usize) -> String {
    format!("{number:04}{}", "x".repeat(200_000))
}

fn field_of_each(list: &Value, name: &str) -> Vec<Value> {
    list.as_array().unwrap().iter().map(|item| item[name].clone()).collect()
}

#[slow_test]
fn unread_streams_of_a_long_log_take_little_memory() {
    let served = Served::external("");
    let id = served.add(&json!({}));
    let messages: Vec<String> = (0..60_000).map(|number| number.to_string()).collect();
    for of_attempt in messages.chunks(15_000) {
        let lease = served.lease();
        let lines: Vec<Value> =
            of_attempt.iter().map(|message| json!({ "level": "info", "message": message })).collect();
        served.done("log", &lease, &json!({ "lines": lines }));
        served.done("snooze", &lease, &json!({ "for_ms": 0 }));
    }
    served.done("complete", &served.lease(), &json!({}));

    let path = format!("/v1/jobs/{id}/logs");
    let before = served.peak_memory();
    let mut streams: Vec<_> = (0..UNREAD).map(|_| served.follow(&path, &[])).collect();
    for stream in &mut streams {
        stream.next("line", |_| true);
    }
    let grown = served.peak_memory().saturating_sub(before);
    assert!(grown < MAX_GROWTH, "{grown} MiB");
    drop(streams);

    let text = served.follow(&path, &[]).rest();
    assert_eq!(text.matches("event: line\n").count(), messages.len());
    assert!(text.ends_with("event: end\ndata: {\"status\":\"completed\"}\n\n"));

    let page = served.get(&format!("{path}?after=14500"));
    let rest = served.get(&format!("{path}?after={}", page["next"].as_str().unwrap()));
    assert_eq!(rest["lines"][0]["message"], messages[24_500]);
    assert!(field_of_each(&page["lines"], "message") == messages[14_500..24_500]);

    let printed: Value = serde_json::from_str(&served.project.jobq(&["logs", &id, "-o", "json"]).stdout).unwrap();
    assert!(field_of_each(&printed, "message") == messages);
    assert_eq!(served.project.jobq(&["logs", &id, "--follow"]).stdout.lines().count(), messages.len());
}

#[slow_test]
fn unread_attempts_with_long_errors_take_little_memory() {
    let served = Served::external("");
    let id = served.add(&json!({ "max_attempts": 40 }));
    let errors: Vec<String> = (0..40).map(large_text).collect();
    for error in &errors {
        served.done("fail", &served.lease(), &json!({ "error": error, "retry_in_ms": 0 }));
    }

    let before = served.peak_memory();
    let unread: Vec<_> = (0..UNREAD).map(|_| leave_unread(&served, &format!("GET /v1/jobs/{id}"))).collect();
    let grown = served.peak_memory().saturating_sub(before);
    assert!(unread.iter().all(|(status, _)| *status == 200));
    assert!(grown < MAX_GROWTH, "{grown} MiB");
    drop(unread);

    let job = served.job(&id);
    assert!(field_of_each(&job["attempts_log"], "error") == errors);
    assert!(job == served.project.show(&id));
}

#[test]
fn the_values_of_many_large_steps_arrive_in_order() {
    let served = Served::external("");
    let id = served.add(&json!({}));
    let lease = served.lease();
    let names = ["c", "a", "d", "b"];
    for (number, name) in names.iter().enumerate() {
        assert_eq!(served.report("step/begin", &lease, &json!({ "name": name })).status, 200);
        served.done("step/finish", &lease, &json!({ "name": name, "value": large_text(number) }));
    }
    let steps = &served.get(&format!("/v1/jobs/{id}/steps"))["steps"];
    assert_eq!(field_of_each(steps, "name"), names);
    assert!(steps[3]["value"].as_str().unwrap().starts_with("\"0003x"));
}

#[test]
fn a_claim_of_large_jobs_delivers_every_payload() {
    let served = Served::external("");
    let payloads: Vec<Value> = (0..12).map(|number| json!(large_text(number))).collect();
    for payload in &payloads {
        served.add(&json!({ "payload": payload }));
    }
    let jobs = served.claim("0s", 100);
    assert!(jobs.iter().map(|job| job["payload"].as_str().unwrap()).eq(payloads.iter().map(Value::to_string)));
    served.done("complete", &jobs[11]["lease"], &json!({}));
}

#[slow_test]
fn unread_large_jobs_share_a_limit_that_spares_small_responses() {
    let served = Served::external("");
    let small = served.add(&json!({}));
    // Doubling 65 bytes 20 times gives 65 MiB, which is more than half of the limit.
    let start = "x".repeat(65);
    served.project.execute(&format!(
        "INSERT INTO jobs (id, type, error) WITH RECURSIVE doubled (times, error) AS \
         (SELECT 0, '{start}' UNION ALL SELECT times + 1, error || error FROM doubled WHERE times < 20) \
         SELECT 'large', 'invoice', error FROM doubled WHERE times = 20"
    ));

    let (first_status, mut unread) = leave_unread(&served, "GET /v1/jobs/large");
    assert_eq!(first_status, 200);

    // On a slow machine, the second response can take longer than the daemon keeps an idle connection open.
    let mut second = served.begin("", "GET /v1/jobs/large", "", 0);
    second.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
    let mut chunk = vec![0; 256 << 10];
    while second.peek(&mut [0]).is_err() {
        unread.read_exact(&mut chunk).unwrap();
    }
    assert_eq!(status(&mut second), 503);
    assert_eq!(served.job(&small)["id"], small.as_str());
    drop(unread);
    eventually("room for the response", || (leave_unread(&served, "GET /v1/jobs/large").0 == 200).then_some(()));
}
