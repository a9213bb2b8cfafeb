//! `jobq enqueue --after`: jobs that wait for others.

use std::fs;

use serde_json::json;

use crate::project::{CommandOutput, TestProject};

fn project() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo").plugin("answers", "answers");
    project
}

fn status(project: &TestProject, id: &str) -> String {
    project.show(id)["status"].as_str().unwrap().to_owned()
}

/// Enqueues the lines of a bulk file.
fn bulk(project: &TestProject, lines: &str) -> CommandOutput {
    fs::write(project.path("jobs.ndjson"), lines).unwrap();
    project.jobq(&["enqueue", "--bulk", "jobs.ndjson"])
}

#[gate_test]
fn a_graph_of_jobs_runs_from_its_top_to_its_bottom() {
    let project = project();
    let output = bulk(
        &project,
        r#"{"ref": "top", "type": "echo"}
{"ref": "left", "type": "echo", "after": ["top"]}
{"ref": "right", "type": "answers", "payload": {"do": "fatal", "message": "no"}, "after": ["top"]}
{"type": "echo", "after": ["left", "right"]}
{"type": "echo", "after": ["left"], "after_settled": ["right"]}"#,
    );
    assert_eq!(output.code, 0, "{output:?}");
    let ids: Vec<&str> = output.stdout.lines().collect();
    let shown = project.show(ids[3]);
    assert_eq!(shown["parents"][0], json!({"id": ids[1], "status": "pending", "dependency": "waiting"}));
    assert!(project.jobq(&["list"]).stdout.contains("waits for other jobs"));
    let drained = project.jobq(&["run", "--drain"]);
    assert_eq!(drained.code, 0, "{drained:?}");
    let ends: Vec<String> = ids.iter().map(|id| status(&project, id)).collect();
    assert_eq!(ends, ["completed", "completed", "dead", "cancelled", "completed"], "{drained:?}");
    let human_output = project.jobq(&["show", ids[3]]).stdout;
    assert!(human_output.contains(&format!("parent {} is dead", ids[2])), "{human_output}");
    assert!(human_output.contains(&format!("{} (dead)", ids[2])), "{human_output}");
}

#[test]
fn a_parent_may_be_named_by_the_beginning_of_its_id() {
    let project = project();
    let parent = project.enqueue("echo", "1", &["--in", "1h"]);
    let child = project.enqueue("echo", "2", &["--after", &parent[..30]]);
    assert_eq!(project.show(&parent)["children"][0]["id"], child.as_str());
}

#[test]
fn parents_that_cannot_complete_are_refused() {
    let project = project();
    let cancelled = project.enqueue("echo", "1", &[]);
    project.jobq(&["cancel", &cancelled]);
    let output = project.jobq(&["enqueue", "echo", "2", "--after", &cancelled]);
    assert_eq!(output.code, 4, "{output:?}");
    assert!(output.stderr.contains("is cancelled") && output.stderr.contains("--after-settled"), "{output:?}");
    let in_bulk = bulk(&project, &json!({ "type": "echo", "after": [cancelled] }).to_string());
    assert_eq!((in_bulk.code, in_bulk.stderr), (output.code, output.stderr));
    let output = project.jobq(&["enqueue", "echo", "2", "--after", "nothing"]);
    assert_eq!(output.code, 3, "{output:?}");
    assert!(output.stderr.contains("nothing"), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1);
}

#[test]
fn a_bulk_file_with_a_wrong_reference_adds_nothing() {
    let project = project();
    let output = bulk(
        &project,
        "{\"type\": \"echo\"}\n{\"type\": \"echo\", \"after\": [\"later\"]}\n{\"ref\": \"later\", \"type\": \"echo\"}",
    );
    assert_ne!(output.code, 0);
    assert!(output.stderr.contains("`later`"), "{output:?}");
    let output = bulk(&project, "{\"ref\": \"a\", \"type\": \"echo\"}\n{\"ref\": \"a\", \"type\": \"echo\"}");
    assert_eq!(output.code, 2, "{output:?}");
    assert!(output.stderr.contains("line 2") && output.stderr.contains("ref `a`"), "{output:?}");
    assert!(!project.path("jobq.db").exists() || project.count("SELECT count(*) FROM jobs") == 0);
}

#[test]
fn only_a_retry_by_id_runs_a_job_without_its_parent() {
    let project = project();
    let parent = project.enqueue("answers", r#"{"do": "fatal", "message": "no"}"#, &[]);
    let report = project.enqueue("echo", "{}", &["--after", &parent]);
    project.jobq(&["run", "--drain"]);
    let bulk = project.jobq(&["retry", "--status", "cancelled", "--type", "echo"]);
    assert!(bulk.stderr.contains("a parent didn't complete"), "{bulk:?}");
    assert_eq!(status(&project, &report), "cancelled");

    let by_id = project.jobq(&["retry", &report]);
    assert!(by_id.stderr.contains(&format!("it runs without its parent {parent}, which is dead")), "{by_id:?}");
    project.jobq(&["run", "--drain"]);
    assert_eq!(status(&project, &report), "completed");
}
