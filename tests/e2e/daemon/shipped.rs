//! The stock plugins with their settings and sample files, as a new user runs them.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;

use crate::project::TestProject;

fn repository(path: &str) -> PathBuf {
    jobq_harness::repository().join(path)
}

/// A project with the repository's settings, sample files and plugins; CI points `JOBQ_TEST_PLUGINS` to freshly built
/// ones.
fn project() -> TestProject {
    let project = TestProject::new("");
    let settings = fs::read_to_string(repository("jobq.toml")).unwrap();
    let plugins = jobq_harness::plugins();
    for name in ["process_csv", "send_email", "generate_report", "flaky", "thumbnail", "webhook"] {
        project.plugin_bytes(name, &fs::read(plugins.join(format!("{name}.wasm"))).unwrap());
    }
    for dir in ["attachments", "data", "images", "outbox", "reports"] {
        fs::create_dir_all(project.path("examples").join(dir)).unwrap();
    }
    for file in ["examples/request.json", "examples/data/sales.csv", "examples/images/sunset.jpg"] {
        fs::copy(repository(file), project.path(file)).unwrap();
    }
    project.configure(&settings);
    project
}

#[gate_test]
fn the_sample_requests_produce_a_total_a_mail_and_a_report() {
    let project = project();
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "process_csv", "@examples/request.json", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let totals: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((&totals["rows"], &totals["total"]), (&Value::from(338), &Value::from("26540.41")));

    let mail = r#"{"to": "ana@example.com", "subject": "¡Hola!", "text": "Bienvenida"}"#;
    let output = project.jobq(&["enqueue", "send_email", mail, "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let id = output.stderr.lines().next().unwrap();
    let message = fs::read_to_string(project.path(&format!("examples/outbox/{id}.eml"))).unwrap();
    assert!(message.contains("To: <ana@example.com>") && message.contains("From: <noreply@example.com>"), "{message}");

    let output = project.jobq(&["enqueue", "generate_report", r#"{"path": "sales.csv"}"#, "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let report = fs::read_dir(project.path("examples/reports")).unwrap().next().unwrap().unwrap().path();
    assert!(fs::read_to_string(report).unwrap().contains("540.41"));
    daemon.stop();
}

#[test]
fn a_photograph_becomes_a_thumbnail() {
    let project = project();
    let daemon = project.daemon();
    let payload = r#"{"input": "sunset.jpg", "max_width": 200, "max_height": 200, "output": "small/sunset.png"}"#;
    let output = project.jobq(&["enqueue", "thumbnail", payload, "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let made: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((&made["width"], &made["height"]), (&Value::from(200), &Value::from(150)));
    let png = fs::read(project.path("examples/images/small/sunset.png")).unwrap();
    assert_eq!(Value::from(png.len()), made["bytes"]);
    // Width and height are at fixed offsets in every PNG.
    assert_eq!(png[16..24], [0, 0, 0, 200, 0, 0, 0, 150]);
    daemon.stop();
}

#[test]
fn a_webhook_without_a_grant_dies_and_names_the_grant() {
    let project = project();
    let daemon = project.daemon();
    let witness = jobq_harness::Witness::listen();
    let origin = witness.origin();
    let payload = format!(r#"{{"url": "{origin}/orders?key=hunter2", "body": {{"order": 17}}}}"#);
    let output = project.jobq(&["enqueue", "webhook", &payload, "--wait=5m"]);
    assert_eq!(output.code, 100, "{output:?}");
    for part in [&format!("POST {origin}"), &format!("add \"{origin}\" to `http`"), "[jobs.webhook]"] {
        assert!(output.stderr.contains(part), "{part}: {output:?}");
    }
    assert!(!output.stderr.contains("hunter2"), "{output:?}");
    witness.assert_saw_nothing();
    daemon.stop();
}

/// Users have to grant the origins of webhooks themselves.
#[test]
fn check_finds_no_problems_and_notes_the_webhook() {
    let output = project().jobq(&["check"]);
    assert_eq!(output.code, 0, "{output:?}");
    let note = output.stdout.lines().find(|line| line.contains("type `webhook` needs a grant")).unwrap_or_default();
    assert!(output.stdout.contains("0 problems, 1 note") && note.contains("http"), "{output:?}");
    assert_eq!(output.stdout.lines().count(), 2, "{output:?}");
}

#[gate_test]
fn an_unknown_field_is_fatal() {
    let project = project();
    let daemon = project.daemon();
    let extra = r#""customer": {"id": 42}"#;
    for (job_type, fields) in [
        ("flaky", ""),
        ("send_email", r#""to": "ana@example.com", "subject": "S", "text": "T", "#),
        ("process_csv", r#""path": "sales.csv", "format": "monthly", "#),
        ("generate_report", r#""path": "sales.csv", "#),
        ("thumbnail", r#""input": "sunset.jpg", "#),
        ("webhook", r#""url": "http://127.0.0.1:1", "body": 1, "#),
    ] {
        assert_fatal(&project, job_type, &format!("{{{fields}{extra}}}"), "unknown field `customer`");
    }
    daemon.stop();
}

#[gate_test]
fn damaged_input_is_fatal() {
    let project = project();
    let csv = "date,amount,category\n2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,C\n";
    fs::write(project.path("examples/data/open.csv"), csv).unwrap();
    let jpeg = fs::read(repository("examples/images/sunset.jpg")).unwrap();
    fs::write(project.path("examples/images/half.jpg"), &jpeg[..jpeg.len() / 2]).unwrap();
    let daemon = project.daemon();
    assert_fatal(&project, "process_csv", r#"{"path": "open.csv", "format": "monthly"}"#, "an unclosed quote");
    assert_fatal(&project, "generate_report", r#"{"path": "open.csv"}"#, "an unclosed quote");
    assert_fatal(&project, "thumbnail", r#"{"input": "half.jpg"}"#, "is damaged or incomplete");
    daemon.stop();
}

fn assert_fatal(project: &TestProject, job_type: &str, payload: &str, error: &str) {
    let id = project.enqueue(job_type, payload, &[]);
    let job = project.await_status(&id, "dead");
    assert_eq!(job["attempts"], 1, "{job}");
    assert!(job.to_string().contains(error), "{job}");
}
