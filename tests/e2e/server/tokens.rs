//! What belongs to a token, and what happens to it when the token changes.

use serde_json::{Value, json};

use super::client::{Served, finish, token};

const CLAIM: &str = r#"{"types": ["invoice"], "worker": "web~1@bob"}"#;

/// Returns settings with the tokens `ana` and `bob`. `secret` and the further keys in `more` apply to `ana`.
fn settings(secret: &str, more: &str) -> String {
    let roles = "'work', 'enqueue', 'read'";
    let ana = token(secret, roles).replace(&format!("tokens.{secret}"), "tokens.ana");
    format!(
        "[worker]\nlease = '5m'\n[jobs.invoice]\nhandler = 'external'\ntimeout = '5m'\n{}{ana}{more}",
        token("bob", roles)
    )
}

fn renew(served: &Served, token: &str, lease: &str) -> bool {
    let renewed = served.send_as(token, "POST", "/v1/work/renew", &json!({ "leases": [lease] }).to_string());
    renewed.json()["held"] == json!([lease])
}

#[test]
fn a_lease_belongs_to_its_token_across_restarts_and_rotation() {
    let served = Served::with(&settings("old", ""), &[]);
    let id = served.project.enqueue("invoice", "1", &[]);
    let claimed = served.send_as("old", "POST", "/v1/work/claim?wait=60s", CLAIM).json();
    let lease = claimed["jobs"][0]["lease"].as_str().unwrap();
    served.daemon.kill();
    served.project.configure(&settings("new", ""));
    let served = Served::start(served.project);
    let complete = |token, lease: &str| {
        served.send_as(token, "POST", "/v1/work/complete", &json!({ "lease": lease }).to_string()).status
    };
    for (stolen, expected) in [(lease, 403), (&lease.replace("@ana", "@bob"), 409), (&lease.replace("@ana", ""), 409)] {
        assert_eq!((complete("bob", stolen), renew(&served, "bob", stolen)), (expected, false), "{stolen}");
    }
    served.reload(&settings("new", "types = ['other']"));
    assert_eq!((renew(&served, "new", lease), complete("new", lease)), (false, 403));
    served.reload(&settings("new", "types = ['invoice']"));
    assert_eq!((renew(&served, "new", lease), complete("new", lease)), (true, 204));
    assert_eq!(served.project.show(&id)["status"], "completed");
}

#[test]
fn an_idempotency_key_belongs_to_its_token_across_rotation() {
    let served = Served::with(&settings("old", ""), &[]);
    let enqueue = |token: &str| {
        let bearer = format!("Bearer {token}");
        let headers = [("Content-Type", "application/json"), ("Authorization", &bearer), ("Idempotency-Key", "k")];
        served.send("POST", "/v1/jobs", &headers, r#"{"type": "invoice"}"#).json()["id"].as_str().unwrap().to_owned()
    };
    let first = enqueue("old");
    assert_ne!(enqueue("bob"), first);
    served.reload(&settings("new", ""));
    assert_eq!(enqueue("new"), first);
}

#[gate_test]
fn revoking_or_narrowing_a_token_ends_its_streams_polls_and_uploads() {
    let served = Served::with(&settings("ana", ""), &[]);
    let id = served.project.enqueue("invoice", "1", &["--in", "1h"]);
    let logs = format!("/v1/jobs/{id}/logs");
    let mut other = served.follow(&logs, &[("Authorization", "Bearer bob")]);
    // A request gets 403 or 404 instead if it reaches the daemon only after the reload.
    for (changed, expected) in [(settings("new", ""), &[401][..]), (settings("ana", "types = []"), &[503, 403, 404])] {
        served.reload(&settings("ana", ""));
        let poll = format!("GET /v1/jobs/{id}?wait=60s");
        let mut requests = vec![("POST /v1/work/claim?wait=60s", CLAIM, 0), (poll.as_str(), "", 0)];
        requests.extend((expected == [401]).then_some(("POST /v1/jobs", "{", 1)));
        let begin = |(request, body, missing)| (request, served.begin("ana", request, body, missing));
        let requests: Vec<_> = requests.into_iter().map(begin).collect();
        let streams = ["/v1/events", &logs].map(|path| served.follow(path, &[("Authorization", "Bearer ana")]));
        served.reload(&changed);
        for (request, stream) in requests {
            let status = finish(&stream, request);
            assert!(expected.contains(&status), "{status}");
        }
        for stream in streams {
            stream.rest();
        }
    }
    served.project.jobq(&["cancel", &id]);
    other.next("end", |_| true);
}

#[test]
fn the_first_token_ends_streams_that_were_opened_without_one() {
    let served = Served::with("", &[]);
    let events = served.follow("/v1/events", &[]);
    served.reload(&token("ana", "'read'"));
    events.rest();
}

#[test]
fn the_command_prints_the_settings_of_a_limited_token() {
    let served = Served::with("", &[]);
    let made = served.project.jobq(&["token", "new", "shop", "--role", "enqueue", "--type", "a", "--type", "b"]);
    served.reload(&made.stderr);
    let enqueue = |job: Value| served.send_as(made.stdout.trim(), "POST", "/v1/jobs", &job.to_string()).status;
    assert_eq!(["a", "b", "c"].map(|name| enqueue(json!({ "type": name }))), [201, 201, 403]);
}
