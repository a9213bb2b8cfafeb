//! A deployment's `start_within` cancels jobs that nobody claims, which would otherwise keep their unique keys.

use std::time::Duration;

use jobq_queue::Timestamp;
use serde_json::{Value, json};

use super::support::{start, wasm, with};
use crate::server::client::Served;

/// Enqueues a job that has a unique key and has been due for an hour, and returns its id.
fn add_overdue(served: &Served, job_type: &str) -> String {
    let id = format!("late-{job_type}");
    let due = served.project.instant(Timestamp::now().before(Duration::from_hours(1)).as_millis());
    served.project.execute(&format!(
        "INSERT INTO jobs (id, type, unique_key, created_at, scheduled_at) VALUES ('{id}', '{job_type}', 'k', {due}, {due})"
    ));
    id
}

fn component(settings: Value) -> Value {
    with(wasm("echo"), "settings", settings)
}

#[test]
fn the_overdue_jobs_of_paused_and_external_types_are_cancelled() {
    let served = start("start_within = '30m'");
    served.deploy("acme.own", &component(json!({ "start_within": "10m" })));
    served.deploy("acme.inherited", &component(json!({})));
    served.deploy("acme.patient", &component(json!({ "start_within": "10m" })));
    served.deploy("acme.patient", &component(json!({ "start_within": "1d" })));
    served.deploy("acme.worker", &json!({ "settings": { "handler": "external", "start_within": "10m" } }));
    for job_type in ["acme.own", "acme.inherited", "acme.patient"] {
        assert_eq!(served.acme("POST", &format!("/v1/types/{job_type}/pause"), &json!({})).status, 200);
    }

    let patient = add_overdue(&served, "acme.patient");
    for job_type in ["acme.own", "acme.inherited", "acme.worker"] {
        let id = add_overdue(&served, job_type);
        assert_eq!(served.project.await_status(&id, "cancelled")["error"], "expired");
        assert_eq!(served.acme("POST", "/v1/jobs", &json!({ "type": job_type, "key": "k" })).status, 201);
    }
    assert_eq!(served.project.show(&patient)["status"], "pending");
}

#[test]
fn a_new_version_shortens_the_deadline_of_a_waiting_job() {
    let served = start("");
    let external = |within: &str| json!({ "settings": { "handler": "external", "start_within": within } });
    served.deploy("acme.a", &external("1d"));
    served.deploy("acme.marker", &external("10m"));
    let waiting = add_overdue(&served, "acme.a");
    // Once this later job has expired, the daemon has read the first version of `acme.a`.
    served.project.await_status(&add_overdue(&served, "acme.marker"), "cancelled");
    assert_eq!(served.project.show(&waiting)["status"], "pending");

    served.deploy("acme.a", &external("10m"));
    served.project.await_status(&waiting, "cancelled");
}
