//! A release must fit the schedules and the waiting jobs of its typed exports.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::support::start;

/// Returns a deployment of a function whose one parameter has this name.
fn taking(parameter: &str) -> Value {
    let text = format!(
        r#"(component
            (core module $m (func (export "same") (param i32) (result i32) (local.get 0)))
            (core instance $i (instantiate $m))
            (func (export "same") (param "{parameter}" u32) (result u32) (canon lift (core func $i "same"))))"#
    );
    json!({ "language": "wasm", "source_base64": STANDARD.encode(wat::parse_str(text).unwrap()) })
}

#[test]
fn a_version_that_its_jobs_or_schedules_cannot_call_is_refused() {
    let served = start("");
    served.deploy("acme.a", &taking("old"));
    let id = served.project.enqueue("acme.a", r#"{"old": 1}"#, &["--in", "1h"]);
    let refusal = served.try_deploy("acme.a", &taking("new"));
    assert!(refusal.status >= 400 && refusal.body.contains("1 of the waiting jobs"), "{refusal:?}");
    served.project.jobq(&["cancel", &id]);

    let schedule = |payload| json!({ "type": "acme.a", "every": "24h", "payload": payload });
    let refusal = served.acme("PUT", "/v1/schedules/acme.nightly", &schedule(json!({ "new": 1 })));
    assert!(refusal.status >= 400 && refusal.body.contains("every job of the schedule"), "{refusal:?}");
    assert_eq!(served.acme("PUT", "/v1/schedules/acme.nightly", &schedule(json!({ "old": 1 }))).status, 201);
    let refusal = served.try_deploy("acme.a", &taking("new"));
    assert!(refusal.status >= 400 && refusal.body.contains("every job of the schedule"), "{refusal:?}");
    served.acme("DELETE", "/v1/schedules/acme.nightly", &Value::Null);
    served.deploy("acme.a", &taking("new"));
}
