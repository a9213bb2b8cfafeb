//! Attempts are exported as spans.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc;

use crate::project::TestProject;

/// A collector. Returns its URL, and the path and body of each request.
fn collector() -> (String, mpsc::Receiver<(String, Vec<u8>)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, received) = mpsc::channel();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let mut reader = BufReader::new(&stream);
            let mut lines = Vec::new();
            loop {
                let mut line = String::new();
                if reader.read_line(&mut line).unwrap_or(0) <= 2 {
                    break;
                }
                lines.push(line.to_ascii_lowercase());
            }
            let length = lines.iter().find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
            let mut body = vec![0; length.unwrap_or(0)];
            reader.read_exact(&mut body).unwrap();
            _ = (&stream).write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            _ = sender.send((lines.first().cloned().unwrap_or_default(), body));
        }
    });
    (url, received)
}

fn has(body: &[u8], part: &[u8]) -> bool {
    body.windows(part.len()).any(|window| window == part)
}

#[test]
fn an_attempt_is_a_span_between_who_enqueued_it_and_what_it_enqueues() {
    let project = TestProject::new("[jobs.follow]\nenqueue = [\"echo\"]\n");
    project.plugin("follow", "follow").plugin("echo", "echo");
    let (url, received) = collector();
    let daemon = project.daemon_with(&[("OTEL_EXPORTER_OTLP_ENDPOINT", &url)]);
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let parent = "00f067aa0ba902b7";
    let payload = r#"{"jobs": [{"type": "echo", "payload": "[7]"}]}"#;
    let output =
        project.jobq(&["enqueue", "follow", payload, "--wait=5m", "--traceparent", &format!("00-{trace}-{parent}-01")]);
    let added: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let follow_up = project.await_status(added[0]["id"].as_str().unwrap(), "completed");
    daemon.stop();
    let (path, body) = received.recv().unwrap();
    assert!(path.starts_with("post /v1/traces "), "{path}");
    // The follow-up's `traceparent` has the original trace id, but names the attempt's span as its parent.
    let continued = follow_up["traceparent"].as_str().unwrap().split('-').collect::<Vec<_>>();
    assert_eq!(continued[1], trace);
    assert_ne!(continued[2], parent);
    for id in [trace, parent, continued[2]] {
        assert!(has(&body, &hex::decode(id).unwrap()), "{id}");
    }
    for text in ["process follow", "process echo", "jobq.outcome", "completed", "service.name"] {
        assert!(has(&body, text.as_bytes()), "{text}");
    }
}
