//! A handler waits for the results of its children, and of the parents that it has a grant for.

use serde_json::{Value, json};

use crate::project::TestProject;

/// The daemon has a single slot. No worker serves `stuck`, so its jobs stay pending.
const SETTINGS: &str = "[worker]\nconcurrency = 1\n[defaults]\nbackoff = { base = '0s', max = '0s' }\n\
    [jobs.stuck]\nhandler = 'external'\n[jobs.steps]\nenqueue = ['echo', 'answers', 'steps', 'stuck']\n";

fn project() -> TestProject {
    let project = TestProject::new(SETTINGS);
    project.plugin("steps", "steps").plugin("echo", "echo").plugin("answers", "answers");
    project
}

fn spawn(name: &str, job_type: &str, payloads: &[Value]) -> Value {
    json!({ "op": "spawn", "name": name, "type": job_type, "payloads": payloads })
}

/// Returns an operation that waits for the jobs that the previous operation returned.
fn join() -> Value {
    json!({ "op": "join", "name": "all" })
}

fn join_ids(ids: &[&str]) -> Value {
    json!({ "op": "join", "name": "all", "ids": ids })
}

fn start(project: &TestProject, ops: &[Value], flags: &[&str]) -> String {
    project.enqueue("steps", &json!(ops).to_string(), flags)
}

/// Returns one field of each job in the outcome of a `join`.
fn column(outcome: &str, field: &str) -> Vec<Value> {
    let jobs: Vec<Value> = serde_json::from_str(outcome).unwrap_or_else(|_| panic!("{outcome}"));
    jobs.iter().map(|job| job[field].clone()).collect()
}

fn awaited(job: &Value) -> Vec<&str> {
    job["wait"]["jobs"].as_array().unwrap().iter().map(|job| job["id"].as_str().unwrap()).collect()
}

#[test]
fn a_parent_wakes_once_and_gets_the_results_in_order_in_every_attempt() {
    let project = project();
    let numbers: Vec<Value> = (0..20).map(Value::from).collect();
    let id = start(&project, &[spawn("s", "echo", &numbers), join(), json!({ "op": "fail", "attempt": 1 })], &[]);
    project.assert_exit(&["run", "--drain"], 0, "no job is left");
    let results = project.await_operations(&id);
    assert_eq!(column(&results[1], "id"), results[0].split(' ').collect::<Vec<_>>());
    assert_eq!(column(&results[1], "result"), numbers.iter().map(Value::to_string).collect::<Vec<_>>());
    let job = project.show(&id);
    let outcomes: Vec<&Value> = job["attempts_log"].as_array().unwrap().iter().map(|it| &it["outcome"]).collect();
    assert_eq!(outcomes, ["snoozed", "failed", "completed"]);
}

#[test]
fn dead_and_cancelled_children_are_values() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[spawn("s", "answers", &[json!({ "do": "fatal", "message": "no" })]), join()], &[]);
    let outcome = &project.await_operations(&id)[1];
    assert_eq!(
        ["status", "result", "error"].map(|it| column(outcome, it)),
        [[json!("dead")], [Value::Null], [json!("no")]]
    );

    let id = start(&project, &[spawn("s", "stuck", &[json!(1)]), join()], &[]);
    project.assert_exit(&["cancel", awaited(&project.await_wait(&id, "all"))[0]], 0, "");
    assert_eq!(column(&project.await_operations(&id)[1], "status"), ["cancelled"]);
}

#[test]
fn the_commands_say_which_jobs_are_awaited() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[spawn("s", "stuck", &[json!(1), json!(2), json!(3)]), join()], &[]);
    project.jobq(&["cancel", awaited(&project.await_wait(&id, "all"))[0]]);
    let job = project.show(&id);
    assert_eq!([&job["wait"]["total"], &job["wait"]["unfinished"]], [3, 2]);
    assert_eq!((&job["steps"][1]["state"], &job["parents"]), (&json!("waiting"), &json!([])));
    for command in [&["why", &id][..], &["show", &id], &["list", "--type", "steps"]] {
        let text = project.jobq(command).stdout;
        assert!(text.contains("2 of 3 jobs in the step `all`"), "{command:?}: {text}");
    }
    assert!(project.jobq(&["why", &id]).stdout.contains(awaited(&job)[0]));
}

#[gate_test]
fn cancelling_a_waiting_job_cancels_the_children_that_it_awaits() {
    let project = project();
    let _daemon = project.daemon();
    let inner = json!([spawn("s", "stuck", &[json!(1)]), join()]);
    let id = start(&project, &[spawn("detached", "stuck", &[json!(2)]), spawn("s", "steps", &[inner]), join()], &[]);
    let parent = project.await_wait(&id, "all");
    let child = project.await_wait(awaited(&parent)[0], "all");
    project.assert_exit(&["cancel", &id], 0, "");
    for id in [&id, awaited(&parent)[0], awaited(&child)[0]] {
        assert_eq!(project.show(id)["status"], "cancelled");
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 1, "the detached job");
}

#[gate_test]
fn the_result_of_a_parent_needs_a_grant_that_a_reload_can_add() {
    let project = project();
    let mut daemon = project.daemon();
    let parent = project.enqueue("echo", r#"{"n": 1}"#, &[]);
    let read = |flags: &[&str]| start(&project, &[join_ids(&[&parent, &parent])], flags);
    let refused = project.await_death(&read(&["--after", &parent]));
    assert!(refused.contains("read_results"), "{refused}");

    project.configure(&format!("{SETTINGS}read_results = ['echo']"));
    daemon.signal("HUP");
    daemon.await_line("settings reloaded; changed: type `steps`");
    assert_eq!(column(&project.await_operations(&read(&["--after", &parent]))[0], "result"), [r#"{"n": 1}"#; 2]);
    assert!(
        project.await_death(&read(&[])).contains("not a child or a dependency"),
        "the grant only applies to parents"
    );
}

#[test]
fn retention_keeps_a_child_until_its_parent_has_completed() {
    let project = project();
    let hold = json!({ "op": "signal", "name": "hold" });
    let children = spawn("s", "echo", &[json!(7)]);
    let id = start(&project, &[children, hold], &[]);
    project.assert_exit(&["run", "--drain"], 0, "left: 1 due later");
    project.assert_exit(&["cleanup", "--older-than", "0s"], 0, "");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'echo'"), 1);
    project.assert_exit(&["signal", &id, "hold"], 0, "sent");
    project.assert_exit(&["run", "--drain"], 0, "no job is left");
    project.assert_exit(&["cleanup", "--older-than", "0s"], 0, "");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'echo'"), 0);
}

#[gate_test]
fn other_jobs_cannot_be_awaited_and_the_refusal_stores_nothing() {
    let project = project();
    let _daemon = project.daemon();
    let holder = project.enqueue("stuck", "1", &["--key", "k"]);
    let enqueue = |key: Option<&str>| json!({ "op": "enqueue", "type": "stuck", "payload": 1, "key": key });
    let held = json!({ "op": "step", "name": "s", "ops": [enqueue(Some("k"))] });
    for (ops, message) in [
        (vec![join_ids(&[&holder])], &*holder),
        (vec![join_ids(&["unknown"])], "unknown"),
        (vec![held, join()], &holder),
        (vec![enqueue(None), join()], "commit"),
    ] {
        let id = start(&project, &ops, &[]);
        let refusal = project.await_death(&id);
        assert!(refusal.starts_with("wait `all` was refused") && refusal.contains(message), "{refusal}");
        assert!(project.show(&id)["steps"].as_array().unwrap().iter().all(|step| step["name"] != "all"));
    }
}
