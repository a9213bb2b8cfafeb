//! A job that is enqueued inside a step exists exactly once if the step finished, and not at all if it didn't (I21).

use jobq_harness::eventually;
use serde_json::{Value, json};

use crate::project::TestProject;

fn project(more: &str) -> TestProject {
    let defaults = "[defaults]\nbackoff = { base = '0s', max = '0s' }\n[jobs.mail]\nhandler = 'external'";
    let project = TestProject::new(&format!("{defaults}\n[jobs.steps]\nenqueue = ['mail']\n{more}"));
    project.plugin("steps", "steps");
    project
}

/// Returns an operation that enqueues a mail without naming the step that owns it, as older guests do.
fn mail(to: &str) -> Value {
    json!({ "op": "enqueue", "type": "mail", "payload": to })
}

fn mail_in(step: Option<&str>, to: &str) -> Value {
    json!({ "op": "enqueue", "type": "mail", "payload": to, "owner": { "step": step } })
}

fn step(name: &str, ops: &[Value]) -> Value {
    json!({ "op": "step", "name": name, "ops": ops })
}

fn fail() -> Value {
    json!({ "op": "fail", "attempt": 1 })
}

/// Returns the payloads of all `mail` jobs, sorted.
fn mails(project: &TestProject) -> Vec<String> {
    let listed = project.jobq(&["list", "--type", "mail", "-o", "ndjson"]).stdout;
    let payload = |line| {
        let job = project.show(serde_json::from_str::<Value>(line).unwrap()["id"].as_str().unwrap());
        job["payload"].as_str().unwrap().trim_matches('"').to_owned()
    };
    let mut mails: Vec<String> = listed.lines().map(payload).collect();
    mails.sort();
    mails
}

fn run(project: &TestProject, ops: &[Value], flags: &[&str], status: &str) -> Value {
    project.await_status(&project.enqueue("steps", &json!(ops).to_string(), flags), status)
}

#[test]
fn it_survives_a_sleep_and_a_retry() {
    let project = project("");
    let _daemon = project.daemon();
    let ops = [
        step("old", &[mail("a")]),
        step("new", &[mail_in(Some("new"), "b")]),
        mail("outside"),
        json!({ "op": "snooze", "name": "sleep" }),
        step("interrupted", &[mail("c"), fail()]),
    ];
    let job = run(&project, &ops, &[], "completed");
    assert_eq!(mails(&project), ["a", "b", "c", "outside"]);
    let results: Vec<String> = serde_json::from_str(job["result"].as_str().unwrap()).unwrap();
    assert_eq!(project.show(&results[0])["payload"], "\"a\"", "the stored id is that of the job");
}

#[test]
fn only_finished_steps_commit_their_jobs() {
    let project = project("");
    let _daemon = project.daemon();
    let begin = |name: &str| json!({ "op": "begin", "name": name });
    let overlapping = [
        begin("done"),
        begin("failed"),
        mail_in(Some("done"), "done"),
        mail_in(Some("failed"), "failed"),
        mail_in(None, "outside"),
        json!({ "op": "finish", "name": "done", "value": "" }),
    ];
    let dying = [&overlapping[..], &[fail()]].concat();
    let dry_run = project.jobq(&["plugin", "run", "plugins/steps.wasm", &json!(dying).to_string()]).stderr;
    for line in ["would enqueue mail \"done", "its step did not finish: mail \"failed", "not complete: mail \"outside"]
    {
        assert!(dry_run.contains(line), "{dry_run}");
    }
    let dead = run(&project, &dying, &["--max-attempts", "1"], "dead");
    assert_eq!(mails(&project), ["done"]);
    let completed = run(&project, &overlapping, &[], "completed");
    assert_eq!(mails(&project), ["done", "done", "outside"]);
    assert!(project.jobq(&["logs", completed["id"].as_str().unwrap()]).stdout.contains("their step didn't finish: 1"));
    let id = dead["id"].as_str().unwrap();
    assert_eq!(project.jobq(&["retry", id, "--fresh"]).code, 0);
    project.await_status(id, "completed");
    assert_eq!(mails(&project), ["done", "done", "done", "outside", "outside"], "a forgotten step enqueues again");
}

#[test]
fn it_can_wait_for_a_job_of_an_earlier_step_but_not_for_one_that_does_not_exist_yet() {
    let project = project("");
    let _daemon = project.daemon();
    let child =
        json!({ "op": "enqueue", "type": "mail", "payload": "child", "owner": { "step": "child" }, "after": true });
    let job =
        run(&project, &[mail("early"), step("child", std::slice::from_ref(&child))], &["--max-attempts", "1"], "dead");
    assert!(job["error"].as_str().unwrap().contains("which was enqueued outside the step"), "{job}");
    run(&project, &[step("parent", &[mail("parent")]), step("child", &[child, fail()])], &[], "completed");
    assert_eq!(mails(&project), ["child", "parent"]);
    assert_eq!(project.count("SELECT count(*) FROM jobs__after"), 1);
}

#[test]
fn a_job_that_never_completes_cannot_fill_the_queue() {
    let project = project("follow_ups = { max_pending = 3 }");
    let _daemon = project.daemon();
    let mut operations = Vec::new();
    for name in ["a", "b", "c", "d"] {
        operations.push(step(name, &[mail(name)]));
        operations.push(json!({ "op": "snooze", "name": format!("after {name}") }));
    }
    operations.push(json!({ "op": "signal", "name": "never" }));
    let denied = "SELECT count(*) FROM jobs__logs WHERE message LIKE '%`follow_ups.max_pending` allows (3)%'";
    // The daemon reuses its count of the backlog for a while, so the first jobs may get all of theirs through.
    eventually("a job to be denied", || {
        project.enqueue("steps", &json!(operations).to_string(), &[]);
        (project.count(denied) > 0).then_some(())
    });
}
