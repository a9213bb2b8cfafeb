//! The stock webhook plugin against a real receiver.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};

use serde_json::json;

use crate::project::TestProject;

/// Reads one request: its head in lower case, and its body.
fn receive(stream: &TcpStream) -> (String, String) {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    let mut length = 0;
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        let line = line.to_ascii_lowercase();
        if line.trim().is_empty() {
            break;
        }
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().unwrap();
        }
        head.push_str(&line);
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    (head, String::from_utf8(body).unwrap())
}

fn header<'a>(head: &'a str, name: &str) -> &'a str {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_else(|| panic!("{head}"))
}

#[test]
fn a_webhook_is_retried_as_the_receiver_asks_with_the_same_key_and_a_signature() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let project = TestProject::new(&format!(
        "[jobs.webhook]\nhttp = [\"{origin}\"]\nsecrets = {{ WEBHOOK_SECRET = {{ env = \"THE_SECRET\" }} }}\n\
         backoff = {{ base = \"1h\", max = \"1h\", jitter = 0.0 }}\n"
    ));
    let shipped = jobq_harness::plugins();
    project.plugin_bytes("webhook", &std::fs::read(shipped.join("webhook.wasm")).unwrap());
    let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    let daemon = project.daemon_with(&[("THE_SECRET", secret)]);
    let payload = json!({"url": format!("{origin}/orders"), "body": {"order": 17}}).to_string();
    let id = project.enqueue("webhook", &payload, &[]);

    // The backoff is an hour, so a prompt second attempt shows that the plugin obeyed `retry-after`.
    let responses = ["429 Too Many Requests\r\nretry-after: 1", "200 OK"];
    let received = responses.map(|response| {
        let (mut stream, _) = listener.accept().unwrap();
        let received = receive(&stream);
        stream.write_all(format!("HTTP/1.1 {response}\r\ncontent-length: 2\r\n\r\nok").as_bytes()).unwrap();
        received
    });
    let job = project.await_status(&id, "completed");
    assert_eq!(job["attempts"], 2, "{job}");
    for (head, body) in &received {
        assert!(head.starts_with("post /orders http/1.1"), "{head}");
        assert_eq!(header(head, "idempotency-key"), id);
        assert!(header(head, "webhook-signature").starts_with("v1,"), "{head}");
        assert_eq!(body, r#"{"order":17}"#);
    }
    daemon.stop();
}

#[test]
fn a_receiver_cannot_delay_a_retry_beyond_the_limit() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let project = TestProject::new(&format!("[jobs.webhook]\nhttp = [\"{origin}\"]\nmax_retry_after = \"1s\"\n"));
    project.plugin_bytes("webhook", &std::fs::read(jobq_harness::plugins().join("webhook.wasm")).unwrap());
    let daemon = project.daemon();
    let id = project.enqueue("webhook", &json!({"url": origin, "body": 1}).to_string(), &["--max-attempts", "2"]);

    let (mut stream, _) = listener.accept().unwrap();
    receive(&stream);
    stream.write_all(b"HTTP/1.1 503 Busy\r\nretry-after: 9999999999\r\ncontent-length: 0\r\n\r\n").unwrap();
    // The second attempt fails too, which ends the job.
    drop((stream, listener));
    assert_eq!(project.await_status(&id, "dead")["attempts"], 2);
    daemon.stop();
}

#[gate_test]
fn the_status_decides_whatever_becomes_of_the_body() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let project = TestProject::new(&format!("[jobs.webhook]\nhttp = [\"{origin}\"]\nmax_response = 2000\n"));
    project.plugin_bytes("webhook", &std::fs::read(jobq_harness::plugins().join("webhook.wasm")).unwrap());
    let daemon = project.daemon();
    let answer = |timeout_ms: u32, response: &str| {
        let payload = json!({"url": origin, "body": 1, "timeout_ms": timeout_ms}).to_string();
        let id = project.enqueue("webhook", &payload, &["--max-attempts", "1"]);
        let (mut stream, _) = listener.accept().unwrap();
        receive(&stream);
        stream.write_all(response.replacen("\r\n", "\r\nconnection: close\r\n", 1).as_bytes()).unwrap();
        (id, stream)
    };

    for rest in [
        "content-length: 3\r\n\r\nok",
        "content-encoding: gzip\r\ncontent-length: 2\r\n\r\nok",
        "transfer-encoding: chunked\r\n\r\nnot a chunk\r\n",
        "content-length: 2001\r\n\r\n",
        &format!("\r\n{}", "x".repeat(2001)),
    ] {
        let (id, _) = answer(60_000, &format!("HTTP/1.1 200 OK\r\n{rest}"));
        project.await_status(&id, "completed");
        let (id, _) = answer(60_000, &format!("HTTP/1.1 410 Gone\r\n{rest}"));
        assert!(project.await_death(&id).contains("answered 410"), "{rest}");
    }

    let (id, _stalled) = answer(5_000, "HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nok");
    assert_eq!(project.await_status(&id, "completed")["result"], r#"{"status":200,"signed":false,"answer":"ok"}"#);
    daemon.stop();
}
