//! Clients can't keep a daemon from stopping (I13).

use std::io::{BufReader, ErrorKind, Write};
use std::net::TcpStream;
use std::time::Duration;

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::Served;
use super::wire::Message;

const DRAINING: &str = "[worker]\nshutdown_grace = '1h'\n[jobs.remote]\nhandler = 'external'\n";

#[test]
fn clients_that_hang_do_not_delay_the_end() {
    let mut served = Served::with("[worker]\nshutdown_grace = \"0s\"\n", &["echo"]);
    let _events = served.follow("/v1/events", &[]);
    let mut half = served.connect();
    half.write_all(b"POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{").unwrap();
    let waiting = served.project.enqueue("echo", "1", &["--in", "1h"]);
    let mut long = served.connect();
    long.write_all(format!("GET /v1/jobs/{waiting}?wait=60s HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes()).unwrap();
    served.daemon.stop_within(Duration::ZERO);
}

#[gate_test]
fn a_write_that_has_begun_is_answered_before_the_daemon_stops() {
    let mut served = Served::with(DRAINING, &[]);
    let lock = served.project.sql();
    lock.execute_batch("BEGIN IMMEDIATE").unwrap();
    let body = r#"{"type": "remote"}"#;
    let head = "POST /v1/jobs?lock_timeout=60s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json";
    let mut connection = served.connect();
    write!(connection, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    served.daemon.await_line("waiting for another process");

    served.daemon.signal("TERM");
    eventually("the daemon to stop listening", || TcpStream::connect(served.address).err());
    let patience = connection.read_timeout().unwrap();
    connection.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
    assert_eq!(connection.peek(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock, "the connection stays open");
    connection.set_read_timeout(patience).unwrap();
    lock.execute_batch("ROLLBACK").unwrap();
    assert_eq!(Message::read(&mut BufReader::new(connection)).unwrap().status(), 201);
    assert!(served.daemon.await_end().success());
}

#[gate_test]
fn a_daemon_that_stops_claims_nothing_but_serves_everything_else() {
    let mut served = Served::with(DRAINING, &["sleep"]);
    let claim = r#"{"types": ["remote"]}"#;
    served.project.enqueue("remote", "{}", &[]);
    let lease = served.post("/v1/work/claim", claim).json()["jobs"][0]["lease"].clone();
    let id = served.project.enqueue("sleep", r#"{"ms": 25000}"#, &[]);
    served.project.await_status(&id, "running");
    let healthy = served.health();
    assert_eq!((healthy.code, healthy.stdout.as_str()), (0, "ready\n"), "{healthy:?}");
    served.daemon.signal("TERM");
    served.daemon.await_line("stopping");
    let unhealthy = served.health();
    assert_eq!((unhealthy.code, unhealthy.stdout.as_str()), (1, ""));
    assert!(unhealthy.stderr.ends_with("is not ready: the daemon is stopping\n"), "{unhealthy:?}");

    let added = served.post("/v1/jobs", r#"{"type": "remote"}"#);
    assert_eq!(added.status, 201);
    served.post("/v1/work/claim", claim).problem(503, "unavailable");
    assert_eq!(served.post("/v1/work/renew", &json!({ "leases": [lease] }).to_string()).json()["ended"], json!([]));
    assert!(served.post("/v1/work/complete", &json!({ "lease": lease }).to_string()).status < 300);
    assert!(served.post("/v1/signals", &json!({ "id": id, "name": "go" }).to_string()).status < 300);
    served.project.configure(&format!("{DRAINING}[jobs.another]\nhandler = 'external'\n"));
    assert_eq!(served.project.reload().code, 0);
    assert_eq!(served.send("GET", "/readyz", &[], "").status, 503);
    assert_eq!(served.send("GET", "/livez", &[], "").status, 200);
    assert_eq!(served.get(&format!("/v1/jobs/{id}"))["status"], "running");
    served.daemon.signal("TERM");
    assert!(served.daemon.await_end().success());
    let gone = served.health();
    assert!(gone.code == 1 && gone.stderr.contains("no response from a daemon at"), "{gone:?}");
}

#[gate_test]
fn a_paused_daemon_claims_nothing_whichever_daemon_is_asked() {
    let served = Served::with("", &["echo"]);
    let mut other = served.project.daemon();
    let daemons = || served.get("/v1/daemons")["daemons"].as_array().unwrap().clone();
    let name = |pid: u32| {
        eventually("the daemon to report", || {
            let daemon = daemons().into_iter().find(|daemon| daemon["pid"] == pid)?;
            Some(daemon["worker"].as_str()?.to_owned())
        })
    };
    let own = name(served.daemon.pid());
    let others = name(other.pid());
    let ask = |worker: &str, operation: &str| served.post(&format!("/v1/daemons/{worker}/{operation}"), "");

    assert!(ask(&others, "pause").json()["paused_at"].is_string());
    other.await_line("paused by an operator");
    for _ in 0..20 {
        let job = served.project.enqueue("echo", "1", &[]);
        assert_eq!(served.project.await_status(&job, "completed")["worker"], Value::from(own.as_str()));
    }
    ask(&own, "pause");
    eventually("the daemon to be not ready", || (served.send("GET", "/readyz", &[], "").status == 503).then_some(()));
    eventually("the daemon to notice", || served.daemon.log().contains("paused by an operator").then_some(()));
    let waiting = served.project.enqueue("echo", "1", &[]);
    let why = served.get(&format!("/v1/jobs/{waiting}/why"));
    assert!(why.to_string().contains("is paused and claims no jobs"), "{why}");
    ask(&others, "resume");
    assert_eq!(served.project.await_status(&waiting, "completed")["worker"], Value::from(others.as_str()));
    ask("nobody", "pause").problem(404, "not_found");
    other.stop();
}

#[gate_test]
fn a_daemon_that_stops_leaves_only_the_database() {
    let served = Served::with("", &["echo"]);
    let line = format!("{{\"type\": \"echo\", \"payload\": \"{}\", \"in\": \"1h\"}}\n", "x".repeat(3_000));
    let output = served.project.jobq_with_input(&["enqueue", "--bulk", "-"], line.repeat(1_500).as_bytes());
    assert_eq!(output.code, 0, "{output:?}");
    // Send enough requests for each of the server's reader threads to have used its connection.
    (0..8).for_each(|_| _ = served.get("/v1/jobs"));
    served.daemon.stop();
    for file in ["jobq.db-wal", "jobq.db-shm"] {
        assert!(!served.project.path(file).exists(), "{file} is left");
    }
}
