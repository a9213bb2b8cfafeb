//! Attempts are exported as spans, as OpenTelemetry's variables ask.

mod collector;
mod exporter;
mod spans;
mod tls;

use self::collector::{Collector, Export, attributes};
use crate::project::{Daemon, TestProject};

const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";

fn project() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project
}

/// Starts a daemon that exports each span at once, unless `variables` say otherwise.
fn start(project: &TestProject, variables: &[(&str, &str)]) -> Daemon {
    project.daemon_with(&[&[("OTEL_BSP_SCHEDULE_DELAY", "10")], variables].concat())
}

/// Runs a job, and returns its export and the daemon's log. `variables` may override the endpoint.
fn export_one(collector: &Collector, variables: &[(&str, &str)]) -> (Export, String) {
    let project = project();
    let daemon = start(&project, &[&[(ENDPOINT, collector.url.as_str())], variables].concat());
    project.enqueue("echo", "1", &[]);
    (collector.await_export(), daemon.log())
}

/// Returns the error of a daemon that doesn't start, which `jobq check` must foresee.
fn refusal(variables: &[(&str, &str)]) -> String {
    let checked = TestProject::new("").command(&["check"]).envs(variables.iter().copied()).output().unwrap();
    assert_eq!(checked.status.code(), Some(5), "{variables:?}: {checked:?}");
    let output = project().command(&["run", "--drain"]).envs(variables.iter().copied()).output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains("hint: "), "{variables:?}: {error}");
    error
}

#[test]
fn an_attempt_is_a_span_between_who_enqueued_it_and_what_it_enqueues() {
    let project = TestProject::new("[jobs.follow]\nenqueue = [\"echo\"]\n");
    project.plugin("follow", "follow").plugin("echo", "echo");
    let collector = Collector::start();
    let daemon = project.daemon_with(&[(ENDPOINT, &collector.url)]);
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let parent = "00f067aa0ba902b7";
    let payload = r#"{"jobs": [{"type": "echo", "payload": "[7]"}]}"#;
    let output =
        project.jobq(&["enqueue", "follow", payload, "--wait=5m", "--traceparent", &format!("00-{trace}-{parent}-01")]);
    let added: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let follow_up = project.await_status(added[0]["id"].as_str().unwrap(), "completed");
    daemon.stop();

    let export = collector.await_export();
    assert_eq!(export.target, "/v1/traces");
    assert_eq!(export.resource["service.name"], "jobq");
    let spans = collector.await_spans(2);
    let [first, second] =
        ["process follow", "process echo"].map(|name| spans.iter().find(|it| it.name == name).unwrap());
    assert_eq!([&first.trace_id, &second.trace_id].map(hex::encode), [trace, trace]);
    assert_eq!(hex::encode(&first.parent_span_id), parent);
    assert_eq!(second.parent_span_id, first.span_id);
    assert_eq!(follow_up["traceparent"], format!("00-{trace}-{}-01", hex::encode(&first.span_id)));
    assert_eq!(attributes(&first.attributes)["jobq.outcome"], "completed");
}
