//! An attempt that was denied something is flagged, even if it completed.

use jobq_harness::Witness;
use serde_json::json;

use crate::project::TestProject;

#[gate_test]
fn a_completed_job_is_flagged_only_if_it_was_denied() {
    let project = TestProject::new("");
    project.plugin("files", "files").plugin("http", "http");
    let daemon = project.daemon();
    let witness = Witness::listen();
    for (job_type, payload, is_denied) in [
        ("files", json!([{"op": "remove", "path": "/uploads/ana.png"}]), true),
        ("files", json!([{"op": "read", "path": "/etc/mime.types"}]), false),
        ("http", json!({"url": witness.origin()}), true),
    ] {
        let id = project.enqueue(job_type, &payload.to_string(), &[]);
        let job = project.await_status(&id, "completed");
        assert_eq!(job["attempts_log"][0]["denied"], is_denied, "{job}");
        let shown = project.jobq(&["show", &id]).stdout;
        assert_eq!(shown.contains("completed (denied)"), is_denied, "{shown}");
        let waited = project.jobq(&["wait", &id]).stderr;
        assert_eq!(waited.contains("was denied access"), is_denied, "{waited}");
        let log = project.jobq(&["logs", &id]).stdout;
        assert_eq!(log.contains(&format!("under `[jobs.{job_type}]` in jobq.toml")), is_denied, "{log}");
    }
    witness.assert_saw_nothing();
    daemon.stop();
}
