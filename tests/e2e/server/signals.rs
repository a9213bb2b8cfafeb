//! `POST /v1/signals`, and the role `signal`.

use serde_json::{Value, json};

use super::client::{Served, token};

const WAIT: &str = r#"[{"op": "signal", "name": "go"}]"#;

#[test]
fn a_signal_wakes_the_job_with_its_exact_value() {
    let served = Served::with("", &["steps"]);
    let id = served.project.enqueue("steps", WAIT, &["--key", "k"]);
    served.project.await_wait(&id, "go");
    let sent = served.post("/v1/signals", r#"{"type": "steps", "key": "k", "name": "go", "value": {"n":  1.0}}"#);
    assert_eq!((sent.status, sent.json()), (200, json!({ "id": id, "name": "go", "duplicate": false })));
    assert_eq!(served.project.await_operations(&id), [r#"{"n":  1.0}"#]);

    served.post("/v1/signals", &json!({ "id": id, "name": "go" }).to_string()).problem(409, "job_finished");
    assert_eq!(served.get(&format!("/v1/jobs/{id}"))["signals"][0]["sent_by"], "http@127.0.0.1");
}

#[gate_test]
fn each_refusal_has_its_code() {
    let served = Served::with("", &["steps"]);
    let ops = r#"[{"op": "signal", "name": "late", "timeout_ms": 0}, {"op": "signal", "name": "go"}]"#;
    let id = served.project.enqueue("steps", ops, &["--key", "k"]);
    served.project.await_wait(&id, "go");
    let send = |body: Value| served.post("/v1/signals", &body.to_string());
    for (body, status, code) in [
        (json!({ "id": "0193a5c2-0000", "name": "a" }), 404, "not_found"),
        (json!({ "type": "steps", "key": "other", "name": "a" }), 404, "not_found"),
        (json!({ "id": id, "name": "late" }), 409, "signal_timed_out"),
        (json!({ "id": id, "name": "a", "value": "x".repeat(256 << 10) }), 413, "too_large"),
        (json!({ "id": id, "name": "" }), 400, "bad_request"),
        (json!({ "id": id, "name": "a\0" }), 400, "bad_request"),
        (json!({ "id": id }), 400, "bad_request"),
        (json!({ "name": "a" }), 400, "bad_request"),
        (json!({ "key": "k", "name": "a" }), 400, "bad_request"),
        (json!({ "id": id, "type": "steps", "key": "k", "name": "a" }), 400, "bad_request"),
    ] {
        send(body).problem(status, code);
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__signals"), 0);
    for number in 0..100 {
        assert_eq!(send(json!({ "id": id, "name": number.to_string() })).status, 200);
    }
    send(json!({ "id": id, "name": "a" })).problem(409, "too_many_signals");
    let repeated = send(json!({ "id": id, "name": "0" }));
    assert_eq!((repeated.status, &repeated.json()["duplicate"]), (200, &json!(true)));
}

#[test]
fn only_the_role_signal_sends_one_and_only_to_its_types() {
    let others = token("others", "'read', 'enqueue', 'work', 'operate'");
    let settings = format!("{others}{}types = ['mine']\n", token("hook", "'signal'"));
    let served = Served::with(&settings, &[]);
    let [mine, hidden] = ["mine", "hidden"].map(|job_type| served.project.enqueue(job_type, "1", &["--force"]));
    let send =
        |token, id: &str| served.send_as(token, "POST", "/v1/signals", &json!({ "id": id, "name": "go" }).to_string());
    send("others", &mine).problem(403, "forbidden");
    send("hook", &mine[..30]).problem(404, "not_found");
    assert_eq!(send("hook", &mine).status, 200);
    served.send_as("hook", "GET", &format!("/v1/jobs/{mine}"), "").problem(403, "forbidden");
    assert_eq!(served.send_as("hook", "GET", "/v1/session", "").json()["roles"], json!(["signal"]));

    let while_it_exists = send("hook", &hidden).problem(404, "not_found");
    served.project.assert_exit(&["delete", &hidden], 0, "");
    assert_eq!(send("hook", &hidden).problem(404, "not_found"), while_it_exists);
}

#[test]
fn a_limited_token_is_not_told_which_jobs_of_other_types_are_awaited() {
    let types = "[jobs.steps]\nenqueue = ['hidden']\n[jobs.hidden]\nhandler = 'external'\n";
    let served = Served::with(&format!("{types}{}types = ['steps']\n", token("limited", "'read'")), &["steps"]);
    let ops = r#"[{"op": "spawn", "name": "s", "type": "hidden", "payloads": [1]}, {"op": "join", "name": "all"}]"#;
    let id = served.project.enqueue("steps", ops, &[]);
    let child = served.project.await_wait(&id, "all")["wait"]["jobs"][0]["id"].as_str().unwrap().to_owned();
    for path in [format!("/v1/jobs/{id}"), format!("/v1/jobs/{id}/why")] {
        let response = served.send_as("limited", "GET", &path, "");
        assert!(response.status == 200 && response.body.contains("\"jobs\""), "{response:?}");
        assert!(!response.body.contains(&child), "{response:?}");
    }
}
