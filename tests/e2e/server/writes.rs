//! Everything that changes the queue, and what is refused.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::Served;

#[test]
fn a_job_is_enqueued_with_every_field_and_runs() {
    let served = Served::with("", &["echo"]);
    let response = served.post("/v1/jobs", r#"{"type": "echo", "payload": {"a": 1.0}}"#);
    assert_eq!(response.status, 201, "{response:?}");
    let id = response.json()["id"].as_str().unwrap().to_owned();
    assert_eq!(response.header("location"), Some(&*format!("/v1/jobs/{id}")));
    assert_eq!(response.json(), json!({ "id": id, "added": true, "replaced": false }));
    let job = served.get(&format!("/v1/jobs/{id}?wait=30s"));
    assert_eq!((&job["result"], &job["payload"]), (&json!(r#"{"a": 1.0}"#), &json!(r#"{"a": 1.0}"#)), "byte for byte");

    let fields = json!({
        "type": "echo", "payload": null, "priority": 7, "in": "1h", "max_attempts": 9, "timeout": "10s", "key": "k",
        "unique_for": "2h", "tags": { "customer": "42" }, "start_within": "5m", "group": "g", "after": [id],
    });
    let other = served.post("/v1/jobs", &fields.to_string());
    assert_eq!(other.status, 201, "{other:?}");
    let job = served.get(&format!("/v1/jobs/{}", other.json()["id"].as_str().unwrap()));
    assert_eq!((&job["payload"], &job["priority"], &job["timeout_ms"]), (&json!("null"), &json!(7), &json!(10_000)));
    assert_eq!((&job["group_key"], &job["parents"][0]["id"]), (&json!("g"), &json!(id)));
    let duplicate = served.post("/v1/jobs", r#"{"type": "echo", "key": "k"}"#);
    assert_eq!((duplicate.status, duplicate.json()["added"].clone()), (200, json!(false)));
    let replaced = served.post("/v1/jobs", r#"{"type": "echo", "key": "k", "replace": true, "in": "1h"}"#);
    assert_eq!((replaced.status, replaced.json()["replaced"].clone()), (200, json!(true)));
}

#[test]
fn wrong_jobs_are_refused_and_named() {
    let served = Served::with("[queue]\nmax_payload = 1000\n[server]\nmax_pending = 2\n", &["echo"]);
    for (body, code, named) in [
        ("", 400, "not a JSON object"),
        ("[]", 400, "not a JSON object"),
        (r#"{"type": "echo", "payload": }"#, 400, "expected value"),
        (r#"{"type": "echo", "priorty": 1}"#, 400, "`priorty`"),
        (r#"{"type": "echo", "priority": 99999}"#, 400, "99999"),
        (r#"{"type": "e cho"}"#, 400, "`e cho`"),
        (r#"{"type": "ehco"}"#, 404, "`ehco`"),
        (r#"{"type": "echo", "at": "soon"}"#, 400, "`soon`"),
        (r#"{"type": "echo", "in": "1h", "at": "2100-01-01T00:00:00Z"}"#, 400, "cannot be used together"),
        (r#"{"type": "echo", "max_wait": "1h"}"#, 400, "`max_wait`"),
        (r#"{"type": "echo", "after": ["0193a5c2-0000"]}"#, 404, "0193a5c2-0000"),
        (&format!(r#"{{"type": "echo", "payload": "{}"}}"#, "x".repeat(1001)), 400, "1003 bytes"),
    ] {
        let response = served.post("/v1/jobs", body);
        assert_eq!(response.status, code, "{body}: {response:?}");
        assert!(response.json()["detail"].as_str().unwrap().contains(named), "{body}: {response:?}");
    }
    let ehco = served.post("/v1/jobs", r#"{"type": "ehco"}"#).json();
    assert!(ehco["hint"].as_str().unwrap().contains("`echo`? `--force` (`force=true` over HTTP)"), "{ehco}");
    served.assert_too_large("/v1/jobs", 100_000);
    served.send("POST", "/v1/jobs", &[("Content-Type", "text/plain")], "{}").problem(415, "unsupported_media_type");
    assert_eq!(served.get("/v1/jobs/count"), json!({ "count": 0, "more": false }), "nothing was added");

    assert_eq!(served.post("/v1/jobs?force=true", r#"{"type": "ehco"}"#).status, 201);
    assert_eq!(served.post("/v1/jobs", r#"{"type": "echo", "in": "1h"}"#).status, 201);
    let full = eventually("the queue to be full", || {
        Some(served.post("/v1/jobs", r#"{"type": "echo", "in": "1h"}"#)).filter(|response| response.status != 201)
    });
    full.problem(429, "too_many_requests");
    assert!(full.header("retry-after").is_some());
}

#[test]
fn many_jobs_are_added_together_or_not_at_all() {
    let served = Served::with("", &["echo"]);
    let lines = "{\"type\": \"echo\", \"ref\": \"a\"}\n\n{\"type\": \"echo\", \"after\": [\"a\"]}\n";
    let response = served.send("POST", "/v1/jobs/bulk", &[("Content-Type", "application/x-ndjson")], lines);
    assert_eq!(response.status, 200, "{response:?}");
    assert_eq!(response.json()["jobs"].as_array().unwrap().len(), 2);
    let bad = r#"[{"type": "echo"}, {"type": "echo", "x": 1}, 5]"#;
    let problem = served.post("/v1/jobs/bulk", bad).problem(400, "bad_request");
    let indexes: Vec<&Value> = problem["errors"].as_array().unwrap().iter().map(|error| &error["index"]).collect();
    assert_eq!(indexes, [1, 2], "{problem}");
    assert_eq!(served.get("/v1/jobs/count")["count"], 2);
    assert_eq!(served.post("/v1/jobs/bulk", r#"[{"type": "echo"}]"#).json()["jobs"][0]["added"], true);
}

#[test]
fn a_repeated_request_adds_no_second_job() {
    let served = Served::with("", &["echo"]);
    let post = |path: &str, key: &str, body: &str| {
        served.send("POST", path, &[("Content-Type", "application/json"), ("Idempotency-Key", key)], body)
    };
    let body = r#"{"type": "echo", "payload": 1}"#;
    let first = post("/v1/jobs", "order-42", body);
    let again = post("/v1/jobs", "order-42", body);
    assert_eq!((first.status, first.header("idempotency-replayed")), (201, None));
    assert_eq!((again.status, again.header("idempotency-replayed")), (201, Some("true")));
    assert_eq!(first.json(), again.json());
    post("/v1/jobs", "order-42", r#"{"type": "echo", "payload": 2}"#).problem(409, "key_conflict");
    let other = post("/v1/jobs", "order-43", body);
    assert_ne!(other.json()["id"], first.json()["id"]);
    let many = r#"[{"type": "echo", "ref": "a"}, {"type": "echo", "after": ["a"]}]"#;
    let added = post("/v1/jobs/bulk", "many", many);
    assert_eq!(added.status, 200, "{added:?}");
    assert_eq!(added.json(), post("/v1/jobs/bulk", "many", many).json());
    assert_eq!(served.get("/v1/jobs/count")["count"], 4);
}

#[test]
fn jobs_are_changed_manually_and_the_record_says_by_whom() {
    let served = Served::with("", &["echo", "answers"]);
    let waiting = served.project.enqueue("echo", "1", &["--in", "1h"]);
    let path = format!("/v1/jobs/{waiting}");
    let edited = served.with_json("PATCH", &path, r#"{"priority": 5, "payload": [2]}"#);
    assert_eq!((edited.json()["priority"].clone(), edited.json()["payload"].clone()), (json!(5), json!("[2]")));
    served.with_json("PATCH", &path, "{}").problem(400, "bad_request");
    served.with_json("PATCH", &path, r#"{"colour": 1}"#).problem(400, "bad_request");
    served.send("POST", &format!("{path}/retry"), &[], "").problem(409, "wrong_state");
    let browser = [("Sec-Fetch-Site", "same-origin")];
    let cancelled = served.send("POST", &format!("{path}/cancel"), &browser, "");
    assert_eq!(cancelled.json(), json!({ "id": waiting, "was": "pending", "status": "cancelled", "error": null }));
    let changes = served.get(&path)["changes"].clone();
    let who: Vec<&Value> = changes.as_array().unwrap().iter().map(|change| &change["who"]).collect();
    assert_eq!(who, ["http@127.0.0.1", "dashboard@127.0.0.1"], "{changes}");
    let again = served.send("POST", &format!("{path}/retry"), &[], "");
    assert_eq!(again.json()["status"], "pending", "{again:?}");
    served.get(&format!("{path}?wait=30s"));
    served.post(&format!("{path}/retry"), r#"{"fresh": true}"#).problem(409, "wrong_state");
    let dead = served.project.enqueue("answers", r#"{"do": "fatal"}"#, &[]);
    served.project.await_status(&dead, "dead");
    let retried = served.post(&format!("/v1/jobs/{dead}/retry"), r#"{"payload": {"do": "ok"}}"#);
    assert_eq!(retried.json()["was"], "dead", "{retried:?}");
    assert_eq!(served.get(&format!("/v1/jobs/{dead}?wait=30s"))["status"], "completed", "it had another payload");
    assert_eq!(served.send("DELETE", &path, &[], "").status, 204);
    served.send("DELETE", &path, &[], "").problem(404, "not_found");
}

#[gate_test]
fn the_jobs_of_a_filter_are_changed_together() {
    let served = Served::with("", &["echo", "answers"]);
    for number in 0..3 {
        let payload = format!(r#"{{"do": "fatal", "message": "no customer {number}"}}"#);
        let id = served.project.enqueue("answers", &payload, &[]);
        served.project.await_status(&id, "dead");
    }
    let waiting = served.project.enqueue("echo", "1", &["--in", "1h"]);
    served.post("/v1/jobs/retry", "{}").problem(400, "bad_request");
    for filter in
        [json!({ "status": ["completed"] }), json!({ "by": "ended" }), json!({ "id": "" }), json!({ "error": "" })]
    {
        served.post("/v1/jobs/retry", &json!({ "filter": filter }).to_string()).problem(400, "bad_request");
    }
    let dry = served.post("/v1/jobs/retry", r#"{"all": true, "dry_run": true}"#).json();
    assert_eq!((&dry["dry_run"], &dry["matched"]), (&json!(true), &json!(3)), "{dry}");
    let retried = served.post("/v1/jobs/retry", r#"{"filter": {"error": "customer 1"}}"#).json();
    assert_eq!(
        retried,
        json!({ "retried": 1, "key_taken": 0, "no_step": 0, "parent_failed": 0, "changed_meanwhile": 0 })
    );
    let dead = || served.get("/v1/dead")["groups"].as_array().unwrap().first().cloned();
    let group = eventually("three dead jobs", || dead().filter(|group| group["count"] == 3));
    let retry_group = |fingerprint: &Value| {
        let selection = json!({ "filter": { "dead_group": fingerprint } });
        served.post("/v1/jobs/retry", &selection.to_string()).json()["retried"].clone()
    };
    assert_eq!(retry_group(&json!("0000")), 0);
    assert_eq!(retry_group(&group["fingerprint"]), 3);
    eventually("three dead jobs again", || dead().filter(|group| group["count"] == 3));
    let deleted = served.post("/v1/jobs/delete", r#"{"filter": {"type": "answers"}, "limit": 2}"#).json();
    let left = json!({ "other_states": {}, "over_limit": 1 });
    assert_eq!(deleted, json!({ "deleted": 2, "changed_meanwhile": 0, "kept": 0, "left": left }));
    let cancelled = served.post("/v1/jobs/cancel", r#"{"filter": {"tag": {}, "type": "echo"}}"#).json();
    assert_eq!(cancelled, json!({ "cancelled": 1, "changed_meanwhile": 0 }));
    assert_eq!(served.get(&format!("/v1/jobs/{waiting}"))["status"], "cancelled");
}

#[test]
fn types_and_schedules_are_paused() {
    let served = Served::with("[schedules.nightly]\ntype = \"echo\"\ncron = \"30 2 * * *\"\n", &["echo"]);
    let paused = served.post("/v1/types/echo/pause", r#"{"reason": "the mail server is down", "for_ms": 7200000}"#);
    assert_eq!((&paused.json()["type"], &paused.json()["reason"]), (&json!("echo"), &json!("the mail server is down")));
    assert_eq!(served.get("/v1/types")["types"][0]["pause"]["paused_at"], paused.json()["paused_at"]);
    assert_eq!(served.send("POST", "/v1/types/echo/resume", &[], "").json()["reason"], paused.json()["reason"]);
    served.send("POST", "/v1/types/echo/resume", &[], "").problem(409, "wrong_state");
    served.send("POST", "/v1/types/ehco/pause", &[], "").problem(404, "not_found");
    assert_eq!(served.send("POST", "/v1/types/*/pause", &[], "").json()["type"], Value::Null);
    assert_eq!(served.send("POST", "/v1/types/*/resume", &[], "").status, 200);

    let schedule = |operation: &str| served.send("POST", &format!("/v1/schedules/nightly/{operation}"), &[], "").json();
    assert!(schedule("pause")["paused_at"].is_string());
    assert!(schedule("resume")["paused_at"].is_null());
    let id = schedule("run")["id"].as_str().unwrap().to_owned();
    assert_eq!(served.get(&format!("/v1/jobs/{id}?wait=30s"))["status"], "completed");
    served.send("POST", "/v1/schedules/nightl/run", &[], "").problem(404, "not_found");
}

#[test]
fn an_id_that_is_not_a_uuid_is_never_abbreviated() {
    let served = Served::with("", &[]);
    served.project.execute("INSERT INTO jobs (id, type) VALUES ('order-10001', 'later')");
    served.post("/v1/jobs/order-1000/cancel", "").problem(404, "not_found");
    assert_eq!(served.project.jobq(&["cancel", "order-1000"]).code, 3);
    assert_eq!(served.get("/v1/jobs/order-10001")["status"], "pending");
}

#[test]
fn a_confirmed_bulk_change_touches_only_the_jobs_that_were_counted() {
    let served = Served::external("[defaults]\nmax_attempts = 1");
    let bury = |count| {
        for number in 0..count {
            served.add(&json!({}));
            served.done("fail", &served.lease(), &json!({ "error": format!("no user 'u{number}@example.com'") }));
        }
    };
    bury(3);
    let fingerprint = served.get("/v1/dead")["groups"][0]["fingerprint"].as_str().unwrap().to_owned();
    let count = |fingerprint: &str| served.get(&format!("/v1/jobs/count?dead_group={fingerprint}"))["count"].clone();
    assert_eq!([count(&fingerprint), count("other")], [3, 0]);
    let group = json!({ "dead_group": fingerprint });
    let of_group = served.post("/v1/jobs/retry", &json!({ "filter": group, "dry_run": true }).to_string()).json();
    let of_filter = served.post("/v1/jobs/delete", r#"{"all": true, "dry_run": true}"#).json();
    assert_eq!((&of_group["matched"], &of_filter["matched"]), (&json!(3), &json!(3)));
    bury(5);
    served.post("/v1/jobs/delete", r#"{"all": true, "only": null}"#).problem(400, "bad_request");
    let retry = json!({ "filter": group, "only": of_group["selection"] }).to_string();
    assert_eq!(served.post("/v1/jobs/retry", &retry).json()["retried"], 3);
    let delete = json!({ "all": true, "limit": 3, "only": of_filter["selection"] }).to_string();
    assert_eq!(served.post("/v1/jobs/delete", &delete).json()["deleted"], 0, "they no longer match");
    served.post("/v1/jobs/cancel", r#"{"all": true}"#);
    assert_eq!(served.post("/v1/jobs/delete", &delete).json()["deleted"], 3);
    assert_eq!(served.get("/v1/jobs/count?status=dead")["count"], 5);
}

#[test]
fn a_deletion_that_requires_a_state_spares_a_job_that_was_retried() {
    let served = Served::with("", &["echo"]);
    assert_eq!(served.project.jobq(&["pause", "echo"]).code, 0);
    let id = served.project.enqueue("echo", "1", &[]);
    let path = format!("/v1/jobs/{id}");
    let change = |verb: &str| assert_eq!(served.post(&format!("{path}/{verb}"), "{}").status, 200);
    let delete_if = |status: &str| served.send("DELETE", &format!("{path}?status={status}"), &[], "");

    change("cancel");
    change("retry");
    let problem = delete_if("cancelled").problem(409, "wrong_state");
    assert!(problem["detail"].as_str().unwrap().ends_with("it is now pending"), "{problem}");
    delete_if("canceled").problem(400, "bad_request");
    delete_if("").problem(400, "bad_request");
    assert_eq!(served.get(&path)["status"], "pending");

    change("cancel");
    assert_eq!(delete_if("cancelled").status, 204);
    delete_if("cancelled").problem(404, "not_found");
}
