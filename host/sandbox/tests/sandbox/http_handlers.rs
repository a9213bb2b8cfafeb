//! Components that export `wasi:http/incoming-handler`.

use std::assert_matches;
use std::time::Duration;

use jobq_sandbox::{GuestOutcome, Kind, Secret};
use serde_json::{Value, json};

use super::support::Run;

async fn run(payload: Value) -> GuestOutcome {
    Run::guest("http_server", &payload.to_string()).alone().await.outcome
}

#[test]
async fn the_job_is_a_post_and_the_settings_are_its_configuration() {
    let mut run = Run::guest("http_server", r#"{ "padding": "é" }"#);
    run.grants.env.insert("GREETING".into(), "hello".into());
    assert_eq!(run.plugin.kind(), Kind::Http);
    let GuestOutcome::Completed(result) = run.alone().await.outcome else { panic!("not completed") };
    let expected = json!({
        "method": "Method::Post",
        "path": "/",
        "headers": {
            "content-type": "application/json", "content-length": "19",
            "jobq-job-id": run.call.id, "jobq-job-type": "tested", "jobq-attempt": "1", "jobq-max-attempts": "3",
        },
        "body": run.call.payload,
        "greeting": "hello",
        "config": { "GREETING": "hello" },
    });
    assert_eq!(serde_json::from_str::<Value>(&result).unwrap(), expected);
    let lines: Vec<_> = run.handle.take_lines().into_iter().map(|line| (line.level, line.message)).collect();
    assert_eq!(lines, [(Some("error"), "server: handling".to_owned())]);

    // The response repeats the configuration, which has the secrets too.
    run.grants.secrets = [("KEY".to_owned(), Secret::new("a long secret"))].into_iter().collect();
    assert_eq!(run.alone().await.outcome, GuestOutcome::with_secret_in_result("KEY"));
}

#[test]
async fn the_status_decides_the_outcome() {
    let respond = |status: u16| run(json!({ "status": status, "body": "why", "headers": { "retry-after": "90" } }));
    for status in [200, 201, 299] {
        assert_eq!(respond(status).await, GuestOutcome::Completed("why".into()));
    }
    for status in [408, 429, 500, 503, 599] {
        let outcome = respond(status).await;
        assert!(matches!(outcome, GuestOutcome::Failed { .. }), "{status}: {outcome:?}");
        assert_eq!(outcome.requested_delay(), Some(Duration::from_secs(90)));
    }
    for status in [100, 302, 400, 425, 600] {
        assert!(respond(status).await.is_fatal(), "{status}");
    }
    assert_eq!(respond(404).await, GuestOutcome::Fatal("the handler responded with 404 Not Found: why".into()));
}

#[test]
async fn a_job_completes_only_with_a_whole_response() {
    for (payload, expected) in [
        (json!({ "then": "no response" }), "without a response"),
        (json!({ "then": "error" }), "no database"),
        (json!({ "then": "drop" }), "without finishing the response body"),
        (json!({ "then": "leak" }), "without finishing the response body"),
        (json!({ "body": "short", "headers": { "content-length": "100" } }), "without finishing the response body"),
    ] {
        let outcome = run(payload).await;
        assert_matches!(&outcome, GuestOutcome::Failed { message, .. } if message.contains(expected));
    }
    assert_matches!(run(json!({ "then": "panic" })).await, GuestOutcome::Trapped(_));
    let too_large = run(json!({ "body": "12345678", "times": 200_000 })).await;
    assert_matches!(&too_large, GuestOutcome::Withheld(message) if message.contains("`max_result`"));
}

#[test]
async fn large_bodies_pass_in_both_directions() {
    let body = "x".repeat(1 << 20);
    assert_eq!(run(json!({ "body": body })).await, GuestOutcome::Completed(body));
}
