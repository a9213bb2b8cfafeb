//! A daemon exits with an error once it finds the queue's tables damaged.

use crate::project::TestProject;

#[test]
fn a_daemon_without_one_of_its_tables_exits_without_waiting_for_its_attempts() {
    let project = TestProject::new("[worker]\nshutdown_grace = \"1h\"\n[defaults]\ntimeout = \"1h\"\n");
    project.plugin("sleep", "sleep");
    let mut daemon = project.daemon();
    project.await_status(&project.enqueue("sleep", r#"{"ms": 3000000}"#, &[]), "running");
    project.execute("DROP TABLE jobs__attempts");
    project.execute(r#"INSERT INTO jobs (type, payload) VALUES ('sleep', '{"ms": 1}')"#);
    assert_eq!(daemon.await_end().code(), Some(1));
    let log = daemon.log();
    assert!(log.contains("jobs__attempts") && log.contains("restore a backup"), "{log}");
}
