//! `jobq plugin run` with a handler that waits: flags and test cases supply the outcomes.

use std::fs;

use serde_json::{Value, json};

use crate::project::{CommandOutput, TestProject};

const SIGNAL: &str = r#"[{"op": "signal", "name": "go", "timeout_ms": 60000}]"#;

const CHILDREN: &str =
    r#"[{"op": "spawn", "name": "s", "type": "mail", "payloads": [1, 2]}, {"op": "join", "name": "all"}]"#;

const OUTCOMES: &str = r#"all=[{"result": {"n": 1}}, {"status": "dead", "error": "no"}]"#;

fn project() -> TestProject {
    let project = TestProject::new(
        "[jobs.steps]\nenqueue = ['mail']\nread_results = ['mail']\n[jobs.mail]\nhandler = 'external'",
    );
    project.plugin("steps", "steps");
    project
}

fn run(project: &TestProject, payload: &str, flags: &[&str]) -> CommandOutput {
    project.jobq(&[&["plugin", "run", "plugins/steps.wasm", payload], flags].concat())
}

/// Asserts that a run completed, and returns the result of its last operation.
fn last(output: &CommandOutput) -> String {
    assert_eq!(output.code, 0, "{output:?}");
    serde_json::from_str::<Vec<String>>(&output.stdout).unwrap().pop().unwrap()
}

#[test]
fn a_wait_snoozes_until_a_flag_ends_it_and_the_steps_file_keeps_the_outcome() {
    let project = project();
    let waiting = run(&project, SIGNAL, &["--steps", "steps.json", "--signal", "other"]);
    assert!(waiting.code == 75 && waiting.stderr.contains("wait up to 1m for the signal `go`"), "{waiting:?}");
    assert_eq!(last(&run(&project, SIGNAL, &["--signal", "go"])), "null");
    assert_eq!(last(&run(&project, SIGNAL, &["--timed-out", "go"])), "timed out");
    for flag in [["--signal", r#"go="a=b""#], ["--timed-out", "go"]] {
        assert_eq!(last(&run(&project, SIGNAL, &[&["--steps", "steps.json"], &flag[..]].concat())), r#""a=b""#);
    }
}

#[test]
fn children_of_this_run_an_earlier_run_and_a_stored_job_can_be_awaited() {
    let project = project();
    let id = project.enqueue("steps", CHILDREN, &[]);
    project.assert_exit(&["run", "--drain"], 0, "drained");
    let crashed = run(&project, CHILDREN, &["--steps", "steps.json", "--crash-after-finish", "s"]);
    assert!(crashed.code == 75 && crashed.stderr.contains("would enqueue mail"), "{crashed:?}");
    let waiting = run(&project, CHILDREN, &["--steps", "steps.json"]);
    assert!(waiting.code == 75 && waiting.stderr.contains("`--awaited all=JSON`"), "{waiting:?}");
    for output in [
        run(&project, CHILDREN, &["--awaited", OUTCOMES]),
        run(&project, CHILDREN, &["--awaited", OUTCOMES, "--steps", "steps.json"]),
        project.jobq(&["plugin", "run", "--job", &id, "--awaited", OUTCOMES]),
    ] {
        let jobs: Value = serde_json::from_str(&last(&output)).unwrap();
        let found = [&jobs[0]["status"], &jobs[0]["result"], &jobs[1]["status"], &jobs[1]["error"]];
        assert_eq!(found, ["completed", r#"{"n": 1}"#, "dead", "no"]);
    }
}

#[test]
fn the_rules_of_the_daemon_apply() {
    let project = project();
    let foreign = r#"[{"op": "join", "name": "all", "ids": ["x"]}]"#;
    let uncommitted = r#"[{"op": "enqueue", "type": "mail", "payload": 1}, {"op": "join", "name": "all"}]"#;
    for (payload, flags, expected) in [
        (foreign, &[][..], "was refused: job `x` is not a child"),
        (foreign, &["--awaited", "all=[{}]"], "was refused: job `x` is not a child"),
        (foreign, &["--awaited", r#"all=[{"parent": "other"}]"#], "`read_results`"),
        (foreign, &["--awaited", r#"all=[{"parent": "mail"}]"#], "completed"),
        (uncommitted, &["--awaited", "all=[{}]"], "isn't committed yet"),
        (CHILDREN, &["--awaited", "all=[{}]"], "ids: 2, outcomes: 1"),
        (r#"[{"op": "join", "name": "all", "ids": []}]"#, &[], "[]"),
        (r#"[{"op": "signal", "name": "go"}]"#, &["--timed-out", "go"], "has no timeout"),
    ] {
        let output = run(&project, payload, flags);
        let found = if output.code == 0 { last(&output) } else { output.stderr };
        assert!(found.contains(expected), "{flags:?}: {found}");
    }
}

#[test]
fn invalid_outcomes_are_usage_errors() {
    let project = project();
    for (flags, message) in [
        (&["--signal", "go=yes"][..], "is not JSON"),
        (&["--signal", "go", "--timed-out", "go"], "more than one outcome"),
        (&["--awaited", "all"], "needs a JSON array"),
        (&["--awaited", r#"all=[{"status": "failed"}]"#], "unknown variant `failed`"),
        (&["--awaited", r#"all=[{"status": "dead", "result": 1}]"#], "isn't `completed`"),
    ] {
        let output = run(&project, SIGNAL, flags);
        assert!(output.code == 2 && output.stderr.contains(message), "{output:?}");
    }
}

#[test]
fn the_outcomes_of_a_test_case_take_precedence_over_the_flags() {
    let project = project();
    let [signal, children] = [SIGNAL, CHILDREN].map(|text| serde_json::from_str::<Value>(text).unwrap());
    let cases = [
        json!({ "payload": signal, "expect": ["1"] }),
        json!({ "payload": signal, "signals": { "go": 2 }, "expect": ["2"] }),
        json!({ "payload": signal, "timed_out": ["go"], "expect": ["timed out"] }),
        json!({ "payload": children, "expect": { "outcome": "snoozed" } }),
        json!({ "payload": children, "awaited": { "all": [{}, {}] }, "expect": { "outcome": "completed" } }),
    ];
    fs::write(project.path("cases.ndjson"), cases.map(|case| case.to_string()).join("\n")).unwrap();
    let output = run(&project, "@cases.ndjson", &["--signal", "go=1"]);
    assert!(output.code == 0 && output.stderr.contains("5 passed"), "{output:?}");
}
