//! Jobs that nobody would ever start are reported without anyone having to look.

use crate::project::TestProject;

#[gate_test]
fn the_log_names_a_type_that_has_jobs_and_no_handler() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    project.assert_exit(&["pause", "echo"], 0, "");
    project.execute("INSERT INTO jobs (type) VALUES ('echo'), ('invoise')");
    let warning = daemon.await_line("jobs of the type");
    assert!(warning.contains("`invoise` are waiting, but no running daemon has a handler"), "{warning}");
}
