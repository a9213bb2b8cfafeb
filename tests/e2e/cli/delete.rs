//! `jobq delete`: by id and by filter.

use serde_json::Value;

use super::fixture;
use crate::project::TestProject;

fn rows(project: &TestProject, table: &str) -> i64 {
    project.count(&format!("SELECT count(*) FROM {table}"))
}

#[test]
fn finished_and_waiting_jobs_are_deleted_by_id_with_their_attempts_and_logs() {
    let (project, jobs) = fixture::project();
    let ids = [&jobs.pending, &jobs.completed, &jobs.failed, &jobs.dead, &jobs.cancelled];
    let output = project.jobq(&[&["delete"][..], &ids.map(String::as_str)].concat());
    assert_eq!((output.code, output.stdout.as_str()), (0, ""), "{output:?}");
    assert!(output.stderr.contains(&format!("{} was dead and is now deleted", jobs.dead)), "{output:?}");
    assert_eq!((rows(&project, "jobs"), rows(&project, "jobs__attempts"), rows(&project, "jobs__logs")), (1, 0, 0));
    assert_eq!(project.show(&jobs.running)["status"], "running");
}

#[test]
fn a_running_job_is_refused() {
    let (project, jobs) = fixture::project();
    let output = project.jobq(&["delete", &jobs.running, "nobody", &jobs.dead]);
    assert_eq!(output.code, 4, "the first error decides: {output:?}");
    assert!(output.stderr.contains(&format!("`jobq cancel {}`", jobs.running)), "{output:?}");
    assert_eq!(project.jobq(&["delete", &jobs.dead]).code, 3, "the others are deleted");
    let output = project.jobq(&["delete", "--status", "running"]);
    assert_eq!(output.code, 2, "{output:?}");
    assert_eq!(project.show(&jobs.running)["status"], "running");
}

#[gate_test]
fn a_filter_takes_finished_jobs_unless_it_names_other_states() {
    let (project, jobs) = fixture::project();
    let json = |args: &[&str]| -> Value {
        let output = project.jobq(&[args, &["-o", "json"]].concat());
        assert_eq!(output.code, 0, "{output:?}");
        serde_json::from_str(&output.stdout).unwrap()
    };
    assert_eq!(project.jobq(&["delete", "--error", ""]).code, 2, "probably an unset shell variable");
    assert_eq!(json(&["delete", "--all", "--dry-run"])["matched"], 3);
    assert_eq!(rows(&project, "jobs"), 6, "a dry run deletes nothing");
    assert_eq!(json(&["delete", "--type", "report", "--older-than", "1d"])["deleted"], 1);
    assert_eq!(json(&["delete", "--all"])["deleted"], 2);
    for id in [&jobs.pending, &jobs.running, &jobs.failed] {
        project.show(id);
    }
    assert_eq!(json(&["delete", "--status", "pending", "--status", "failed"])["deleted"], 2);
    assert_eq!(project.jobq(&["delete"]).code, 2);
}

#[test]
fn a_job_that_the_application_refers_to_is_kept() {
    let (project, jobs) = fixture::project();
    let refer =
        format!("CREATE TABLE invoices (job TEXT REFERENCES jobs(id)); INSERT INTO invoices VALUES ('{}')", jobs.dead);
    project.sql().execute_batch(&refer).unwrap();
    let output = project.jobq(&["delete", "--all"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "deleted 2 jobs\n"), "{output:?}");
    assert!(output.stderr.contains("skipped 1 job: table `invoices` refers"), "{output:?}");
    let output = project.jobq(&["delete", &jobs.dead]);
    assert_eq!(output.code, 4, "{output:?}");
    assert!(output.stderr.contains("invoices"), "{output:?}");
}
