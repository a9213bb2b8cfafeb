//! Other programs that write to the same database.

use std::time::{Duration, Instant};

use jobq_harness::eventually;

use crate::project::{STARTED, TestProject};

#[test]
fn a_plain_insert_is_a_complete_enqueue() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let daemon = project.daemon();
    project.await_plugin("echo", "serving");
    project
        .sql()
        .execute("INSERT INTO jobs (type, payload) VALUES ('echo', '{\"n\": 12345678901234567890}')", [])
        .unwrap();
    eventually("the job to complete", || {
        (project.count("SELECT count(*) FROM jobs WHERE status = 'completed' AND result = payload AND attempts = 1")
            == 1)
            .then_some(())
    });
    daemon.stop();
}

#[test]
fn a_writer_that_holds_the_lock_for_ten_seconds_only_costs_time() {
    let project = TestProject::new("[worker]\nlease = \"4s\"\n");
    project.plugin("sleep", "sleep");
    let mut daemon = project.daemon();
    project.await_plugin("sleep", "serving");
    let ids: Vec<String> = (0..6).map(|_| project.enqueue("sleep", r#"{"ms": 1000}"#, &[])).collect();
    let external = project.sql();
    // Poll with SQL, because on a slow machine a job could end in the time that a jobq command takes to start.
    eventually("a job to run", || {
        (project.count("SELECT count(*) FROM jobs WHERE status = 'running'") > 0).then_some(())
    });
    external.execute_batch("BEGIN IMMEDIATE").unwrap();
    let locked = Instant::now();
    daemon.await_line("waiting for another process");
    while locked.elapsed() < Duration::from_secs(10) {
        assert_eq!(project.jobq(&["status"]).code, 0, "readers are not blocked");
        std::thread::sleep(Duration::from_millis(500));
    }
    external.execute_batch("COMMIT").unwrap();
    for id in &ids {
        let job = project.await_status(id, "completed");
        assert_eq!(job["attempts_log"].as_array().unwrap().len(), 1, "no lease was rescued by its own holder: {job}");
    }
    daemon.stop();
}

#[test]
fn a_payload_that_is_not_utf_8_only_ends_its_own_job() {
    let project = TestProject::new("[defaults]\nmax_attempts = 1\n");
    project.plugin("echo", "echo");
    let daemon = project.daemon();
    let bad = "INSERT INTO jobs (id, type, payload) VALUES ('bad', 'echo', CAST(x'22ff22' AS TEXT))";
    let good = "INSERT INTO jobs (id, type, payload) VALUES ('good', 'echo', '1')";
    let sql = project.sql();
    sql.execute(bad, []).unwrap();
    sql.execute(good, []).unwrap();
    project.await_status("good", "completed");
    assert!(project.await_status("bad", "dead")["error"].as_str().unwrap().contains("UTF-8"));
    daemon.stop();
}

#[gate_test]
fn a_job_whose_token_was_set_back_does_not_block_others() {
    let project = TestProject::new("[worker]\nlease = \"1s\"\n[defaults]\nmax_attempts = 1\n");
    project.plugin("sleep", "sleep");
    let daemon = project.daemon();
    let set_back = project.enqueue("sleep", r#"{"ms": 0}"#, &[]);
    project.await_status(&set_back, "completed");
    let restore = format!(
        "UPDATE jobs SET status = 'pending', completed_at = NULL, lease = 0, payload = '{{\"ms\": 60000}}' WHERE id = '{set_back}'"
    );
    project.sql().execute(&restore, []).unwrap();
    let healthy = project.enqueue("sleep", r#"{"ms": 60000}"#, &[]);
    project.await_status(&set_back, "running");
    project.await_status(&healthy, "running");
    daemon.kill();
    let daemon = project.daemon();
    project.await_status(&healthy, "dead");
    let job = project.await_status(&set_back, "dead");
    assert_eq!(job["attempts_log"].as_array().unwrap().len(), 2, "the new token differs from the old one");
    daemon.stop();
}

#[test]
fn deleting_the_database_ends_the_daemon_with_an_error() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    project.enqueue("echo", "1", &["--wait=5m"]);
    for name in ["jobq.db", "jobq.db-wal", "jobq.db-shm"] {
        _ = std::fs::remove_file(project.path(name));
    }
    assert_eq!(daemon.await_end().code(), Some(1));
    assert!(daemon.log().contains("was deleted or replaced"), "{}", daemon.log());
}

#[test]
fn deleting_the_write_ahead_log_ends_the_daemon_too() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    project.enqueue("echo", "1", &["--wait=5m"]);
    // The daemon must have seen the file once before it is deleted.
    eventually("the daemon to have looked", || {
        (project.count("SELECT count(*) FROM jobs__daemons WHERE seen_at > started_at") > 0).then_some(())
    });
    for name in ["jobq.db-wal", "jobq.db-shm"] {
        _ = std::fs::remove_file(project.path(name));
    }
    assert_eq!(daemon.await_end().code(), Some(1));
    assert!(daemon.log().contains("jobq.db-wal` was deleted or replaced"), "{}", daemon.log());
}

/// A process that opens the database after the deletion creates a new `-shm` file, and so doesn't see the daemon's
/// writes.
#[test]
fn deleting_the_shared_memory_file_loses_no_acknowledged_job() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    project.enqueue("echo", "1", &["--wait=5m"]);
    std::fs::remove_file(project.path("jobq.db-shm")).unwrap();
    let acknowledged: Vec<String> = (0..20).map(|_| project.enqueue("echo", "2", &[])).collect();
    assert_eq!(daemon.await_end().code(), Some(1));
    assert!(daemon.log().contains("jobq.db-shm` was deleted or replaced"), "{}", daemon.log());
    let daemon = project.daemon();
    for id in &acknowledged {
        project.await_status(id, "completed");
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 21);
    daemon.stop();
}

#[slow_test]
fn copying_a_backup_over_the_open_file_ends_the_daemon() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    project.enqueue("echo", "1", &["--wait=5m"]);
    project.sql().execute("VACUUM INTO ?1", [project.path("backup.db").to_str().unwrap()]).unwrap();
    let lines = "{\"type\": \"echo\", \"payload\": 2}\n".repeat(3000);
    assert_eq!(project.jobq_with_input(&["enqueue", "--bulk", "-"], lines.as_bytes()).code, 0);
    eventually("all to complete", || {
        (project.count("SELECT count(*) FROM jobs WHERE status = 'completed'") == 3001).then_some(())
    });
    // Copy in another process, because closing a descriptor of the file would drop this process's locks.
    let copied =
        std::process::Command::new("cp").args([project.path("backup.db"), project.path("jobq.db")]).status().unwrap();
    assert!(copied.success());
    assert_eq!(daemon.await_end().code(), Some(1));
    let log = daemon.log();
    let causes = ["is damaged", "was deleted or replaced", "an older copy was written over"];
    assert!(causes.iter().any(|cause| log.contains(cause)), "{log}");
}

/// The test does what commands and other tools do: it writes, vacuums, checkpoints and closes.
#[slow_test]
fn checkpoints_by_other_programs_do_not_end_the_daemon() {
    const ROUNDS: usize = 150;
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let daemon = project.daemon();
    project.sql().execute_batch("CREATE TABLE theirs (bytes)").unwrap();
    for round in 0..ROUNDS {
        let jobs = format!(
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {}) INSERT INTO jobs (type, payload) SELECT 'echo', i FROM n",
            1 + round % 50
        );
        project.sql().execute_batch(&jobs).unwrap();
        let batch = [
            "INSERT INTO theirs VALUES (zeroblob(300000)); PRAGMA wal_checkpoint(PASSIVE)",
            "PRAGMA wal_checkpoint(TRUNCATE)",
            "DELETE FROM theirs; PRAGMA incremental_vacuum; PRAGMA wal_checkpoint(TRUNCATE)",
            "DELETE FROM jobs WHERE status = 'completed'; PRAGMA wal_checkpoint(RESTART)",
            "INSERT INTO theirs VALUES (zeroblob(300000)); PRAGMA wal_checkpoint(FULL)",
            "VACUUM",
        ][round % 6];
        project.sql().execute_batch(batch).unwrap();
    }
    eventually("all to complete", || {
        assert!(!daemon.log().contains("was deleted or replaced"), "{}", daemon.log());
        (project.count("SELECT count(*) FROM jobs WHERE status != 'completed'") == 0).then_some(())
    });
    daemon.stop();
}

#[test]
fn a_start_that_waits_for_another_process_reports_it() {
    for lock in ["PRAGMA journal_mode = wal; PRAGMA locking_mode = exclusive; BEGIN EXCLUSIVE", "BEGIN EXCLUSIVE"] {
        let project = TestProject::new("");
        let external = project.sql();
        external.execute_batch("CREATE TABLE customers (name)").unwrap();
        external.execute_batch(lock).unwrap();
        let mut daemon = project.spawn();
        daemon.await_line("waiting for another process that holds the database");
        drop(external);
        daemon.await_line(STARTED);
        daemon.stop();
    }
}
