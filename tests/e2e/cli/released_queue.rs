//! Queues saved from earlier releases by `tests/support/upgrade/capture` can be upgraded, and their jobs finish.

use std::fs;

use jobq_harness::{Backend, postgres, repository};

use crate::project::{Server, TestProject};
use crate::scripts::compile_engine;

/// Restores a saved queue. On PostgreSQL, each `test` gets a schema of its own.
fn restore(release: &str, test: &str) -> TestProject {
    let fixtures = repository().join("tests/support/upgrade").join(release);
    let saved_schema = format!("release_{}", release.replace('.', "_"));
    let schema = format!("{saved_schema}_{test}");
    let server = (Backend::current() == Backend::Postgres).then(|| Server { url: postgres::url().to_owned(), schema });
    let project = TestProject::at(server, &fs::read_to_string(fixtures.join("jobq.toml")).unwrap());
    project.plugin("steps", "steps");
    fs::create_dir(project.path("effects")).unwrap();
    if let Some(Server { url, schema }) = &project.server {
        project.execute(&format!("DROP SCHEMA {schema} CASCADE"));
        let dump = fs::read_to_string(fixtures.join("postgres.sql")).unwrap();
        run_script(&project, url, &dump.replace(&saved_schema, schema));
    } else {
        fs::copy(fixtures.join("sqlite.db"), project.path("jobq.db")).unwrap();
    }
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

    let effects = fs::read_to_string(project.path("effects/all")).unwrap();
    assert!(effects.lines().count() == 1 && effects.contains(":slow"), "only the interrupted step reruns: {effects}");
    assert_eq!(["future", "dead"].map(|case| job(case)["status"].clone()), ["pending", "dead"]);
}
