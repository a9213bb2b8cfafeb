//! What each engine keeps from one attempt to the next, and what it doesn't.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{DATA, Echo, javascript, python, respond_with};
use crate::server::client::Served;

const LATE_ERROR: &str = "a timer or task from an earlier job failed";

#[gate_test]
fn javascript_gives_each_attempt_its_own_log_trace_context_and_steps() {
    each_attempt_has_its_own_log_trace_context_and_steps(&javascript("enqueue = ['a']"));
}

#[test]
fn python_gives_each_attempt_its_own_log_trace_context_and_steps() {
    each_attempt_has_its_own_log_trace_context_and_steps(&python("enqueue = ['a']"));
}

fn each_attempt_has_its_own_log_trace_context_and_steps(served: &Served) {
    for text in ["one", "two"] {
        let mut log = served.act_with("print_text", json!({ "text": text })).log;
        log.sort();
        assert_eq!(log, ["console", "log", "stdout"].map(|source| format!("{source} {text}")));
        assert_eq!(served.act_with("context_variable", json!({ "name": text })).warm_value(), &Value::Null);
    }

    for digit in ["1", "2"] {
        let trace = digit.repeat(32);
        let parent = format!("00-{trace}-{}-01", digit.repeat(16));
        let job = served.run_job(&json!({ "type": "a", "payload": { "action": "trace" }, "traceparent": parent }));
        assert_eq!(job.warm_value().to_string().matches(&trace).count(), 2, "{job:?}");
    }
    assert_eq!(served.act("trace").warm_value(), &json!([null, null]));

    // Another job's timer doesn't count as the workflow's own.
    served.act("leave_timer").warm_value();
    assert_ne!(served.act("step").warm_value(), served.act("step").warm_value());

    served.act("keep_context").warm_value();
    let job = served.act("use_old_context");
    assert_eq!(job.warm_value().to_string().matches("belongs to a job that has ended").count(), 4, "{job:?}");
    assert!(job.log.is_empty(), "{job:?}");
}

#[test]
fn the_loser_of_a_race_in_javascript_neither_runs_nor_outlives_its_job() {
    let served = javascript("");
    let job = served.act("race");
    assert!(job.number() == 1 && !job.log.contains(&"escalated".to_owned()), "{job:?}");
    served.await_discards("open_wait", 1);
}

#[test]
fn the_loser_of_a_race_in_python_releases_what_it_holds() {
    let served = python("");
    served.act("race").fresh_value();
    assert_eq!(served.act("race").warm_value(), false);
}

#[gate_test]
fn in_javascript_an_earlier_job_never_fails_a_later_one() {
    let silent = respond_with("");
    let served = javascript(&format!("http = ['http://127.0.0.1:{silent}']"));
    an_earlier_job_never_fails_a_later_one(&served);

    served.act("leave_exit_code").fresh_value();
    served.act("await_timer").warm_value();

    served.act_with("leave_request", json!({ "port": silent })).fresh_value();
    let job = served.act("sleep");
    assert!(job.attempt["outcome"] == "snoozed" && job.attempt["warm"] == true, "{job:?}");
}

#[test]
fn in_python_an_earlier_job_never_fails_a_later_one() {
    let served = python("");
    an_earlier_job_never_fails_a_later_one(&served);

    served.act("leave_garbage").fresh_value();
    served.act("leave_failed_future").warm_value();
    let job = served.act("collect_garbage");
    job.warm_value();
    assert_eq!(job.log.iter().filter(|line| line.contains(LATE_ERROR)).count(), 3, "{job:?}");
}

fn an_earlier_job_never_fails_a_later_one(served: &Served) {
    for action in ["leave_failing_timer", "leave_failing_task", "leave_failing_callback"] {
        served.act(action).fresh_value();
        let job = served.act("await_timer");
        job.warm_value();
        assert!(job.log.iter().any(|line| line.contains(LATE_ERROR) && line.contains("boom")), "{action}: {job:?}");
    }
    served.act("leave_exit").fresh_value();
    served.act("await_timer").warm_value();
    served.await_discards("late_error", 4);

    served.act("nothing").fresh_value();
    served.act("exit_in_own_task").assert_warm_failure("failed", "exit");

    // Two instances in a row that fail in their second job would end reuse.
    served.act("nothing").fresh_value();
    served.act("nothing").warm_value();
    served.act("fail_in_own_timer").assert_warm_failure("failed", "boom");
}

#[gate_test]
fn an_error_in_the_callback_of_a_kept_connection_or_timer_fails_the_job_that_uses_it() {
    let echo = Echo::start();
    let served = javascript(&echo.grant());
    served.act_with("echo", json!({ "port": echo.port, "bytes": 1 })).fresh_value();
    served.act_with("fail_in_answer", json!({ "port": echo.port })).assert_warm_failure("failed", "boom");

    served.act_with("debounce", json!({ "fails": false })).fresh_value();
    // Two instances in a row that fail in their second job would end reuse.
    served.act("nothing").warm_value();
    served.act_with("debounce", json!({ "fails": true })).assert_warm_failure("failed", "boom");

    served.act_with("echo", json!({ "port": echo.port, "bytes": 1 })).fresh_value();
    let id = served.project.enqueue("a", r#"{"action": "fail_in_message"}"#, &[]);
    eventually("the listener", || served.project.jobq(&["logs", &id]).stdout.contains("listening").then_some(()));
    echo.publish();
    assert!(served.project.await_status(&id, "failed")["error"].as_str().unwrap().contains("boom"));
}

#[test]
fn in_javascript_an_exit_hook_runs_and_retires_the_instance() {
    an_exit_hook_runs_and_retires_the_instance(&javascript(""));
}

#[test]
fn in_python_an_exit_hook_runs_and_retires_the_instance() {
    an_exit_hook_runs_and_retires_the_instance(&python(""));
}

fn an_exit_hook_runs_and_retires_the_instance(served: &Served) {
    assert!(served.act("nothing").log.is_empty());
    let job = served.act("exit_hook");
    job.warm_value();
    assert!(job.log.contains(&"flushed".to_owned()), "{job:?}");
    served.await_discards("exit_hook", 1);
    served.act("nothing").fresh_value();
}

#[test]
fn python_keeps_its_event_loop_and_connections_but_closes_its_files() {
    let echo = Echo::start();
    let port = respond_with("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
    let served = python(&format!("{DATA}\n{}\nhttp = ['http://127.0.0.1:{port}']", echo.grant()));
    served.act_with("ignore_response", json!({ "port": port })).fresh_value();
    for _ in 0..2 {
        served.act("contend").warm_value();
        served.act_with("echo", json!({ "port": echo.port, "bytes": 1 })).warm_value();
    }
    assert_eq!(echo.connections(), 1);

    served.act("overlook_reset").warm_value();
    served.act_with("echo", json!({ "port": echo.port, "bytes": 1 })).fresh_value();

    served.act("leave_archive_open").warm_value();
    assert_eq!(served.act("read_archive").fresh_value(), "text");
    served.await_discards("open_file", 1);

    served.act("write_archive_at_exit").warm_value();
    assert_eq!(served.act("read_archive").fresh_value(), "text at exit");
}
