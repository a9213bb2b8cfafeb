//! A deployment's `start_within` cancels jobs that nobody claims, which would otherwise keep their unique keys.

use std::time::Duration;

use jobq_harness::eventually;
use jobq_queue::Timestamp;
use serde_json::{Value, json};

use super::support::{KEY, join, serve, settings, start, wasm, with};
use crate::project::TestProject;

/// The settings of a daemon that runs no component of `acme`.
const ONLY_OTHERS: &str = "[worker]\ntypes = ['zeta.*']\n";

/// Enqueues a job that has a unique key and has been due for an hour, and returns its id.
fn add_overdue(project: &TestProject, job_type: &str) -> String {
    let id = format!("late-{job_type}");
    let due = project.instant(Timestamp::now().before(Duration::from_hours(1)).as_millis());
    project.execute(&format!(
        "INSERT INTO jobs (id, type, unique_key, created_at, scheduled_at) VALUES ('{id}', '{job_type}', 'k', {due}, {due})"
    ));
    id
}

fn component(settings: Value) -> Value {
    with(wasm("echo"), "settings", settings)
}

fn external(start_within: &str) -> Value {
    json!({ "settings": { "handler": "external", "start_within": start_within } })
}

/// Returns a table that overrides the deployment of `job_type`.
fn table(job_type: &str, start_within: &str) -> String {
    format!("[jobs.'{job_type}']\nhandler = 'external'\nstart_within = '{start_within}'\n")
}

#[gate_test]
fn the_overdue_jobs_of_paused_and_external_types_are_cancelled() {
    let served = start("start_within = '30m'");
    served.deploy("acme.own", &component(json!({ "start_within": "10m" })));
    served.deploy("acme.inherited", &component(json!({})));
    served.deploy("acme.patient", &component(json!({ "start_within": "10m" })));
    served.deploy("acme.patient", &component(json!({ "start_within": "1d" })));
    served.deploy("acme.worker", &external("10m"));
    for job_type in ["acme.own", "acme.inherited", "acme.patient"] {
        assert_eq!(served.acme("POST", &format!("/v1/types/{job_type}/pause"), &json!({})).status, 200);
    }

    let patient = add_overdue(&served.project, "acme.patient");
    for job_type in ["acme.own", "acme.inherited", "acme.worker"] {
        let id = add_overdue(&served.project, job_type);
        assert_eq!(served.project.await_status(&id, "cancelled")["error"], "expired");
        assert_eq!(served.acme("POST", "/v1/jobs", &json!({ "type": job_type, "key": "k" })).status, 201);
    }
    assert_eq!(served.project.show(&patient)["status"], "pending");
}

#[test]
fn a_new_version_shortens_the_deadline_of_a_waiting_job() {
    let served = start("");
    served.deploy("acme.a", &external("1d"));
    served.deploy("acme.marker", &external("10m"));
    let waiting = add_overdue(&served.project, "acme.a");
    // Once this later job has expired, the daemon has read the first version of `acme.a`.
    served.project.await_status(&add_overdue(&served.project, "acme.marker"), "cancelled");
    assert_eq!(served.project.show(&waiting)["status"], "pending");

    served.deploy("acme.a", &external("10m"));
    served.project.await_status(&waiting, "cancelled");
}

#[test]
fn the_deadline_of_a_deployment_applies_again_once_its_table_is_gone() {
    let served = start("");
    served.deploy("acme.patient", &external("1d"));
    served.deploy("acme.urgent", &external("10m"));
    served.reload(&[settings(""), table("acme.patient", "10m"), table("acme.urgent", "1d")].concat());
    served.daemon.stop();

    served.project.configure(&[ONLY_OTHERS, &settings("")].concat());
    let served = serve(served.project, KEY);
    let patient = add_overdue(&served.project, "acme.patient");
    served.project.await_status(&add_overdue(&served.project, "acme.urgent"), "cancelled");
    assert_eq!(served.project.show(&patient)["status"], "pending");
}

#[test]
fn the_table_of_another_daemon_decides_the_deadline_for_as_long_as_it_runs() {
    let first = TestProject::new("");
    let served = join(&first, "");
    served.deploy("acme.a", &external("10m"));
    served.deploy("acme.marker", &external("10m"));
    let other = join(&first, &table("acme.a", "1d"));
    // A reload makes this daemon compare its settings with the queue's.
    assert_eq!(served.project.reload().code, 0);

    let waiting = add_overdue(&first, "acme.a");
    served.project.await_status(&add_overdue(&first, "acme.marker"), "cancelled");
    assert_eq!(served.project.show(&waiting)["status"], "pending");

    other.daemon.stop();
    served.project.await_status(&waiting, "cancelled");
}

#[gate_test]
fn a_table_overrides_a_daemon_that_serves_the_deployment_by_name() {
    let first = TestProject::new("");
    let dedicated = join(&first, "[worker]\ntypes = ['acme.a']\n");
    dedicated.deploy("acme.a", &external("1d"));
    let _with_table = join(&first, &table("acme.a", "10m"));
    // This makes it the last daemon to load its settings.
    assert_eq!(dedicated.project.reload().code, 0);

    dedicated.project.await_status(&add_overdue(&first, "acme.a"), "cancelled");
}

#[test]
fn a_daemon_ignores_its_deadline_for_a_type_that_it_does_not_serve() {
    let first = TestProject::new("");
    let worker = join(&first, "");
    worker.deploy("acme.a", &component(json!({ "start_within": "1d" })));
    worker.daemon.stop();

    let tables = ["[jobs.'acme.a']\nstart_within = '10m'\n", &table("marker", "10m")].concat();
    let other = join(&first, &[ONLY_OTHERS, &tables].concat());
    let waiting = add_overdue(&first, "acme.a");
    other.project.await_status(&add_overdue(&first, "marker"), "cancelled");
    assert_eq!(other.project.show(&waiting)["status"], "pending");
}

#[test]
fn a_file_that_does_not_load_still_overrides_the_deadline_of_a_deployment() {
    let first = TestProject::new("");
    let with_file = join(&first, "");
    with_file.deploy("acme.a", &external("10m"));
    with_file.deploy("acme.marker", &external("10m"));
    with_file.project.plugin("acme.a", "echo");
    let stored = "SELECT count(*) FROM jobs__lifetimes WHERE type = 'acme.a'";
    eventually("the file's lifetime", || (first.count(stored) == 1).then_some(()));
    with_file.daemon.stop();
    with_file.project.plugin_bytes("acme.a", b"broken");
    let with_file = serve(with_file.project, KEY);
    with_file.project.await_plugin("acme.a", "broken");

    let served = join(&first, "");
    let waiting = add_overdue(&first, "acme.a");
    served.project.await_status(&add_overdue(&first, "acme.marker"), "cancelled");
    assert_eq!((first.count(stored), &served.project.show(&waiting)["status"]), (1, &json!("pending")));
}
