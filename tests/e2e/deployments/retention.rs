//! The finished jobs of a deployed type are kept for as long as the daemons that serve it say.

use serde_json::json;

use super::support::{join, wasm, with};
use crate::project::TestProject;

/// Returns the settings of a daemon that serves `types`, and keeps completed jobs for `period`.
pub(crate) fn keeping(types: &str, period: &str) -> String {
    format!("[worker]\ntypes = ['{types}']\n[retention]\ncompleted = '{period}'\n")
}

/// Adds a job of each type that completed long ago, in this order.
pub(crate) fn add_completed(project: &TestProject, job_types: &[&str]) {
    for (offset, job_type) in (0..).zip(job_types) {
        let long_ago = project.instant(1_700_000_000_000 + offset);
        project.execute(&format!(
            "INSERT INTO jobs (id, type, status, completed_at)
             VALUES ('old-{job_type}', '{job_type}', 'completed', {long_ago})"
        ));
    }
}

/// Returns a query that counts the job which [`add_completed`] has added.
pub(crate) fn old_job(job_type: &str) -> String {
    format!("SELECT count(*) FROM jobs WHERE id = 'old-{job_type}'")
}

#[test]
fn a_type_that_is_served_by_name_keeps_its_retention_and_its_deadline() {
    let first = TestProject::new("");
    let dedicated = join(&first, &keeping("acme.a", "off"));
    dedicated.deploy("acme.a", &wasm("echo"));
    // A daemon stores its settings before it claims a job.
    dedicated.result("acme.a");
    dedicated.daemon.stop();
    add_completed(&first, &["acme.a", "zeta.a"]);

    let other = join(&first, &keeping("zeta.*", "1s"));
    first.await_count(&old_job("zeta.a"), 0);
    assert_eq!(first.count(&old_job("acme.a")), 1);

    other.deploy("acme.a", &with(wasm("echo"), "settings", json!({ "start_within": "1s" })));
    other.project.await_status(&other.add_job("acme.a", &json!({})), "cancelled");
    assert_eq!(other.project.jobq(&["cleanup"]).code, 0);
    assert_eq!(first.count(&old_job("acme.a")), 1);
}

#[gate_test]
fn the_narrowest_pattern_decides_for_as_long_as_its_daemon_runs() {
    for narrow in ["acme.eu.a", "acme.eu.*"] {
        let first = TestProject::new("");
        let dedicated = join(&first, &keeping(narrow, "off"));
        dedicated.deploy("acme.eu.a", &wasm("echo"));
        dedicated.result("acme.eu.a");
        add_completed(&first, &["acme.eu.a", "acme.b"]);

        let _general = join(&first, &keeping("acme.*", "1s"));
        first.await_count(&old_job("acme.b"), 0);
        assert_eq!(first.count(&old_job("acme.eu.a")), 1, "{narrow}");

        dedicated.daemon.stop();
        first.await_count(&old_job("acme.eu.a"), 0);
    }
}

#[gate_test]
fn a_type_that_is_not_deployed_keeps_the_retention_of_its_file() {
    let first = TestProject::new("");
    let with_file = join(&first, &keeping("acme.a", "off"));
    with_file.project.plugin("acme.a", "echo");
    first.await_count("SELECT count(*) FROM jobs__lifetimes WHERE type = 'acme.a' AND NOT is_deployed", 1);
    with_file.daemon.stop();
    add_completed(&first, &["acme.a", "unserved"]);

    let without_file = join(&first, &keeping("acme.a", "1s"));
    first.await_count(&old_job("unserved"), 0);
    assert_eq!(without_file.project.jobq(&["cleanup"]).code, 0);
    assert_eq!(first.count(&old_job("acme.a")), 1);
}

#[gate_test]
fn a_table_whose_file_never_existed_leaves_the_retention_to_the_deployment() {
    let first = TestProject::new("");
    let deployer = join(&first, &keeping("zeta.*", "off"));
    deployer.deploy("acme.a", &wasm("echo"));
    deployer.daemon.stop();
    let with_table = join(&first, &(keeping("acme.*", "1s") + "[jobs.'acme.a']\n"));
    with_table.project.await_plugin("acme.a", "missing");

    let dedicated = join(&first, &keeping("acme.a", "off"));
    dedicated.result("acme.a");
    assert_eq!(first.count("SELECT count(*) FROM jobs__lifetimes WHERE type = 'acme.a' AND completed_ms IS NULL"), 1);
}
