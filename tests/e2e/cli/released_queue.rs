//! Queues saved from earlier releases, in `tests/support/upgrade/`, can be upgraded, and their jobs finish.

use std::fs;
use std::process::Stdio;

use jobq_harness::{Backend, eventually, postgres, repository};

use crate::project::{Server, TestProject};
use crate::scripts::compile_engine;

/// Restores a saved queue. On PostgreSQL, each `test` gets a schema of its own.
fn restore(release: &str, test: &str) -> TestProject {
    let schema = format!("{}_{test}", saved_schema(release));
    let server = (Backend::current() == Backend::Postgres).then(|| Server { url: postgres::url().to_owned(), schema });
    restore_at(server, release)
}

fn saved_schema(release: &str) -> String {
    format!("release_{}", release.replace(['.', '-'], "_"))
}

fn restore_at(server: Option<Server>, release: &str) -> TestProject {
    let fixtures = repository().join("tests/support/upgrade").join(release);
    let project = TestProject::at(server, &fs::read_to_string(fixtures.join("jobq.toml")).unwrap());
    project.plugin("steps", "steps");
    fs::create_dir(project.path("effects")).unwrap();
    if let Some(Server { url, schema }) = &project.server {
        project.execute(&format!("DROP SCHEMA {schema} CASCADE"));
        let dump = fs::read_to_string(fixtures.join("postgres.sql")).unwrap();
        run_script(&project, url, &dump.replace(&saved_schema(release), schema));
    } else {
        fs::copy(fixtures.join("sqlite.db"), project.path("jobq.db")).unwrap();
    }
    // The report of the killed daemon must not look recent, whatever this machine's clock says.
    project.execute(&format!("UPDATE jobs__daemons SET seen_at = {}", project.instant(0)));
    project
}

/// Runs SQL on PostgreSQL from a file, because it may be too long for an argument.
fn run_script(project: &TestProject, url: &str, sql: &str) {
    let file = project.path("script.sql");
    fs::write(&file, sql).unwrap();
    let output = postgres::psql().args([url, "--set=ON_ERROR_STOP=1", "--file"]).arg(file).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn run(project: &TestProject, args: &[&str]) -> String {
    let output = project.jobq(args);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout.trim_end().to_owned()
}

#[gate_test]
fn the_jobs_of_schema_1_finish() {
    // This format is older than the support for PostgreSQL.
    let project = restore_at(None, "schema-1");
    project.plugin("answers", "answers").plugin("sleep", "sleep").plugin("once", "sleep");
    project.assert_exit(&["migrate"], 0, "upgrading the queue from schema version 1 to");
    assert!(!project.jobq(&["migrate"]).stderr.contains("upgrading"));
    let id = |key: &str| {
        let query = "SELECT id FROM jobs WHERE unique_key = ?1";
        project.sql().query_row(query, [key], |row| row.get::<_, String>(0)).unwrap()
    };
    assert!(run(&project, &["logs", &id("completed")]).contains("a line on stdout"));

    run(&project, &["retry", &id("failed"), &id("cancelled")]);
    let _daemon = project.daemon();
    // Both were running. The format stored no rules, so the settings of their types decide.
    project.await_status(&id("running"), "failed");
    project.await_status(&id("once"), "dead");
    for key in ["pending", "failed", "cancelled"] {
        project.await_status(&id(key), "completed");
    }
    assert_eq!(["future", "dead"].map(|key| project.show(&id(key))["status"].clone()), ["pending", "dead"]);
}

#[gate_test]
fn the_jobs_and_the_pushed_plugin_of_schema_16_finish() {
    let project = restore("schema-16", "jobs");
    let settings = fs::read_to_string(repository().join("tests/support/upgrade/schema-16/jobq.toml")).unwrap();
    project.configure(&format!("{settings}\n[jobs.\"shop.*\"]\ntimeout = \"5m\"\n"));
    run(&project, &["migrate"]);
    let id = |case: &str| run(&project, &["list", "-q", "--tag", &format!("case={case}")]);
    assert_eq!(project.enqueue("work", "[]", &["--key", "later"]), id("future"));
    assert!(run(&project, &["logs", &id("completed")]).contains("a line on stdout"));

    run(&project, &["retry", &id("failed")]);
    let daemon = project.daemon();
    assert_eq!(project.await_status(&id("deployed"), "completed")["result"], r#""pushed""#);
    project.await_status(&id("running"), "failed");
    assert_eq!(["blocked", "orphan"].map(|case| project.show(&id(case))["status"].clone()), ["pending", "cancelled"]);
    run(&project, &["resume", "held"]);
    run(&project, &["retry", &id("running"), &id("held")]);
    for case in ["running", "failed", "paused", "blocked", "held", "orphan"] {
        project.await_status(&id(case), "completed");
    }
    daemon.stop();
    assert_only_the_interrupted_step_ran(&project);
}

#[gate_test]
fn the_jobs_of_0_1_0_finish() {
    finish_jobs(&restore("0.1.0", "jobs"));
}

#[gate_test]
fn the_jobs_of_0_2_0_finish() {
    finish_jobs(&restore("0.2.0", "jobs"));
}

#[gate_test]
fn a_deployment_of_0_2_0_keeps_its_secret_its_schedule_and_its_waiting_job() {
    finish_deployed_job(&restore("0.2.0", "deployed"));
}

#[test]
fn the_jobs_of_0_3_0_finish() {
    finish_jobs(&restore("0.3.0", "jobs"));
}

#[test]
fn a_deployment_of_0_3_0_keeps_its_secret_its_schedule_and_its_waiting_job() {
    finish_deployed_job(&restore("0.3.0", "deployed"));
}

#[gate_test]
fn the_jobs_of_0_4_0_finish() {
    finish_jobs(&restore("0.4.0", "jobs"));
}

#[test]
fn a_deployment_of_0_4_0_keeps_its_secret_its_schedule_and_its_waiting_job() {
    finish_deployed_job(&restore("0.4.0", "deployed"));
}

#[test]
fn a_backup_leaves_an_older_queue_as_it_is() {
    let project = restore_at(None, "schema-1");
    run(&project, &["backup", "copy.db"]);
    for file in ["jobq.db", "copy.db"] {
        let connection = rusqlite::Connection::open(project.path(file)).unwrap();
        assert_eq!(connection.query_row("SELECT version FROM jobq_queues", [], |row| row.get(0)), Ok(1), "{file}");
    }
}

#[gate_test]
fn a_migration_that_is_killed_can_be_run_again() {
    let project = restore_at(None, "schema-1");
    // The first migration updates the job that is due later. The trigger writes more than SQLite's cache holds, so that
    // uncommitted pages reach the log, and then never ends.
    project.execute(
        "PRAGMA journal_mode = wal;
         CREATE TABLE filler (bytes);
         CREATE TRIGGER stall AFTER UPDATE ON jobs BEGIN
           INSERT INTO filler VALUES (zeroblob(20000000));
           SELECT count(*) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT i FROM n);
         END",
    );
    let jobs = project.count("SELECT count(*) FROM jobs");
    let mut migration = project.command(&["migrate"]).stderr(Stdio::null()).spawn().unwrap();
    let log_len = || project.path("jobq.db-wal").metadata().map_or(0, |file| file.len());
    eventually("uncommitted pages in the log", || (log_len() > 1 << 20).then_some(()));
    migration.kill().unwrap();
    migration.wait().unwrap();

    assert_eq!(project.count("SELECT version FROM jobq_queues"), 1);
    project.execute("DROP TRIGGER stall");
    run(&project, &["migrate"]);
    assert_eq!(run(&project, &["list", "-q"]).lines().count() as i64, jobs);
}

fn finish_deployed_job(project: &TestProject) {
    compile_engine();
    let _daemon = project.daemon_with(&[("JOBQ_SECRET_KEY", &"5".repeat(64))]);
    assert!(run(project, &["schedule", "list"]).contains("stocktaking"));

    let id = run(project, &["list", "-q", "--tag", "case=deployed"]);
    run(project, &["signal", &id, "paid", "42"]);
    let job = project.await_status(&id, "completed");
    assert_eq!(job["result"], r#"{"ran":[],"failure":"RangeError: declined","paid":42,"hasSecret":true}"#);
}

/// Checks the saved jobs that every release has, and runs the unfinished ones.
fn finish_jobs(project: &TestProject) {
    run(project, &["migrate"]);
    // This adds no job, because a saved job still holds the key.
    let future = project.enqueue("work", "[]", &["--key", "later"]);
    let id = |case: &str| run(project, &["list", "-q", "--tag", &format!("case={case}")]);
    let job = |case: &str| project.show(&id(case));
    assert_eq!(future, id("future"));
    for status in ["completed", "dead", "failed", "cancelled", "running"] {
        assert_eq!(job(status)["status"], status);
    }
    assert_eq!(job("completed")["result"], r#"["awake","awake"]"#);
    assert!(run(project, &["logs", &id("completed")]).contains("awake"));
    assert!(run(project, &["schedule", "list"]).contains("yearly"));

    run(project, &["retry", &id("failed"), &id("cancelled")]);
    let daemon = project.daemon();
    // The job that was running loses its attempt, and then stays `failed` because its backoff is an hour.
    project.await_status(&id("running"), "failed");
    for case in ["signal", "join", "paused", "blocked"] {
        assert_eq!(job(case)["status"], "pending", "{case}");
    }
    run(project, &["resume", "held"]);
    run(project, &["signal", &id("signal"), "go", "42"]);
    run(project, &["retry", &id("running")]);
    for case in ["running", "join", "paused", "blocked", "failed", "cancelled"] {
        project.await_status(&id(case), "completed");
    }
    assert_eq!(project.await_operations(&id("signal"))[1], "42");
    daemon.stop();

    assert_only_the_interrupted_step_ran(project);
    assert_eq!(["future", "dead"].map(|case| job(case)["status"].clone()), ["pending", "dead"]);
}

fn assert_only_the_interrupted_step_ran(project: &TestProject) {
    let effects = fs::read_to_string(project.path("effects/all")).unwrap();
    assert!(effects.lines().count() == 1 && effects.contains(":slow"), "{effects}");
}
