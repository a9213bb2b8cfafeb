//! Clients that are slow, many or silent take nothing from the queue, nor from other clients.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::client::Served;

#[test]
fn clients_that_never_finish_a_request_keep_nobody_out() {
    let served = Served::with("", &["echo"]);
    let silent: Vec<TcpStream> = (0..700)
        .map(|_| {
            let mut stream = served.connect();
            _ = stream.write_all(b"GET /v1/status HTTP/1.1\r\nX-Slow: ");
            stream
        })
        .collect();
    assert_eq!(served.post("/v1/jobs", r#"{"type": "echo"}"#).status, 201);
    let id = served.project.enqueue("echo", "1", &[]);
    served.project.await_status(&id, "completed");
    drop(silent);
}

#[test]
fn streams_that_nobody_reads_are_limited() {
    let served = Served::with("", &["echo"]);
    let head = format!("GET /v1/events HTTP/1.1\r\nHost: {}\r\n\r\n", served.address);
    let mut refused = 0;
    let unread: Vec<TcpStream> = (0..200)
        .map(|_| {
            let mut stream = served.connect();
            stream.write_all(head.as_bytes()).unwrap();
            let mut status = [0; 12];
            stream.read_exact(&mut status).unwrap();
            refused += usize::from(status.ends_with(b"503"));
            stream
        })
        .collect();
    assert_eq!(refused, 72, "128 streams are open");
    for _ in 0..20 {
        assert_eq!(served.post("/v1/jobs", r#"{"type": "echo"}"#).status, 201);
    }
    let id = served.project.enqueue("echo", "1", &[]);
    served.project.await_status(&id, "completed");
    drop(unread);
}

#[test]
fn heads_that_are_too_long_are_refused() {
    let served = Served::with("", &[]);
    for headers in [format!("X-Long: {}\r\n", "x".repeat(100_000)), "X-Many: 1\r\n".repeat(200)] {
        let response = served.post_oversized("/v1/jobs", &headers, 0);
        assert!(response.starts_with("HTTP/1.1 431"), "{response}");
    }
    assert_eq!(served.send("GET", "/v1/status", &[], "").status, 200);
}
