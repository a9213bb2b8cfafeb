//! A handler waits for a signal, which the command line or an `INSERT` sends.

use std::fs;

use serde_json::{Value, json};

use crate::project::TestProject;

/// The daemon has a single slot, so a waiting job that kept it would block the others.
fn project() -> TestProject {
    let project = TestProject::new("[worker]\nconcurrency = 1\n[defaults]\nbackoff = { base = '0s', max = '0s' }");
    project.plugin("steps", "steps");
    project
}

fn wait(name: &str, timeout_ms: Option<u64>) -> Value {
    json!({ "op": "signal", "name": name, "timeout_ms": timeout_ms })
}

fn start(project: &TestProject, ops: &[Value], flags: &[&str]) -> String {
    project.enqueue("steps", &json!(ops).to_string(), flags)
}

fn why(project: &TestProject, id: &str) -> Value {
    serde_json::from_str(&project.jobq(&["why", id, "-o", "json"]).stdout).unwrap()
}

#[test]
fn a_waiting_job_holds_no_slot_uses_no_attempt_and_wakes_once() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[wait("go", None)], &["--max-attempts", "1"]);
    assert_eq!(project.await_wait(&id, "go")["attempts"], 0);
    project.await_status(&start(&project, &[], &[]), "completed");

    project.assert_exit(&["signal", &id, "other"], 0, "sent the signal `other`");
    project.assert_exit(&["signal", &id, "go", r#"{"by": "Zoë"}"#], 0, "sent the signal `go`");
    assert_eq!(project.await_operations(&id), [r#"{"by": "Zoë"}"#]);
    let job = project.show(&id);
    let outcomes: Vec<&Value> = job["attempts_log"].as_array().unwrap().iter().map(|it| &it["outcome"]).collect();
    assert_eq!(outcomes, ["snoozed", "completed"]);
    assert_eq!((&job["wait"], &job["signals"][0]["preview"]), (&Value::Null, &json!("null")));
}

#[test]
fn a_signal_before_the_wait_is_kept_and_another_value_is_refused() {
    let project = project();
    let id = start(&project, &[wait("go", Some(0))], &["--key", "order-42"]);
    let send = |args: &[&str]| {
        let output = project.jobq_with_input(&[&["signal", "-o", "json"], args].concat(), b"-1\n");
        assert_eq!(output.code, 0, "{output:?}");
        serde_json::from_str::<Value>(&output.stdout).unwrap()
    };
    let by_key = send(&["--type", "steps", "--key", "order-42", "go", "-"]);
    assert_eq!(by_key, json!({ "id": id, "name": "go", "duplicate": false }));
    assert_eq!(send(&[&id[..30], "go", "-1"]), json!({ "id": id, "name": "go", "duplicate": true }));
    project.assert_exit(&["signal", &id, "go", "-2"], 4, "with another value");

    let _daemon = project.daemon();
    assert_eq!(project.await_operations(&id), ["-1"]);
    assert_eq!(project.show(&id)["attempts_log"].as_array().unwrap().len(), 1, "it never had to wait");
}

#[test]
fn a_signal_is_kept_while_no_daemon_runs() {
    let project = project();
    let id = start(&project, &[wait("go", None)], &[]);
    project.assert_exit(&["run", "--drain"], 0, "left: 1 due later");
    assert_eq!(why(&project, &id)["reason"], "signal");
    project.assert_exit(&["signal", &id, "go", "7"], 0, "sent");
    assert_eq!(why(&project, &id)["reason"], "no_daemon");
    project.assert_exit(&["run", "--drain"], 0, "no job is left");
    assert_eq!(project.await_operations(&id), ["7"]);
}

#[test]
fn an_idle_daemon_notices_a_signal_that_is_inserted() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[wait("go", None)], &[]);
    project.await_wait(&id, "go");
    let insert = |value: &str| {
        format!(
            "INSERT INTO jobs__signals (seq, name, value) VALUES ((SELECT seq FROM jobs WHERE id = '{id}'), 'go', '{value}')"
        )
    };
    project.execute(&format!("BEGIN; {}; ROLLBACK", insert("1")));
    project.execute(&format!("BEGIN; {}; {} ON CONFLICT DO NOTHING; COMMIT", insert("2"), insert("2")));
    assert_eq!(project.await_operations(&id), ["2"]);
    assert_eq!(project.show(&id)["signals"][0]["sent_by"], Value::Null);
}

#[test]
fn a_timeout_refuses_a_late_signal_and_is_replayed_by_a_retry() {
    let project = project();
    let _daemon = project.daemon();
    let ops = [wait("go", Some(50)), json!({ "op": "log" }), wait("hold", None), json!({ "op": "fail", "attempt": 1 })];
    let id = start(&project, &ops, &[]);
    project.await_wait(&id, "hold");
    project.assert_exit(&["signal", &id, "go", "1"], 4, "has timed out");
    project.assert_exit(&["signal", &id, "hold", "2"], 0, "sent");
    assert_eq!(project.await_operations(&id)[..3], ["timed out", "timed out", "2"]);
    assert_eq!(project.show(&id)["attempts"], 2);
}

#[test]
fn a_job_that_died_after_a_timeout_says_how_to_wait_again() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[wait("go", Some(1)), json!({ "op": "abort", "message": "expired" })], &[]);
    project.await_status(&id, "dead");
    let message = why(&project, &id)["message"].to_string();
    assert!(message.contains(&format!("`go` stays timed out; `jobq retry {id} --from go` waits again")), "{message}");
}

#[test]
fn a_deadline_that_passes_while_no_daemon_runs_refuses_a_signal() {
    let project = project();
    let id = start(&project, &[wait("go", Some(3_600_000))], &[]);
    project.assert_exit(&["run", "--drain"], 0, "left: 1 due later");
    project.execute(&format!("UPDATE jobs__steps SET deadline = {}", project.instant(1_700_000_000_000)));
    project.assert_exit(&["signal", &id, "go"], 4, "has timed out");
    project.jobq(&["edit", &id, "--in", "0s"]);
    project.assert_exit(&["run", "--drain"], 0, "no job is left");
    assert_eq!(project.await_operations(&id), ["timed out"]);
}

#[test]
fn a_job_that_waits_for_a_signal_cannot_be_made_due_by_hand() {
    let project = project();
    let _daemon = project.daemon();
    let id = start(&project, &[wait("go", Some(3_600_000))], &[]);
    let before = project.await_wait(&id, "go");
    project.assert_exit(&["edit", &id, "--in", "0s"], 4, "a new due time can't change");
    assert_eq!(project.show(&id), before);
}

#[gate_test]
fn the_commands_say_what_a_job_waits_for_and_until_when() {
    let project = project();
    let [timed, endless] = [Some(90 * 60_000), None].map(|timeout| start(&project, &[wait("go", timeout)], &[]));
    project.assert_exit(&["run", "--drain"], 0, "left: 2 due later");
    let job = project.show(&timed);
    let until = job["wait"]["until"].as_str().unwrap();
    assert_eq!((&job["wait"]["kind"], &job["steps"][0]["state"]), (&json!("signal"), &json!("waiting")));
    assert_eq!((&job["steps"][0]["interrupted"], &why(&project, &timed)["until"]), (&json!(0), &json!(until)));
    assert_eq!(why(&project, &endless)["until"], Value::Null);

    for (id, expected) in
        [(&timed, format!("`go` until {until} (in 1h)")), (&endless, "`go`, without a timeout".into())]
    {
        for command in [&["why", id][..], &["show", id], &["wait", id, "--timeout", "1ms"]] {
            let output = project.jobq(command);
            let text = output.stdout + &output.stderr;
            assert!(text.contains(&expected) && !text.contains("in 36"), "{command:?}: {text}");
        }
    }
    let list = project.jobq(&["list"]).stdout;
    assert!(list.matches("waits for the signal `go`").count() == 2 && !list.contains("in 36"), "{list}");

    project.assert_exit(&["cancel", &timed], 0, "");
    let job = project.show(&timed);
    assert_eq!((&job["wait"], &job["steps"][0]["state"]), (&Value::Null, &json!("abandoned")));
}

#[test]
fn bad_input_is_explained_and_changes_nothing() {
    let project = project();
    let [id, cancelled] = ["a", "b"].map(|key| start(&project, &[], &["--key", key]));
    project.jobq(&["cancel", &cancelled]);
    let text = |len: usize| format!("\"{}\"", "x".repeat(len - 2));
    for (file, len) in [("largest", 256 << 10), ("large", (256 << 10) + 1), ("huge", 1 << 20)] {
        fs::write(project.path(file), text(len)).unwrap();
    }
    for (args, code, message) in [
        (&["0193a5c2-0000", "go"][..], 3, "no job has the id"),
        (&["--type", "steps", "--key", "b", "go"], 3, "no unfinished or dead job of type `steps` has the key `b`"),
        (&["--type", "other", "--key", "a", "go"], 3, "no unfinished or dead job"),
        (&[&cancelled, "go"], 4, "is cancelled and cannot receive signals"),
        (&[&id, "go", "{"], 2, "JSON"),
        (&[&id, "go", "@large"], 2, "256 KiB"),
        (&[&id, "go", "@huge"], 2, "262144"),
        (&[&id, "go", "@missing"], 3, "there is no file"),
        (&[&id, ""], 2, "name"),
        (&[&id, &"n".repeat(129)], 2, "128"),
        (&[&id], 2, "expected the id of a job and the name of a signal"),
        (&["--type", "steps", "--key", "a", &id, "go", "1"], 2, "and no id"),
        (&["--key", "a", "go"], 2, "--type"),
    ] {
        project.assert_exit(&[&["signal"], args].concat(), code, message);
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs__signals"), 0);

    project.execute(&format!(
        "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 99)
         INSERT INTO jobs__signals (seq, name, value) SELECT seq, 'n' || n, '1' FROM jobs, numbers WHERE id = '{id}'"
    ));
    project.assert_exit(&["signal", &id, "last", "@largest"], 0, "sent");
    project.assert_exit(&["signal", &id, "extra"], 4, "too many signals");
    project.assert_exit(&["signal", &id, "last", "@largest"], 0, "duplicate");
    assert_eq!(project.count("SELECT count(*) FROM jobs__signals"), 100);
}

#[test]
fn an_approval_does_not_outlive_its_payload() {
    let project = project();
    let payload = |amount: u32| json!([wait("approved", None), { "op": "sleep", "ms": amount }]).to_string();
    let id = project.enqueue("steps", &payload(10), &["--key", "order"]);
    let approve = || project.assert_exit(&["signal", &id, "approved"], 0, "sent the signal");
    let signals = || project.show(&id)["signals"].as_array().unwrap().len();

    approve();
    project.enqueue("steps", &payload(10), &["--key", "order", "--replace"]);
    assert_eq!(signals(), 1);
    project.enqueue("steps", &payload(9000), &["--key", "order", "--replace"]);
    assert_eq!(signals(), 0);
    approve();
    project.assert_exit(&["edit", &id, "--payload", &payload(20)], 0, "deleted the signal `approved`");
    assert_eq!(signals(), 0);
    approve();
    project.jobq(&["cancel", &id]);
    assert_eq!(project.jobq(&["retry", &id, "--fresh"]).code, 0);
    assert_eq!(signals(), 0);
}
