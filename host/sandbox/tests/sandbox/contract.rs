//! The guests that jobq 0.4.0 built, and that are never rebuilt. `tests/e2e/daemon/released_guests.rs` runs their
//! workflows and reuses their instances.

use std::sync::LazyLock;
use std::time::Duration;

use jobq_sandbox::{FollowUp, GuestOutcome, HttpGrant, Metering, Plugin, TcpGrant};

use super::http_tls::{acceptor, issuer};
use super::server::{Server, header, ok};
use super::support::{Run, load};

fn frozen(name: &str) -> Plugin {
    let path = jobq_harness::repository().join(format!("tests/support/contract/0.4.0/{name}.wasm"));
    let wasm = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    load(&wasm, Metering::Fuel).expect("it loads")
}

/// Returns a run of a job type of the guest that uses the Rust SDK.
fn sdk(job_type: &str, payload: &str) -> Run {
    static PLUGIN: LazyLock<Plugin> = LazyLock::new(|| frozen("sdk"));
    let mut run = Run::of(PLUGIN.clone(), payload);
    run.call.job_type = job_type.into();
    run
}

fn failed(message: &str, after: Option<Duration>) -> GuestOutcome {
    GuestOutcome::Failed { message: message.into(), after }
}

#[gate_test]
async fn every_return_value_still_has_its_meaning() {
    for (payload, expected) in [
        ("\"done\"", GuestOutcome::Completed("\"done\"".into())),
        ("\"retry\"", failed("again", None)),
        ("\"retry-after\"", failed("later", Some(Duration::from_millis(1500)))),
        ("\"fatal\"", GuestOutcome::Fatal("never".into())),
        ("\"snooze\"", GuestOutcome::Snoozed(Duration::from_millis(2500))),
    ] {
        assert_eq!(sdk("outcome", payload).alone().await.outcome, expected);
    }
}

#[gate_test]
async fn the_context_the_log_and_follow_ups_still_work() {
    let mut run = sdk("context", "null").timeout(Duration::from_secs(777)).memory(64 << 20);
    run.limits.fuel = Some(5_000_000_000);
    run.grants.enqueue.insert("next".into());
    let reported = "\"0193a5b0-7d6e-7c3f-8a51-000000000001 1/3 enqueued=1700000000123 scheduled=1700000000456 \
        started=true remaining=true cancelled=false timeout=777s memory=67108864 fuel=Some(5000000000) follow-up 1 \
        denied=true\"";
    assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(reported.into()));

    let lines: Vec<_> = run.handle.take_lines().into_iter().map(|line| (line.level, line.message)).collect();
    let expected = ["debug", "info", "warn", "error"].map(|level| (Some(level), level.to_owned()));
    assert!(lines.starts_with(&expected), "{lines:?}");
    assert_eq!(run.handle.take_progress(), Some((42, "under way".into())));
    let next = FollowUp {
        job_type: "next".into(),
        payload: "1".into(),
        priority: Some(-3),
        delay_ms: Some(1000),
        max_attempts: Some(7),
        unique_key: Some("key".into()),
        options: r#"{"group":"group"}"#.into(),
    };
    assert_eq!(*run.follow_ups.0.lock().expect("not poisoned"), [next]);
}

#[gate_test]
async fn requests_are_still_sent_only_with_a_grant() {
    let server = Server::serving(|head, body| {
        let first = header(head, "x-first").unwrap_or("no header");
        ok(&format!("{first}, {}", String::from_utf8_lossy(body))).into_bytes()
    })
    .await;
    let run = sdk("request", &format!("\"{}\"", server.http()));
    let denied = run.alone().await.outcome;
    assert!(matches!(&denied, GuestOutcome::Fatal(message) if message.contains("http = [")), "{denied:?}");
    assert_eq!(server.connections(), 0);

    let mut granted = sdk("request", &run.call.payload);
    granted.grants.http = vec![HttpGrant::parse(&server.http()).expect("a grant")];
    let reported = r#"[200,"1, the body","no header, "]"#;
    assert_eq!(granted.alone().await.outcome, GuestOutcome::Completed(reported.into()));
}

#[gate_test]
async fn a_connection_is_still_upgraded_and_its_server_verified() {
    let acceptor = acceptor(&issuer("a stranger"), "127.0.0.1", false, &[]);
    let server = Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        async move { _ = acceptor.accept(stream).await }
    })
    .await;
    let mut run = sdk("upgrade", &format!("\"{}\"", server.address));
    run.grants.tcp = vec![TcpGrant::parse(&server.address.to_string()).expect("a grant")];
    let outcome = run.alone().await.outcome;
    assert!(matches!(&outcome, GuestOutcome::Failed { message, .. } if message.contains("certificate")), "{outcome:?}");
}

#[test]
async fn the_functions_that_the_rust_sdk_does_not_call_still_work() {
    let mut run = Run::of(frozen("bindings"), "1");
    run.grants.enqueue.insert("next".into());
    let reported = "history=[] pending=true reuse=false follow-up 1";
    assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(reported.into()));
}

#[test]
async fn the_c_template_still_runs() {
    let plugin = frozen("c");
    for (payload, expected) in [
        (r#"{"n": 2}"#, GuestOutcome::Completed(r#"{"doubled":4}"#.into())),
        (r#"{"n": 2, "service": "down"}"#, failed("the service is down", None)),
        (r#"{"n": 2, "service": "busy"}"#, failed("the service is busy", Some(Duration::from_secs(30)))),
        (r#"{"n": 2, "service": "closed"}"#, GuestOutcome::Snoozed(Duration::from_secs(60))),
        (r#"{"n": -1}"#, GuestOutcome::Fatal("`n` is -1, which is not in 0 to 1000000".into())),
    ] {
        assert_eq!(Run::of(plugin.clone(), payload).alone().await.outcome, expected, "{payload}");
    }
}
