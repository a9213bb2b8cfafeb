//! Steps in a daemon: what a retry skips, and how long the results are kept.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;

use jobq_harness::eventually;
use serde_json::{Value, json};

use crate::project::TestProject;

const DEFAULTS: &str = "[worker]\nlease = \"1h\"\n[defaults]\nbackoff = { base = \"0s\", max = \"0s\" }\n";

/// Returns a project whose type `steps` has a directory to record its effects in, and the settings in `more`.
fn project(more: &str) -> TestProject {
    let dirs = "dirs = [{ host = \"trace\", guest = \"/trace\", write = true }]";
    let project = TestProject::new(&format!("{DEFAULTS}[jobs.steps]\n{dirs}\n{more}\n"));
    fs::create_dir(project.path("trace")).unwrap();
    project.plugin("steps", "steps");
    project
}

fn run(name: &str) -> Value {
    json!({ "op": "run", "name": name, "to": "/trace/all", "ms": 0 })
}

fn begin(name: &str) -> Value {
    json!({ "op": "begin", "name": name })
}

fn finish(name: &str, value: &str) -> Value {
    json!({ "op": "finish", "name": name, "value": value })
}

fn fail(attempt: u32) -> Value {
    json!({ "op": "fail", "attempt": attempt })
}

fn sleep() -> Value {
    json!({ "op": "sleep", "ms": 60_000 })
}

/// The effects so far, each as `STEP ATTEMPT INTERRUPTED`.
fn effects(project: &TestProject) -> Vec<String> {
    let text = fs::read_to_string(project.path("trace/all")).unwrap_or_default();
    text.lines().map(|line| line.split_once(':').unwrap().1.to_owned()).collect()
}

fn results(job: &Value) -> Vec<String> {
    serde_json::from_str(job["result"].as_str().unwrap()).unwrap()
}

/// Name and state of each step.
fn states(job: &Value) -> Vec<(&str, &str)> {
    let steps = job["steps"].as_array().unwrap();
    steps.iter().map(|step| (step["name"].as_str().unwrap(), step["state"].as_str().unwrap())).collect()
}

#[test]
fn a_retry_skips_the_steps_that_are_done() {
    let project = project("keep_steps = false");
    let daemon = project.daemon();
    let payload = json!([run("a"), run("b"), fail(1), run("c"), { "op": "trap", "attempt": 2 }, run("d")]).to_string();
    let id = project.enqueue("steps", &payload, &[]);
    let job = project.await_status(&id, "completed");
    assert_eq!(effects(&project), ["a 1 0", "b 1 0", "c 2 0", "d 3 0"]);
    assert_eq!(job["steps"], json!([]), "they are deleted with the completion");
    assert_eq!(project.count("SELECT count(*) FROM jobs__steps"), 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE has_steps"), 0);
    daemon.stop();
}

#[test]
fn a_snoozed_job_goes_on_after_the_snooze() {
    let project = project("");
    let daemon = project.daemon();
    let payload = json!([run("a"), { "op": "snooze", "name": "sleep" }, run("b")]).to_string();
    let id = project.enqueue("steps", &payload, &["--max-attempts", "1"]);
    let job = project.await_status(&id, "completed");
    assert_eq!(results(&job), ["a", "awake", "b"]);
    assert_eq!((effects(&project), job["attempts"].as_i64()), (vec!["a 1 0".to_owned(), "b 1 0".to_owned()], Some(1)));
    daemon.stop();
}

#[test]
fn kept_steps_stay_until_the_job_is_deleted() {
    let project = project("");
    let daemon = project.daemon();
    let id = project.enqueue("steps", &json!([run("a")]).to_string(), &[]);
    let job = project.await_status(&id, "completed");
    let step = &job["steps"][0];
    assert_eq!((step["name"].as_str(), step["state"].as_str()), (Some("a"), Some("finished")), "{job}");
    assert_eq!((&step["attempt"], &step["attempts"], &step["interrupted"]), (&1.into(), &1.into(), &0.into()));
    assert_eq!((&step["size_bytes"], step["digest"].as_str().unwrap().len()), (&1.into(), 64));
    assert_eq!(project.jobq(&["delete", &id]).code, 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs__steps"), 0);
    daemon.stop();
}

#[test]
fn a_killed_daemon_leaves_an_interrupted_step_that_the_next_one_repeats() {
    let project = project("");
    let daemon = project.daemon();
    let payload = json!([begin("a"), finish("a", "1"), begin("b"), sleep()]).to_string();
    let id = project.enqueue("steps", &payload, &[]);
    eventually("the second step to begin", || (states(&project.show(&id)).len() == 2).then_some(()));
    assert_eq!(states(&project.show(&id)), [("a", "finished"), ("b", "running")]);
    daemon.kill();
    let edited = json!([begin("a"), begin("b"), finish("b", "2")]).to_string();
    project.execute(&format!("UPDATE jobs SET payload = '{edited}'"));
    let next = project.daemon();
    let job = project.await_status(&id, "completed");
    assert_eq!(results(&job), ["1", "interrupted 1", "ok"]);
    next.stop();
}

#[test]
fn a_cancelled_job_stores_no_more_steps() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let project = project(&format!("http = [\"{origin}\"]\ntimeout = \"1h\""));
    let daemon = project.daemon();
    let request = json!({ "op": "run", "name": "a", "to": origin, "ms": 0 });
    let id = project.enqueue("steps", &json!([request]).to_string(), &[]);

    // The step can't finish until its request is answered.
    let (mut connection, _) = eventually("the step's request", || listener.accept().ok());
    connection.set_nonblocking(false).unwrap();
    connection.read_exact(&mut [0]).unwrap();
    assert_eq!(project.jobq(&["cancel", &id]).code, 0);
    connection.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").unwrap();

    eventually("the guest to end", || project.show(&id)["attempts_log"][0]["fuel"].as_u64());
    assert_eq!(states(&project.show(&id)), [("a", "interrupted")]);
    daemon.stop();
}

#[test]
fn a_job_that_has_left_its_history_goes_on_once_its_path_is_restored() {
    let project = project("");
    let daemon = project.daemon();
    let original = json!([run("a"), run("b"), fail(1), run("c")]);
    let id = project.enqueue("steps", &original.to_string(), &["--max-attempts", "1"]);
    project.await_status(&id, "dead");
    let retry_with = |operations: &Value, status| {
        project.execute(&format!("UPDATE jobs SET payload = '{operations}'"));
        assert_eq!(project.jobq(&["retry", &id]).code, 0);
        project.await_status(&id, status)
    };

    let job = retry_with(&json!([run("a"), run("renamed"), run("c")]), "dead");
    assert!(job["error"].as_str().unwrap().contains("came to step `renamed` without reaching `b`"), "{job}");
    retry_with(&original, "completed");
    let steps: String = effects(&project).iter().map(|effect| &effect[..1]).collect();
    assert_eq!(steps, "abc");
    daemon.stop();
}

/// A step that fails `times` times.
fn flaky(name: &str, times: u32) -> Value {
    json!({ "op": "step", "name": name, "ops": [{ "op": "throw", "times": times }] })
}

#[test]
fn each_step_has_its_own_tries_which_do_not_count_against_the_job() {
    let project = project("max_attempts = 3");
    let daemon = project.daemon();
    let id = project.enqueue("steps", &json!([flaky("a", 2), flaky("b", 2), flaky("c", 3)]).to_string(), &[]);
    let job = project.await_status(&id, "dead");
    assert_eq!(states(&job), [("a", "finished"), ("b", "finished"), ("c", "failed")]);
    assert_eq!((&job["attempts"], &job["steps"][2]["failures"]), (&json!(1), &json!(3)));
    daemon.stop();
}

#[test]
fn a_backoff_suspends_the_job_until_an_operator_ends_it() {
    let project = project("backoff = { base = \"1h\", max = \"1h\" }");
    let mut daemon = project.daemon();
    let id = project.enqueue("steps", &json!([flaky("a", 1)]).to_string(), &[]);
    let line = daemon.await_line(&format!("step failed, retry scheduled job={id}"));
    assert!(line.contains("step=\"a\"") && line.contains("Error: as it was asked to"), "{line}");
    eventually("the backoff", || (project.show(&id)["wait"]["kind"] == "backoff").then_some(()));
    project.assert_exit(&["retry", &id], 4, &format!("`jobq why {id}` shows"));
    let why = project.jobq(&["why", &id]).stdout;
    assert!(why.contains("(Error: as it was asked to)") && why.contains("the next try of the step `a`"), "{why}");
    assert_eq!(project.jobq(&["edit", &id, "--in", "0s"]).code, 0);
    assert_eq!(results(&project.await_status(&id, "completed")), ["after 1 tries"]);
    daemon.stop();
}

#[test]
fn a_retry_that_keeps_a_failure_names_the_step_to_start_from() {
    let project = project("max_attempts = 1");
    let daemon = project.daemon();
    let saga = json!([{ "op": "try", "ops": [flaky("ship", 1)], "catch": [run("refund")], "rethrow": true }]);
    let id = project.enqueue("steps", &saga.to_string(), &[]);
    project.await_status(&id, "dead");
    let retried = project.jobq(&["retry", &id]);
    assert!(retried.stderr.contains(&format!("`jobq retry {id} --from ship`")), "{retried:?}");
    let job = project.await_status(&id, "dead");
    assert_eq!((&job["steps"][0]["attempts"], effects(&project).len()), (&json!(1), 1));
    daemon.stop();
}

#[gate_test]
fn a_manual_retry_can_start_over_or_at_a_step() {
    for (flags, expected) in [(&[][..], "d"), (&["--from", "b"], "bcd"), (&["--fresh"], "abcd")] {
        let project = project("");
        let daemon = project.daemon();
        let payload = json!([run("a"), run("b"), run("c"), fail(1), run("d")]).to_string();
        let id = project.enqueue("steps", &payload, &["--max-attempts", "1"]);
        project.await_status(&id, "dead");
        let unknown = project.jobq(&["retry", &id, "--from", "z"]);
        assert_eq!(unknown.code, 3, "{unknown:?}");
        assert!(unknown.stderr.contains("has no step `z`") && unknown.stderr.contains("its steps are `a`, `b`, `c`"));
        assert_eq!(project.jobq(&[&["retry", &id][..], flags].concat()).code, 0);
        project.await_status(&id, "completed");
        let again: String = effects(&project)[3..].iter().map(|effect| &effect[..1]).collect();
        assert_eq!(again, expected);
        daemon.stop();
    }
}

#[test]
fn a_sleep_snoozes_the_job_without_using_an_attempt() {
    let project = project("max_attempts = 1");
    let daemon = project.daemon();
    let wait = |name: &str, ms: u64| json!({ "op": "wait", "name": name, "ms": ms });
    let operations = json!([run("before"), wait("short", 1), run("between"), wait("long", u64::MAX), run("after")]);
    let id = project.enqueue("steps", &operations.to_string(), &[]);
    let job = eventually("the second sleep", || {
        Some(project.show(&id)).filter(|job| states(job).len() == 4 && job["status"] != "running")
    });
    daemon.stop();
    assert_eq!(job["status"], "pending");
    assert_eq!(effects(&project), ["before 1 0", "between 1 0"]);
}

#[test]
fn a_hundred_steps_outlast_the_timeout_and_none_is_repeated() {
    let project = project("timeout = '5s'\nmax_attempts = 1");
    let _daemon = project.daemon();
    let slow = |number: u32| json!({ "op": "run", "name": number.to_string(), "to": "/trace/all", "ms": 55 });
    let id = project.enqueue("steps", &Value::from_iter((0..100).map(slow)).to_string(), &[]);
    project.await_status(&id, "completed");
    assert_eq!(effects(&project), Vec::from_iter((0..100).map(|number| format!("{number} 1 0"))));
}

#[test]
fn max_attempts_counts_the_failures_since_the_last_finished_step() {
    let project = project("max_attempts = 2");
    let _daemon = project.daemon();
    let steady = json!([run("a"), fail(1), run("b"), fail(2), run("c"), fail(3), run("d")]);
    let id = project.enqueue("steps", &steady.to_string(), &[]);
    assert_eq!(project.await_status(&id, "completed")["attempts"], 4);

    let stalled = json!([run("a"), fail(1), run("b"), fail(2), fail(3), run("c")]).to_string();
    let id = project.enqueue("steps", &stalled, &[]);
    assert_eq!(project.await_status(&id, "dead")["attempts"], 3);
    let id = project.enqueue("steps", &stalled, &["--max-attempts", "1"]);
    assert_eq!(project.await_status(&id, "dead")["attempts"], 1);
}

#[test]
fn a_compiled_handler_is_not_suspended_with_a_file_open_for_writing() {
    let project = project("");
    let _daemon = project.daemon();
    let payload = json!([{ "op": "hold", "path": "/trace/rows" }, { "op": "wait", "name": "nap", "ms": 3_600_000 }]);
    let error = project.await_death(&project.enqueue("steps", &payload.to_string(), &[]));
    assert!(error.contains("/trace/rows is open for writing"), "{error}");
}

#[test]
fn a_handler_can_withhold_its_result() {
    let project = project("");
    let _daemon = project.daemon();
    let id = project.enqueue("steps", r#"[{"op": "withhold", "reason": "it is a cycle"}]"#, &[]);
    let job = project.await_status(&id, "completed");
    assert_eq!(
        (&job["result"], &job["error"]),
        (&Value::Null, &json!("the result is withheld, because it is a cycle"))
    );
}
