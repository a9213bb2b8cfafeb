//! Slow, numerous or silent clients can't stall the queue or other clients.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Mutex;

use jobq_harness::eventually;
use serde_json::json;

use super::client::{Served, token};

/// Tests with hundreds of sockets take turns, to stay within a limit of 1,024 descriptors.
static MANY_SOCKETS: Mutex<()> = Mutex::new(());

#[gate_test]
fn clients_that_never_finish_a_request_keep_nobody_out() {
    let _turn = MANY_SOCKETS.lock();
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

#[gate_test]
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

const INVOICE: &str = "[jobs.invoice]\nhandler = 'external'\n";

#[gate_test]
fn long_polls_and_slow_bodies_leave_room_for_probes_renewals_and_other_tokens() {
    let _turn = MANY_SOCKETS.lock();
    let served = Served::with(&[INVOICE, &token("greedy", "'work'"), &token("modest", "'work'")].concat(), &[]);
    eventually("readiness", || (served.send("GET", "/readyz", &[], "").status == 200).then_some(()));
    let claim = r#"{"types": ["invoice"]}"#;
    for (request, missing) in [("POST /v1/work/renew", 1), ("POST /v1/work/claim?wait=60s", 0)] {
        let _open: Vec<TcpStream> = (0..550).map(|_| served.begin("greedy", request, claim, missing)).collect();
        for probe in ["/livez", "/readyz"] {
            assert_eq!(served.send("GET", probe, &[], "").status, 200, "{request}");
        }
        assert_eq!(served.send_as("greedy", "POST", "/v1/work/renew", r#"{"leases": []}"#).status, 200, "{request}");
        assert_eq!(served.send_as("modest", "POST", "/v1/work/claim?wait=1ms", claim).status, 200, "{request}");
    }
}

#[test]
fn abandoned_leases_and_invented_types_do_not_flood_the_log() {
    let mut served = Served::with(INVOICE, &[]);
    let invented = (0..100).map(|number| json!({ "type": format!("t{number}"), "start_within": "1s" }));
    let jobs: Vec<_> = invented.chain(vec![json!({ "type": "invoice" }); 100]).collect();
    assert_eq!(served.post("/v1/jobs/bulk?force=true", &json!(jobs).to_string()).status, 200);
    served.post("/v1/work/claim", r#"{"types": ["invoice"], "max": 100}"#);
    served.project.sql().execute("UPDATE jobs SET lease_until = created_at WHERE status = 'running'", []).unwrap();
    served.daemon.await_any_line("more jobs were rescued");
    served.daemon.await_any_line("more jobs were cancelled");
    assert!(served.daemon.log().lines().count() < 100, "{}", served.daemon.log());
}
