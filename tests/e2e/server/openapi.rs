//! `/openapi.json` names every route, and real answers match it.

use serde_json::json;

use super::client::Served;

/// Every operation of the API. Changing this list changes the public interface.
const OPERATIONS: &[&str] = &[
    "get /livez",
    "get /metrics",
    "get /readyz",
    "get /v1/daemons",
    "get /v1/daemons/reload",
    "post /v1/daemons/reload",
    "post /v1/daemons/{worker}/pause",
    "post /v1/daemons/{worker}/resume",
    "get /v1/dead",
    "get /v1/deployments",
    "get /v1/events",
    "get /v1/history",
    "get /v1/jobs",
    "post /v1/jobs",
    "post /v1/jobs/bulk",
    "post /v1/jobs/cancel",
    "get /v1/jobs/count",
    "post /v1/jobs/delete",
    "post /v1/jobs/retry",
    "post /v1/jobs/wait",
    "delete /v1/jobs/{id}",
    "get /v1/jobs/{id}",
    "patch /v1/jobs/{id}",
    "post /v1/jobs/{id}/cancel",
    "get /v1/jobs/{id}/logs",
    "get /v1/jobs/{id}/replay",
    "post /v1/jobs/{id}/retry",
    "get /v1/jobs/{id}/steps",
    "get /v1/jobs/{id}/why",
    "get /v1/limits",
    "get /v1/plugins",
    "get /v1/releases",
    "post /v1/releases",
    "post /v1/releases/{release}/rollback",
    "get /v1/schedules",
    "delete /v1/schedules/{name}",
    "put /v1/schedules/{name}",
    "post /v1/schedules/{name}/pause",
    "post /v1/schedules/{name}/resume",
    "post /v1/schedules/{name}/run",
    "get /v1/session",
    "post /v1/signals",
    "get /v1/status",
    "get /v1/tenants",
    "delete /v1/tenants/{name}",
    "get /v1/tenants/{name}",
    "put /v1/tenants/{name}",
    "post /v1/tenants/{name}/token",
    "get /v1/types",
    "delete /v1/types/{type}",
    "get /v1/types/{type}",
    "put /v1/types/{type}",
    "get /v1/types/{type}/code",
    "post /v1/types/{type}/pause",
    "post /v1/types/{type}/restore",
    "post /v1/types/{type}/resume",
    "get /v1/types/{type}/versions",
    "get /v1/usage",
    "post /v1/work/claim",
    "post /v1/work/complete",
    "post /v1/work/complete/batch",
    "post /v1/work/fail",
    "post /v1/work/log",
    "post /v1/work/progress",
    "post /v1/work/renew",
    "post /v1/work/requeue",
    "post /v1/work/snooze",
    "post /v1/work/step/abort",
    "post /v1/work/step/begin",
    "post /v1/work/step/fail",
    "post /v1/work/step/finish",
    "post /v1/work/step/history",
    "post /v1/work/step/patched",
    "post /v1/work/step/wait-for-first",
    "get /v1/workers",
];

#[gate_test]
fn every_route_is_described_and_responds_as_described() {
    let settings =
        "[schedules.nightly]\ntype = \"echo\"\ncron = \"30 2 * * *\"\n[jobs.invoice]\nhandler = \"external\"\n";
    let served = Served::with(settings, &["echo", "answers"]);
    let description = served.get("/openapi.json");
    assert!(description["openapi"].as_str().unwrap().starts_with("3.1"), "{}", description["openapi"]);
    let mut operations = Vec::new();
    for (path, item) in description["paths"].as_object().unwrap() {
        operations.extend(item.as_object().unwrap().keys().map(|method| format!("{method} {path}")));
    }
    operations.sort_by(|one, other| one.split(' ').rev().cmp(other.split(' ').rev()));
    assert_eq!(operations, OPERATIONS);

    let dead = served.project.enqueue("answers", r#"{"do": "fatal", "message": "no"}"#, &["--tag", "a=b"]);
    served.project.await_status(&dead, "dead");
    let parent = served.project.enqueue("echo", "1", &[]);
    let waiting = served.project.enqueue("echo", "1", &["--in", "1h", "--after", &parent]);
    served.post("/v1/types/answers/pause", "{}");
    // The client checks each response against the description.
    let check = |method: &str, path: &str, body: &str| {
        let response = served.with_json(&method.to_uppercase(), path, body);
        assert_ne!(response.json(), json!({}));
    };
    for path in [
        "/v1/daemons",
        "/v1/daemons/reload",
        "/v1/dead",
        "/v1/deployments",
        "/v1/history",
        "/v1/jobs",
        "/v1/jobs/count",
        "/v1/limits",
        "/v1/plugins",
        "/v1/releases",
        "/v1/schedules",
        "/v1/session",
        "/v1/status",
        "/v1/types",
        "/v1/usage",
    ] {
        check("get", path, "");
    }
    let worker = served.get("/v1/daemons")["daemons"][0]["worker"].as_str().unwrap().to_owned();
    for operation in ["pause", "resume"] {
        check("post", &format!("/v1/daemons/{worker}/{operation}"), "");
    }
    check("post", "/v1/signals", &json!({ "id": waiting, "name": "go" }).to_string());
    for id in [&dead, &waiting] {
        check("get", &format!("/v1/jobs/{id}"), "");
        check("get", &format!("/v1/jobs/{id}/logs"), "");
        check("get", &format!("/v1/jobs/{id}/replay"), "");
        check("post", "/v1/jobs/wait", &json!({ "ids": [id, &dead] }).to_string());
        check("get", &format!("/v1/jobs/{id}/why"), "");
    }
    check("patch", &format!("/v1/jobs/{waiting}"), r#"{"priority": 3}"#);
    check("post", &format!("/v1/jobs/{dead}/retry"), "{}");
    check("post", &format!("/v1/jobs/{waiting}/cancel"), "");
    check("get", "/v1/jobs/0193a5c2-0000", "");
    check("post", "/v1/jobs", r#"{"type": "echo"}"#);
    check("post", "/v1/jobs", r#"{"type": 1}"#);
    check("post", "/v1/jobs/bulk", r#"[{"type": "echo"}]"#);
    check("post", "/v1/jobs/bulk", "[5]");
    for operation in ["retry", "cancel", "delete"] {
        let path = format!("/v1/jobs/{operation}");
        check("post", &path, r#"{"all": true, "dry_run": true}"#);
        check("post", &path, r#"{"all": true}"#);
    }
    let invoice = served.project.enqueue("invoice", "1", &["--tag", "a=b"]);
    check("post", "/v1/work/claim", r#"{"types": ["invoice"]}"#);
    served.post(&format!("/v1/jobs/{invoice}/cancel"), "");
    check("post", "/v1/work/renew", r#"{"leases": ["1.1.web~1"]}"#);
    check("post", "/v1/work/complete", r#"{"lease": "1.1.web~1"}"#);
    check("post", "/v1/work/complete/batch", r#"{"completions": [{"lease": "1.1.web~1"}]}"#);
    check("get", "/v1/workers", "");
    check("post", "/v1/types/answers/resume", "");
    for operation in ["run", "pause", "resume"] {
        check("post", &format!("/v1/schedules/nightly/{operation}"), "");
    }
}
