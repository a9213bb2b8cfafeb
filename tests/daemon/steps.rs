//! Steps in a daemon: what a retry skips, and how long the results are kept.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;

use jobq_harness::{eventually, guest};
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
fn steps_that_a_new_version_no_longer_has_are_logged() {
    let project = project("");
    let daemon = project.daemon();
    let id = project.enqueue("steps", &json!([run("a"), run("b"), fail(1)]).to_string(), &["--max-attempts", "1"]);
    project.await_status(&id, "dead");
    project.execute(&format!("UPDATE jobs SET payload = '{}'", json!([run("b")])));
    assert_eq!(project.jobq(&["retry", &id]).code, 0);
    project.await_status(&id, "completed");
    let logs = project.jobq(&["logs", &id]).stdout;
    assert!(logs.contains("the job completed without reaching these steps from earlier attempts: `a`\n"), "{logs}");
    daemon.stop();
}

#[test]
fn a_changed_plugin_uses_the_steps_of_the_old_one_unless_the_settings_say_otherwise() {
    let once = &["a 1 0", "b 2 0"][..];
    let twice = &["a 1 0", "a 2 0", "b 2 0"][..];
    for (setting, expected) in [("", once), ("steps = \"any_version\"", once), ("steps = \"same_version\"", twice)] {
        let project = project(setting);
        let daemon = project.daemon();
        let id = project.enqueue("steps", &json!([run("a"), fail(1), run("b")]).to_string(), &["--max-attempts", "1"]);
        project.await_status(&id, "dead");
        let before = project.await_plugin("steps", "serving")["digest"].clone();
        let mut wasm = fs::read(guest("steps")).unwrap();
        // Append a custom section named `x`, which changes the plugin's digest but not its behaviour.
        wasm.extend([0, 2, 1, b'x']);
        project.plugin_bytes("steps", &wasm);
        eventually("the new version", || (project.await_plugin("steps", "serving")["digest"] != before).then_some(()));
        assert_eq!(project.jobq(&["retry", &id]).code, 0);
        project.await_status(&id, "completed");
        assert_eq!(effects(&project), expected);
        daemon.stop();
    }
}

#[test]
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
