//! The daemon keeps a type's secrets out of what an external worker reports.

use serde_json::json;

use super::client::Served;
use crate::project::TestProject;

const URL: &str = "postgres://shop:hunter2@db.example/shop";

fn served() -> Served {
    let project = TestProject::new("[jobs.invoice]\nhandler = 'external'\nsecrets = { URL = { env = 'THE_URL' } }\n");
    let daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0"), ("THE_URL", URL)]);
    Served::by(project, daemon)
}

#[test]
fn logs_progress_and_errors_are_redacted() {
    let served = served();
    let id = served.add(&json!({}));
    let lease = served.lease();
    let text = format!("{URL} refuses hunter2");
    for (action, body) in [
        ("log", json!({ "lease": lease, "lines": [{ "level": "info", "message": text }] })),
        ("progress", json!({ "lease": lease, "percent": 1, "message": text })),
        ("fail", json!({ "lease": lease, "error": text })),
    ] {
        let response = served.post(&format!("/v1/work/{action}"), &body.to_string());
        assert_eq!(response.status, 204, "{response:?}");
    }
    let job = served.project.show(&id);
    assert_eq!(job["error"], "[secret URL] refuses [secret URL]");
    let shown = job.to_string() + &served.project.jobq(&["logs", &id]).stdout + &served.daemon.log();
    assert!(!shown.contains("hunter2"), "{shown}");
}

#[test]
fn a_result_with_a_secret_is_withheld() {
    let served = served();
    for (field, value, name) in [("result", URL, "URL"), ("withheld", "it contains the secret OF_WORKER", "OF_WORKER")]
    {
        let id = served.add(&json!({}));
        let response = served.post("/v1/work/complete", &json!({ "lease": served.lease(), field: value }).to_string());
        assert_eq!(response.status, 204, "{response:?}");
        let job = served.project.show(&id);
        assert!(job["status"] == "completed" && job["result"].is_null(), "{job}");
        assert!(job["error"].as_str().unwrap().contains(&format!("the secret {name}")), "{job}");
    }
}
