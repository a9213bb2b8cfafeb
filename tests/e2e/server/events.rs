//! Streams: what changes in the queue, and the log of a job while it runs.

use std::io::{BufRead as _, BufReader, Read as _};
use std::net::Shutdown;
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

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

#[test]
fn a_client_that_reconnects_to_a_log_gets_each_line_once() {
    let served = Served::external("");
    let id = served.add(&json!({}));
    let log = |lease: &Value, messages: &[&str]| {
        let lines: Vec<Value> = messages.iter().map(|message| json!({ "level": "info", "message": message })).collect();
        served.done("log", lease, &json!({ "lines": lines }));
    };
    let lease = served.lease();
    log(&lease, &["a", "b"]);
    served.done("snooze", &lease, &json!({ "for_ms": 0 }));
    let lease = served.lease();
    log(&lease, &["c"]);

    // A browser keeps the URL, and sends the id of the last event that it has received.
    let path = format!("/v1/jobs/{id}/logs?after=1");
    let mut last = String::new();
    for expected in ["b", "c", "d", "e"] {
        if expected == "d" {
            log(&lease, &["d", "e"]);
        }
        let (line, id) = served.follow(&path, &[("Last-Event-ID", &last)]).next("line", |_| true);
        assert_eq!(line["message"], expected);
        last = id.unwrap();
    }

    served.done("complete", &lease, &json!({}));
    let rest = served.follow(&path, &[("Last-Event-ID", &last)]).rest();
    assert!(!rest.contains("event: line") && rest.contains("event: end"), "{rest}");
    let reconnect = |id| served.send("GET", &path, &[("Accept", "text/event-stream"), ("Last-Event-ID", id)], "");
    assert_eq!(reconnect(rest.lines().find_map(|line| line.strip_prefix("id: ")).unwrap()).status, 204);
    reconnect("nonsense").problem(400, "bad_request");
}

#[test]
fn the_only_client_of_the_feed_gets_the_events_that_happened_while_it_was_away() {
    let served = Served::external("");
    let mut stream = served.begin("", "GET /v1/events", "", 0);
    let mut lines = BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok);
    let last = lines.find_map(|line| Some(line.strip_prefix("id: ")?.to_owned())).unwrap();
    // The daemon closes its side once it has noticed the disconnection.
    stream.shutdown(Shutdown::Write).unwrap();
    _ = stream.read_to_end(&mut Vec::new());

    let id = served.add(&json!({}));
    served.post(&format!("/v1/jobs/{id}/cancel"), "");
    // The daemon polls four times a second, so it has the time to find that nobody is reading.
    thread::sleep(Duration::from_secs(1));
    served.follow("/v1/events", &[("Last-Event-ID", &last)]).next("job", |job| job["id"] == id.as_str());
}
