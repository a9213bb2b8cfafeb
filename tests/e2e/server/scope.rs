//! A token sees and changes only its job types, and sees nothing without the role `read`.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::{Served, token};

/// A daemon with the tokens `root`, `limited` (to `mine` and `ours`) and `blind` (no `read`).
fn start() -> Served {
    let all = "'read', 'enqueue', 'signal', 'work', 'operate', 'deploy'";
    let settings = [
        "[worker]\nlease = '5m'\n[defaults]\ntimeout = '5m'\n",
        &["mine", "ours", "hidden"].map(|name| format!("[jobs.{name}]\nhandler = 'external'\n")).concat(),
        "[schedules.leap]\ntype = 'hidden'\ncron = '0 0 29 2 *'\n",
        &token("root", all),
        &token("blind", "'enqueue', 'operate'"),
        &token("limited", all),
        "types = ['mine', 'ours']\n",
    ];
    let served = Served::with(&settings.concat(), &[]);
    eventually("the schedule", || get(&served, "root", "/v1/schedules")["schedules"].get(0).cloned());
    eventually("the daemon's report", || get(&served, "root", "/v1/plugins")["plugins"].get(0).cloned());
    served
}

fn get(served: &Served, token: &str, path: &str) -> Value {
    let response = served.send_as(token, "GET", path, "");
    assert_eq!(response.status, 200, "{path}: {response:?}");
    response.json()
}

fn add(served: &Served, token: &str, job: &Value) -> String {
    text(&served.send_as(token, "POST", "/v1/jobs", &job.to_string()).json()["id"])
}

/// Enqueues and claims a job. Returns its id and its lease.
fn run(served: &Served, token: &str, job_type: &str) -> (String, String) {
    let id = add(served, token, &json!({ "type": job_type }));
    let claimed = served.send_as(token, "POST", "/v1/work/claim?wait=60s", &json!({ "types": [job_type] }).to_string());
    (id, text(&claimed.json()["jobs"][0]["lease"]))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Attempts to reach the type `hidden`: a route, a body and the expected status. Every other route must return 403.
const ATTEMPTS: &[(&str, &str, u16)] = &[
    ("GET /livez", "", 200),
    ("GET /readyz", "", 200),
    ("GET /v1/session", "", 200),
    ("GET /v1/types", "", 200),
    ("GET /v1/limits", "", 200),
    ("GET /v1/plugins", "", 200),
    ("GET /v1/schedules", "", 200),
    ("GET /v1/history", "", 200),
    ("GET /v1/history?type=hidden", "", 403),
    ("GET /v1/dead", "", 200),
    ("GET /v1/jobs", "", 200),
    ("GET /v1/jobs?type=hidden", "", 403),
    ("GET /v1/jobs?id={prefix}", "", 200),
    ("GET /v1/jobs?search=k", "", 200),
    ("GET /v1/jobs/count", "", 200),
    ("GET /v1/jobs/{id}/steps", "", 404),
    ("GET /v1/jobs/{id}", "", 404),
    ("GET /v1/jobs/{prefix}", "", 404),
    ("GET /v1/jobs/{child}", "", 200),
    ("GET /v1/jobs/{id}/logs", "", 404),
    ("GET /v1/jobs/{id}/why", "", 404),
    ("GET /v1/jobs/{child}/why", "", 200),
    ("PATCH /v1/jobs/{id}", r#"{"priority": 1}"#, 404),
    ("DELETE /v1/jobs/{id}", "", 404),
    ("POST /v1/jobs/{id}/retry", "", 404),
    ("POST /v1/jobs/{id}/cancel", "", 404),
    ("POST /v1/jobs", r#"{"type": "mine", "after": ["{id}"]}"#, 404),
    ("POST /v1/jobs", r#"{"type": "mine", "after_settled": ["{prefix}"]}"#, 404),
    ("POST /v1/jobs?force=true", r#"{"type": "hidden"}"#, 403),
    ("POST /v1/jobs/bulk", r#"[{"type": "mine"}, {"type": "hidden"}]"#, 403),
    ("POST /v1/jobs/bulk", r#"[{"type": "hiden"}]"#, 403),
    ("POST /v1/jobs/bulk", r#"[{"type": "mine", "after": ["{id}"]}]"#, 400),
    ("POST /v1/signals", r#"{"id": "{id}", "name": "a"}"#, 404),
    ("POST /v1/signals", r#"{"type": "hidden", "key": "k", "name": "a"}"#, 403),
    ("POST /v1/signals", r#"{"type": "mine", "key": "k", "name": "a"}"#, 404),
    ("POST /v1/jobs/retry", r#"{"filter": {"dead_group": "{fingerprint}"}}"#, 200),
    ("POST /v1/types/{type}/pause", "", 403),
    ("POST /v1/types/*/pause", "", 403),
    ("POST /v1/types/{type}/resume", "", 403),
    ("GET /v1/types?type=hidden", "", 403),
    ("GET /v1/types?type=*", "", 200),
    ("GET /v1/schedules?type=*", "", 200),
    ("GET /v1/history?type=*", "", 200),
    ("GET /v1/usage", "", 200),
    ("GET /v1/usage?type=hidden", "", 403),
    ("GET /v1/usage?type=*", "", 200),
    ("GET /v1/jobs?type=*", "", 403),
    ("GET /v1/jobs/{id}/replay", "", 404),
    ("POST /v1/jobs/wait", r#"{"ids": ["{id}"]}"#, 200),
    ("GET /v1/releases", "", 200),
    ("GET /v1/releases?tenant=hidden", "", 403),
    ("POST /v1/releases", r#"{"types": {"hidden": {"settings": {"handler": "external"}}}}"#, 403),
    ("POST /v1/releases/{release}/rollback", "", 400),
    ("GET /v1/types/{type}/code", "", 403),
    ("GET /v1/deployments", "", 200),
    ("GET /v1/types/{type}", "", 403),
    ("PUT /v1/types/{type}", r#"{"language": "js", "source": ""}"#, 403),
    ("DELETE /v1/types/{type}", "", 403),
    ("GET /v1/types/{type}/versions", "", 403),
    ("POST /v1/types/{type}/restore", r#"{"version": 1}"#, 403),
    ("PUT /v1/schedules/{name}", r#"{"type": "mine", "every": "1h"}"#, 403),
    ("PUT /v1/schedules/mine", r#"{"type": "hidden", "every": "1h"}"#, 403),
    ("DELETE /v1/schedules/{name}", "", 403),
    ("POST /v1/schedules/{name}/run", "", 404),
    ("POST /v1/schedules/{name}/resume", "", 404),
    ("POST /v1/schedules/{name}/pause", "", 404),
    ("POST /v1/work/claim", r#"{"types": ["mine", "hidden"]}"#, 403),
    ("POST /v1/work/renew", r#"{"leases": ["{lease}"]}"#, 200),
    ("POST /v1/work/log", r#"{"lease": "{lease}", "lines": []}"#, 403),
    ("POST /v1/work/progress", r#"{"lease": "{lease}", "percent": 1}"#, 403),
    ("POST /v1/work/step/begin", r#"{"lease": "{lease}", "name": "a"}"#, 403),
    ("POST /v1/work/step/finish", r#"{"lease": "{lease}", "name": "a"}"#, 403),
    ("POST /v1/work/step/fail", r#"{"lease": "{lease}", "name": "a", "failure": {"message": ""}}"#, 403),
    ("POST /v1/work/step/patched", r#"{"lease": "{lease}", "id": "a"}"#, 403),
    ("POST /v1/work/step/abort", r#"{"lease": "{lease}", "error": ""}"#, 403),
    ("POST /v1/work/step/history", r#"{"lease": "{lease}"}"#, 403),
    ("POST /v1/work/step/wait-for-first", r#"{"lease": "{lease}", "waits": [{"name": "a"}]}"#, 403),
    ("POST /v1/work/step/wait-for-first", r#"{"lease": "{waiting}", "waits": [{"name": "a", "ids": ["{id}"]}]}"#, 409),
    ("POST /v1/work/fail", r#"{"lease": "{lease}", "error": ""}"#, 403),
    ("POST /v1/work/requeue", r#"{"lease": "{lease}"}"#, 403),
    ("POST /v1/work/snooze", r#"{"lease": "{lease}", "for_ms": 1}"#, 403),
    ("POST /v1/work/complete", r#"{"lease": "{lease}"}"#, 403),
    ("POST /v1/work/complete/batch", r#"{"completions": [{"lease": "{lease}"}]}"#, 200),
    ("POST /v1/work/complete", r#"{"lease": "{own}", "enqueue": [{"type": "hidden"}]}"#, 403),
    ("POST /v1/work/complete", r#"{"lease": "{own}", "enqueue": [{"type": "mine", "after": ["{id}"]}]}"#, 400),
    ("POST /v1/work/complete", r#"{"lease": "{own}", "enqueue": [{"type": "ours"}]}"#, 204),
    ("POST /v1/jobs/cancel", r#"{"all": true, "dry_run": true}"#, 200),
    ("POST /v1/jobs/cancel", r#"{"all": true, "children": true}"#, 403),
    ("POST /v1/jobs/{child}/cancel", r#"{"children": true}"#, 403),
    ("POST /v1/jobs/retry", r#"{"all": true}"#, 200),
    ("POST /v1/jobs/cancel", r#"{"all": true}"#, 200),
    ("POST /v1/jobs/delete", r#"{"all": true}"#, 200),
];

#[test]
fn a_route_without_a_test_of_its_scope_is_refused_to_a_limited_token() {
    let served = start();
    for (path, methods) in served.get("/openapi.json")["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys().map(|method| method.to_uppercase()) {
            if !ATTEMPTS.iter().any(|(route, ..)| *route == format!("{method} {path}")) {
                let response = served.send_as("limited", &method, &path.replace(['{', '}'], ""), "");
                assert!(
                    response.status == 403 && response.body.contains("whole queue"),
                    "{method} {path}: {response:?}"
                );
            }
        }
    }
}

#[gate_test]
fn no_route_shows_or_changes_another_type() {
    let served = start();
    let (dead, lease) = run(&served, "root", "hidden");
    let failure = json!({ "lease": lease, "error": "no", "retry": false });
    served.send_as("root", "POST", "/v1/work/fail", &failure.to_string());
    let (running, lease) = run(&served, "root", "hidden");
    let (_, own) = run(&served, "limited", "mine");
    let (_, waiting) = run(&served, "limited", "mine");
    let id = add(&served, "root", &json!({ "type": "hidden", "key": "k" }));
    let child = add(&served, "root", &json!({ "type": "mine", "after": [id] }));
    let fingerprint = text(&get(&served, "root", "/v1/dead")["groups"][0]["fingerprint"]);
    let values = [
        ("{id}", &*id),
        ("{prefix}", &id[..6]),
        ("{child}", &child),
        ("{lease}", &lease),
        ("{own}", &own),
        ("{waiting}", &waiting),
        ("{fingerprint}", &fingerprint),
        ("{type}", "hidden"),
        ("{name}", "leap"),
    ];
    let fill = |text: &str| values.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value));
    let before = get(&served, "root", "/v1/jobs?type=hidden");
    for (route, body, status) in ATTEMPTS {
        let route = fill(route);
        let body = fill(body);
        let (method, path) = route.split_once(' ').unwrap();
        let response = served.send_as("limited", method, path, &body);
        assert_eq!(response.status, *status, "{route} {body}: {response:?}");
        for secret in ["hidden", &id, &dead, &running] {
            let was_sent = route.contains(secret) || body.contains(secret);
            assert!(was_sent || !response.body.contains(secret), "{route} {body}: {response:?}");
        }
    }
    assert_eq!(get(&served, "root", "/v1/jobs?type=hidden"), before);
    assert_eq!(get(&served, "root", "/v1/schedules")["schedules"][0]["paused_at"], Value::Null);
    for path in ["/v1/jobs/count", "/v1/jobs/count?key=k"] {
        assert_eq!(get(&served, "limited", path)["count"], 0, "{path}");
    }
    let failures = |token| -> u64 {
        let history = get(&served, token, "/v1/history");
        history["buckets"].as_array().unwrap().iter().map(|bucket| bucket["failed"].as_u64().unwrap()).sum()
    };
    eventually("both failures to be counted", || (failures("root") == 2).then_some(()));
    assert_eq!(failures("limited"), 1, "only its refused wait");
}

#[test]
fn pages_over_several_types_have_each_job_once_and_in_order() {
    let served = start();
    for (number, name) in ["mine", "hidden", "ours", "mine", "mine"].repeat(3).into_iter().enumerate() {
        add(&served, "root", &json!({ "type": name, "in": format!("{}h", 1 + number * 7 % 11) }));
    }
    for sort in ["created", "scheduled", "ended"] {
        if sort == "ended" {
            served.send_as("root", "POST", "/v1/jobs/cancel", r#"{"all": true}"#);
        }
        let mut expected = get(&served, "root", &format!("/v1/jobs?sort={sort}"))["jobs"].as_array().unwrap().clone();
        expected.retain(|job| job["type"] != "hidden");
        let mut listed = Vec::new();
        let mut next = Some(String::new());
        while let Some(cursor) = next {
            let page = get(&served, "limited", &format!("/v1/jobs?sort={sort}&limit=2&cursor={cursor}"));
            listed.extend_from_slice(page["jobs"].as_array().unwrap());
            next = page["next"].as_str().map(str::to_owned);
        }
        assert_eq!((listed.len(), listed), (12, expected), "{sort}");
    }
    let deleted = served.send_as("limited", "POST", "/v1/jobs/delete", r#"{"all": true, "limit": 4}"#);
    assert_eq!(deleted.json()["deleted"], 4);
    assert_eq!(get(&served, "limited", "/v1/jobs/count")["count"], 8);
}

#[test]
fn a_token_without_read_learns_no_payloads_and_no_ids() {
    let served = start();
    let job = json!({ "type": "mine", "key": "k" });
    let cancelled = add(&served, "root", &job);
    served.send_as("blind", "POST", &format!("/v1/jobs/{cancelled}/cancel"), "");
    let holder = add(&served, "root", &job);
    for (method, path, body, status) in [
        ("PATCH", &*format!("/v1/jobs/{holder}"), json!({ "priority": 1 }), 204),
        ("POST", "/v1/schedules/leap/pause", json!({}), 204),
        ("POST", "/v1/schedules/leap/resume", json!({}), 204),
        ("POST", &format!("/v1/jobs/{cancelled}/retry"), json!({}), 409),
        ("POST", &format!("/v1/jobs/{}/cancel", &holder[..35]), json!({}), 404),
        ("POST", "/v1/jobs", json!({ "type": "mine", "after": [&holder[..6]] }), 404),
        ("POST", "/v1/jobs", json!({ "type": "mine", "after": [holder] }), 201),
        ("POST", "/v1/jobs/cancel", json!({ "all": true, "dry_run": true }), 200),
        ("POST", "/v1/jobs/cancel", json!({ "filter": { "id": "0" }, "dry_run": true }), 403),
        ("POST", "/v1/jobs/retry", json!({ "filter": { "search": "a" }, "dry_run": true }), 403),
        ("POST", "/v1/jobs/retry", json!({ "filter": { "error": "a" }, "dry_run": true }), 403),
    ] {
        let response = served.send_as("blind", method, path, &body.to_string());
        assert!(response.status == status && !response.body.contains(&holder), "{path} {body}: {response:?}");
    }
    assert_eq!(served.project.show(&holder)["priority"], 1);
}

#[test]
fn newer_dead_jobs_of_other_types_do_not_hide_a_tokens_own() {
    let served = start();
    let (_, lease) = run(&served, "limited", "mine");
    let failure = json!({ "lease": lease, "error": "no", "retry": false });
    served.send_as("limited", "POST", "/v1/work/fail", &failure.to_string());
    let bury = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 10000)
                INSERT INTO jobs (type, status, completed_at)
                SELECT 'hidden', 'dead', (SELECT max(completed_at) FROM jobs) FROM numbers";
    served.project.execute(bury);
    let dead = get(&served, "limited", "/v1/dead");
    assert_eq!((&dead["counted"], &dead["more"]), (&json!(1), &json!(false)));
    let retry = json!({ "filter": { "dead_group": dead["groups"][0]["fingerprint"] } });
    assert_eq!(served.send_as("limited", "POST", "/v1/jobs/retry", &retry.to_string()).json()["retried"], 1);
}
