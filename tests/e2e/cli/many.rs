//! `retry` and `cancel` by filter: with more jobs than fit in a batch, with unique keys, and while a daemon runs.

use serde_json::Value;

use crate::project::TestProject;

/// A queue in which many jobs of type `echo` are dead, and one of type `other`.
fn dead(count: usize) -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo").plugin("other", "echo");
    project.enqueue("other", "1", &[]);
    let insert = format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})
         INSERT INTO jobs (type, payload) SELECT 'echo', i FROM n"
    );
    project.sql().execute(&insert, []).unwrap();
    let mark_dead = "UPDATE jobs SET status = 'dead', attempts = 3, error = 'no luck', completed_at = scheduled_at";
    project.sql().execute(mark_dead, []).unwrap();
    project
}

fn json(project: &TestProject, args: &[&str]) -> Value {
    let output = project.jobq(&[args, &["-o", "json"]].concat());
    assert_eq!(output.code, 0, "{args:?} {output:?}");
    serde_json::from_str(&output.stdout).unwrap()
}

#[gate_test]
fn a_dry_run_reports_what_the_command_would_do() {
    let project = dead(1_203);
    let reported = json(&project, &["retry", "--type", "echo", "--dry-run"]);
    assert_eq!((reported["matched"].as_u64(), reported["first"].as_array().unwrap().len()), (Some(1_203), 10));
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'dead'"), 1_204, "nothing has changed");
    let done = json(&project, &["retry", "--type", "echo"]);
    assert_eq!(done["retried"], 1_203);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending' AND type = 'echo'"), 1_203);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'dead' AND type = 'other'"), 1);
    for id in reported["first"].as_array().unwrap() {
        assert_eq!(project.show(id.as_str().unwrap())["status"], "pending");
    }
}

#[test]
fn a_limit_takes_the_jobs_that_ended_first() {
    let project = dead(20);
    project.sql().execute("UPDATE jobs SET completed_at = completed_at - seq * 60000", []).unwrap();
    assert_eq!(json(&project, &["retry", "--all", "--limit", "3"])["retried"], 3);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending' AND seq > 18"), 3);
    assert_eq!(json(&project, &["cancel", "--all", "--limit", "2"])["cancelled"], 2);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 1);
}

#[gate_test]
fn jobs_that_die_again_meanwhile_are_not_retried_twice() {
    let project = dead(3_000);
    project.configure("[defaults]\nmax_attempts = 1\n");
    project.plugin("echo", "panic");
    let daemon = project.daemon();
    project.await_plugin("echo", "serving");
    assert_eq!(json(&project, &["retry", "--type", "echo"])["retried"], 3_000, "each of them once");
    daemon.stop();
}

#[test]
fn a_held_key_is_reported_and_stops_no_other_job() {
    let project = dead(2);
    project.sql().execute("UPDATE jobs SET unique_key = 'k' WHERE type = 'echo'", []).unwrap();
    let output = project.jobq(&["retry", "--all"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "retried 2 jobs\n"), "{output:?}");
    assert!(output.stderr.contains("another job holds the key"), "{output:?}");
}

/// The test's open connection keeps the write-ahead log from being deleted, so the log's size shows how many pages were
/// committed.
#[gate_test]
fn many_ids_are_committed_together() {
    let project = dead(1_200);
    let sql = project.sql();
    let ids: Vec<String> = {
        let mut select = sql.prepare("SELECT id FROM jobs").unwrap();
        select.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
    };
    sql.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).unwrap();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    let output = project.jobq(&[&["retry"][..], &ids].concat());
    assert_eq!((output.code, output.stderr.matches("is now pending").count()), (0, 1_201), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 1_201);
    let written = std::fs::metadata(project.path("jobq.db-wal")).unwrap().len();
    assert!(written < 3 << 20, "{written} bytes of log for 1,201 jobs");
}

#[test]
fn an_error_with_one_id_does_not_stop_the_others() {
    let project = dead(0);
    let first = project.enqueue("echo", "1", &[]);
    let second = project.enqueue("echo", "2", &[]);
    let output = project.jobq(&["cancel", &first, "nobody", &second]);
    assert_eq!(output.code, 3, "{output:?}");
    assert_eq!(project.show(&second)["status"], "cancelled");
    let output = project.jobq(&["cancel", &second, "nobody"]);
    assert_eq!(output.code, 4, "the first problem decides: {output:?}");
    assert_eq!(project.jobq(&["retry", &first, &second]).code, 0);
}

#[test]
fn a_dry_run_with_ids_changes_nothing_and_reports_those_that_cannot_be_changed() {
    let project = dead(3);
    let ids: Vec<String> = (1..=3).map(|seq| id_of(&project, seq)).collect();
    let cancel = project.jobq(&["cancel", "--dry-run", &ids[0], &ids[1]]);
    assert_eq!(cancel.code, 4, "{cancel:?}");
    assert!(cancel.stderr.contains(&format!("job {} is dead and cannot be cancelled", ids[0])), "{cancel:?}");
    assert_eq!(cancel.stdout, "would cancel 0 jobs\n");
    for operation in ["retry", "delete"] {
        let reported = json(&project, &[operation, "--dry-run", &ids[0], &ids[2]]);
        assert_eq!(
            (&reported["matched"], &reported["first"]),
            (&2.into(), &serde_json::json!([ids[0], ids[2]])),
            "{operation}"
        );
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'dead'"), 4);
}

#[test]
fn an_id_may_be_given_in_uppercase() {
    let project = dead(1);
    let id = id_of(&project, 2);
    let output = project.jobq(&["retry", &id[..13].to_uppercase(), "-o", "json"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(project.show(&id)["status"], "pending");
}

#[test]
fn a_deletion_by_id_empties_the_write_ahead_log() {
    let project = dead(3);
    // While this connection is open, no command deletes the write-ahead log.
    let open = project.sql();
    open.execute_batch("SELECT 1 FROM jobs").unwrap();
    let log = || std::fs::metadata(project.path("jobq.db-wal")).unwrap().len();
    let id = id_of(&project, 2);
    assert_eq!(project.jobq(&["cancel", &id_of(&project, 1)]).code, 4);
    project.sql().execute("UPDATE jobs SET error = 'again' WHERE seq = 3", []).unwrap();
    assert!(log() > 0);
    assert_eq!(project.jobq(&["delete", "--dry-run", &id]).code, 0);
    assert!(log() > 0);
    assert_eq!(project.jobq(&["delete", &id]).code, 0);
    assert_eq!(log(), 0);
}

fn id_of(project: &TestProject, seq: i64) -> String {
    project.sql().query_row("SELECT id FROM jobs WHERE seq = ?1", [seq], |row| row.get(0)).unwrap()
}
