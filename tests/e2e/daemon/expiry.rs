//! Jobs that must start in time.

use crate::project::TestProject;

#[test]
fn jobs_that_are_overdue_when_the_daemon_starts_never_run() {
    let project = TestProject::new("[jobs.echo]\nstart_within = \"10m\"\n");
    project.plugin("echo", "echo");
    let own = project.enqueue("echo", "1", &["--start-within", "1s"]);
    let in_time = project.enqueue("echo", "2", &["--start-within", "1h"]);
    let unserved = project.enqueue("nobody", "3", &["--force", "--start-within", "1s"]);
    let sql = project.sql();
    sql.execute("UPDATE jobs SET start_by = start_by - 600000", []).unwrap();
    let insert = "INSERT INTO jobs (id, type, created_at, scheduled_at)
                  SELECT 'by-sql', 'echo', time, time FROM (SELECT (unixepoch() - 3600) * 1000 AS time)";
    sql.execute(insert, []).unwrap();
    let daemon = project.daemon();
    for id in [&own, &unserved, "by-sql"] {
        let job = project.await_status(id, "cancelled");
        assert_eq!((job["error"].as_str(), job["attempts_log"].as_array().unwrap().len()), (Some("expired"), 0));
    }
    project.await_status(&in_time, "completed");
    daemon.stop();
}
