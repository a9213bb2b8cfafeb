//! `jobq enqueue`: every kind of input, and what is refused.

use std::fs;

use serde_json::json;

use crate::project::TestProject;

fn project() -> TestProject {
    let project = TestProject::new("[jobs.known]\nmax_timeout = \"1m\"\npriority = 3\n");
    project.plugin("echo", "echo");
    project
}

#[test]
fn the_id_alone_goes_to_stdout() {
    let project = project();
    let output = project.jobq(&["enqueue", "echo", "{}"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, "note: no daemon is running on `jobq.db`\n"));
    assert_eq!(output.stdout.trim_end().len(), 36);
    assert_eq!(output.stdout.lines().count(), 1);
}

/// A command that exited during its last checkpoint would leave the write-ahead log behind, which makes a daemon check
/// the whole database.
#[test]
fn a_command_closes_the_database_before_it_exits() {
    let project = project();
    for (arguments, code) in [(&["enqueue", "echo", "{}"][..], 0), (&["list"], 0), (&["cancel", "unknown-id"], 3)] {
        assert_eq!(project.jobq(arguments).code, code, "{arguments:?}");
        assert!(project.path("jobq.db").exists() && !project.path("jobq.db-wal").exists(), "{arguments:?}");
    }
}

#[test]
fn the_limit_of_a_wait_without_its_equals_sign_is_explained() {
    let project = project();
    for (arguments, suggestion) in [
        ("echo --wait 3s", "--wait=3s"),
        ("echo --wait 3", "--wait=3s"),
        ("echo --wait 1.5", "--wait=1.5s"),
        ("echo {} --wait 3s", "--wait=3s"),
        ("echo {} --wait 3", "--wait=3s"),
        ("echo --wait 3s {}", "--wait=3s"),
        ("--wait 3s echo", "--wait=3s"),
    ] {
        let mut command = vec!["enqueue"];
        command.extend(arguments.split(' '));
        project.assert_exit(&command, 2, suggestion);
    }
    assert!(!project.path("jobq.db").exists(), "nothing was added");
}

#[test]
fn every_option_is_stored() {
    let project = project();
    let options =
        ["--priority", "-7", "--max-attempts", "5", "--timeout", "20s", "--key", "k", "--at", "2100-01-02 03:04"];
    let job = project.show(&project.enqueue("known", "[1]", &options));
    assert_eq!(job["priority"], -7);
    assert_eq!(job["max_attempts"], 5);
    assert_eq!(job["timeout_ms"], 20_000);
    assert_eq!(job["unique_key"], "k");
    assert_eq!(job["scheduled_at"], "2100-01-02T03:04:00.000Z");
    assert_eq!(job["status"], "pending");
    assert_eq!(job["attempts_log"], json!([]));
    let job = project.show(&project.enqueue("known", "{}", &[]));
    assert_eq!((&job["priority"], &job["max_attempts"]), (&json!(3), &json!(null)), "the type's priority");
}

#[test]
fn payloads_come_back_byte_for_byte_from_every_input() {
    let project = project();
    let daemon = project.daemon();
    let big = format!("\"{}\"", "ä".repeat(400_000));
    let texts = [
        r#"{ "n": 12345678901234567890, "n": 1.0e+2 }"#,
        r#"["\u0000", "\ud800", "🦀", "\u202e", "שלום"]"#,
        "[1,\n 2]",
        &big,
    ];
    for text in texts {
        let output = project.jobq_with_input(&["enqueue", "echo", "-", "--wait=100s"], format!("{text}\n").as_bytes());
        assert_eq!((output.code, output.stdout.trim_end_matches('\n')), (0, text));
        fs::write(project.path("request.json"), text).unwrap();
        let output = project.jobq(&["enqueue", "echo", "@request.json", "--wait=100s"]);
        assert_eq!(output.stdout.trim_end_matches('\n'), text);
        let id = output.stderr.lines().next().unwrap();
        let job = project.show(id);
        assert_eq!((job["payload"].as_str(), job["result"].as_str()), (Some(text), Some(text)));
    }
    daemon.stop();
}

#[test]
fn a_held_key_prints_the_id_of_its_holder() {
    let project = project();
    let holder = project.enqueue("echo", "1", &["--key", "k", "--in", "1h"]);
    let output = project.jobq(&["enqueue", "echo", "2", "--key", "k"]);
    assert_eq!((output.code, output.stdout.trim_end()), (0, holder.as_str()));
    assert!(output.stderr.contains(&holder), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1);
}

#[test]
fn a_wait_ends_with_the_job_or_its_timeout() {
    let project = project();
    project.plugin("answers", "answers");
    let output = project.jobq(&["enqueue", "echo", "1", "--wait=100ms"]);
    assert_eq!((output.code, output.stdout.as_str()), (124, ""), "nobody runs it");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "answers", r#"{"do": "fatal", "message": "no such account"}"#, "--wait"]);
    assert_eq!((output.code, output.stdout.as_str()), (100, ""));
    assert!(output.stderr.contains("no such account"), "{output:?}");
    daemon.stop();
}

#[test]
fn a_bulk_file_is_added_whole_or_not_at_all() {
    let project = project();
    let good =
        "{\"type\": \"echo\", \"payload\": {\"n\" : 1.50}, \"priority\": 2, \"in\": \"1h\"}\n\n{\"type\": \"known\"}\n";
    let output = project.jobq_with_input(&["enqueue", "--bulk", "-"], good.as_bytes());
    assert_eq!((output.code, output.stdout.lines().count()), (0, 2), "{output:?}");
    let first = project.show(output.stdout.lines().next().unwrap());
    assert_eq!((first["payload"].as_str(), first["priority"].as_i64()), (Some("{\"n\" : 1.50}"), Some(2)));

    let bad = "{\"type\": \"echo\"}\nnonsense\n{\"type\": \"ecko\"}\n{\"type\": \"echo\", \"priority\": 99999}\n{\"typ\": \"echo\"}\n";
    fs::write(project.path("many.ndjson"), bad).unwrap();
    let output = project.jobq(&["enqueue", "--bulk", "many.ndjson"]);
    assert_eq!((output.code, output.stdout.as_str()), (2, ""));
    for line in ["line 2:", "line 3:", "line 4:", "line 5:"] {
        assert!(output.stderr.contains(line), "{output:?}");
    }
    assert!(!output.stderr.contains("line 1:"), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 2);
}

#[test]
fn bad_input_is_refused_and_nothing_is_stored() {
    let project = project();
    fs::write(project.path("latin1.json"), b"\"\xe9\"").unwrap();
    let long = format!("\"{}\"", "x".repeat(2 << 20));
    fs::write(project.path("long.json"), &long).unwrap();
    let cases: [(&[&str], i32, &str); 17] = [
        (&["echo", "{'a': 1}"], 2, "the payload is not JSON"),
        (&["echo", "@latin1.json"], 2, "not UTF-8"),
        (&["echo", "@long.json"], 2, "queue.max_payload"),
        (&["echo", "@missing.json"], 3, "missing.json"),
        (&["ecko", "{}"], 3, "did you mean `echo`"),
        (&["bad type", "{}"], 2, "is not a job type"),
        (&["echo", "{}", "--priority", "40000"], 2, "40000"),
        (&["echo", "{}", "--max-attempts", "0"], 2, "at least 1"),
        (&["echo", "{}", "--in", "soon"], 2, "`soon` is not a duration"),
        (&["echo", "{}", "--in", "1M"], 2, "m for minutes"),
        (&["echo", "{}", "--at", "2100-01-01T03:00[Nowhere/Atlantis]"], 2, "Nowhere/Atlantis"),
        (&["echo", "{}", "--at", "yesterday"], 2, "`yesterday` is not a timestamp"),
        (&["echo", "{}", "--at", "1970-01-01T00:00:00Z"], 2, "too far in the past"),
        (&["echo", "{}", "--in", "1s", "--at", "2100-01-01"], 2, "--at"),
        (&["known", "{}", "--timeout", "1h"], 2, "max_timeout"),
        (&["echo", "{}", "--timeout", "0s"], 2, "too short"),
        (&["echo", "{}", "--key", ""], 2, "the key is not valid"),
    ];
    for (args, code, text) in cases {
        let output = project.jobq(&[&["enqueue"][..], args].concat());
        assert_eq!((output.code, output.stdout.as_str()), (code, ""), "{args:?} {output:?}");
        assert!(output.stderr.contains(text), "{args:?} {output:?}");
    }
    assert!(!project.path("jobq.db").exists() || project.count("SELECT count(*) FROM jobs") == 0);
}

#[test]
fn a_local_time_needs_a_time_zone_that_exists() {
    let project = project();
    let at = |zone: &str, at: &str| {
        let output = project.command(&["enqueue", "echo", "--at", at]).env("TZ", zone).output().unwrap();
        (output.status.code(), String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    let (code, id, _) = at("America/New_York", "2100-01-01 03:00");
    assert_eq!(code, Some(0));
    assert_eq!(project.show(id.trim_end())["scheduled_at"], "2100-01-01T08:00:00.000Z");
    let (code, id, _) = at("Nowhere/Atlantis", "2100-01-01T03:00[Europe/Paris]");
    assert_eq!(code, Some(0));
    assert_eq!(project.show(id.trim_end())["scheduled_at"], "2100-01-01T02:00:00.000Z");
    let (code, _, stderr) = at("Nowhere/Atlantis", "2100-01-01 03:00");
    assert_eq!(code, Some(2), "{stderr}");
    assert!(stderr.contains("unknown time zone, `Nowhere/Atlantis`"), "{stderr}");
}

#[test]
fn a_null_payload_is_stored_and_a_bulk_line_must_be_an_object() {
    let project = project();
    let output = project.jobq_with_input(&["enqueue", "--bulk", "-"], b"{\"type\": \"echo\", \"payload\": null}");
    assert_eq!(project.show(output.stdout.trim_end())["payload"], "null");
    let output =
        project.jobq_with_input(&["enqueue", "--bulk", "-"], b"[\"echo\", 1, 5, null, null, null, null, null]");
    assert_eq!(output.code, 2, "{output:?}");
    assert!(output.stderr.contains("line 1: it is not a JSON object"), "{output:?}");
}

#[test]
fn a_type_that_nothing_serves_can_be_forced() {
    let project = project();
    let id = project.enqueue("later", "{}", &["--force"]);
    assert_eq!(project.show(&id)["type"], "later");
}

#[test]
fn the_error_of_a_guest_cannot_control_the_terminal() {
    let project = project();
    project.plugin("nul", "nul");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "nul", r#"{"in": "fatal"}"#, "--wait=100s"]);
    assert_eq!(output.code, 100, "{output:?}");
    assert!(output.stderr.contains("is dead: a"), "{output:?}");
    assert!(!output.stderr.chars().any(|c| c.is_control() && c != '\n'), "{output:?}");
    daemon.stop();
}

#[test]
fn the_payload_0_is_not_taken_for_a_timeout() {
    let project = TestProject::new("");
    let _daemon = project.plugin("echo", "echo").daemon();
    let output = project.jobq(&["enqueue", "echo", "0", "--wait"]);
    assert_eq!(output.code, 0, "{output:?}");
}
