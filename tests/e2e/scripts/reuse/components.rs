//! A component that imports `jobq:handler/reuse` follows the rules for scripts. Any other stays fresh.

use serde_json::json;

use super::support::{DATA, component, settings};
use crate::project::TestProject;

#[test]
fn each_attempt_has_its_own_log_trace_and_fuel() {
    let served = component("fuel = 5_000_000");
    assert_eq!(served.act("is_enabled").fresh_value(), true);
    for text in ["first", "second"] {
        let job = served.act_with("print", json!({ "text": text }));
        job.warm_value();
        assert_eq!(job.log, [format!("log {text}"), format!("stdout {text}")]);
    }

    for trace in ["1".repeat(32), "2".repeat(32)] {
        let traceparent = format!("00-{trace}-{}-01", "3".repeat(16));
        let job = served.run_job(&json!({ "type": "a", "payload": { "action": "trace" }, "traceparent": traceparent }));
        assert!(job.warm_value().as_str().unwrap().contains(&trace), "{job:?}");
    }
    assert!(served.act("trace").warm_value().is_null());
    served.act("spin").assert_warm_failure("out_of_fuel", "the instance was reused");
}

#[test]
fn an_instance_is_discarded_for_the_same_reasons_as_a_script() {
    let served = component(DATA);
    for (action, reason) in [("fail", "not_completed"), ("retire", "running_task"), ("leave_file_open", "open_file")] {
        served.act("is_enabled").fresh_value();
        assert_eq!(served.act(action).attempt["warm"], true);
        served.await_discards(reason, 1);
    }
}

#[test]
fn a_stream_that_outlives_its_file_counts_as_an_open_file() {
    let served = component(DATA);
    served.act("keep_reader").fresh_value();
    served.await_discards("open_file", 1);
}

#[test]
fn without_the_setting_the_component_is_told_so() {
    let served = component("reuse = false");
    for _ in 0..2 {
        assert_eq!(served.act("is_enabled").fresh_value(), false);
    }
}

#[test]
fn a_component_that_declares_nothing_always_gets_a_fresh_instance() {
    let served = component("");
    served.project.plugin("plain", "echo");
    served.project.await_plugin("plain", "serving");
    for _ in 0..2 {
        let job = served.project.await_status(&served.project.enqueue("plain", "{}", &[]), "completed");
        assert_eq!(job["attempts_log"][0]["warm"], false);
    }
}

#[test]
fn check_refuses_the_setting_only_in_the_own_table_of_a_type_that_stays_fresh() {
    let project = TestProject::new(&settings("reuse = true\n[jobs.plain]\ntimeout = '1m'"));
    project.plugin("a", "reusable");
    project.plugin("plain", "echo");
    project.assert_exit(&["check"], 0, "");

    project.configure("[jobs.plain]\nreuse = false");
    project.assert_exit(&["check"], 0, "");
    project.configure("[jobs.plain]\nreuse = true");
    let refused = project.jobq(&["check"]);
    assert!(refused.code == 5 && refused.stdout.contains("doesn't declare itself reusable"), "{refused:?}");
}
