//! `GET`: every endpoint on a queue whose jobs are in known states.

use serde_json::{Value, json};

use super::client::Served;
use crate::project::{TestProject, guest_digest};

#[gate_test]
fn lists_are_filtered_and_come_in_pages() {
    let served = Served::with("", &["echo", "answers"]);
    let project = &served.project;
    let first = project.enqueue("echo", "1", &["--in", "1h", "--tag", "customer=42", "--group", "g", "--key", "k"]);
    let others: Vec<String> = (0..4).map(|_| project.enqueue("echo", "2", &["--in", "2h"])).collect();
    let dead = project.enqueue("answers", r#"{"do": "fatal", "message": "no customer 7"}"#, &[]);
    project.await_status(&dead, "dead");

    let ids = |path: &str| -> String {
        let page = served.get(path);
        let ids: Vec<&str> = page["jobs"].as_array().unwrap().iter().map(|job| job["id"].as_str().unwrap()).collect();
        ids.join(" ")
    };
    assert_eq!(ids("/v1/jobs?limit=2"), format!("{dead} {}", others[3]), "the newest first");
    assert_eq!(ids("/v1/jobs?status=dead"), dead);
    assert_eq!(ids("/v1/jobs?status=completed,dead&type=answers"), dead);
    assert_eq!(ids("/v1/jobs?error=NO%20CUSTOMER"), dead);
    for filter in ["tag=customer%3D42", "group=g", "key=k", "sort=scheduled&limit=1", &format!("id={}", &first[..30])] {
        assert_eq!(ids(&format!("/v1/jobs?{filter}")), first, "{filter}");
    }
    assert!(ids("/v1/jobs?since=2100-01-01T00:00:00Z").is_empty());
    let mut found = Vec::new();
    let mut cursor = String::new();
    loop {
        let page = served.get(&format!("/v1/jobs?type=echo&limit=2&cursor={cursor}"));
        found.extend(page["jobs"].as_array().unwrap().iter().map(|job| job["id"].as_str().unwrap().to_owned()));
        let Some(next) = page["next"].as_str() else { break };
        cursor = next.to_owned();
    }
    assert_eq!(found.len(), 5, "{found:?}");
    assert_eq!(served.get("/v1/jobs/count?status=pending"), json!({ "count": 5, "more": false }));
    assert_eq!(served.get("/v1/jobs/count?error=customer"), json!({ "count": 1, "more": false }));

    let job = &served.get(&format!("/v1/jobs?id={first}"))["jobs"][0];
    assert_eq!(job["tags"], json!({ "customer": "42" }));
    assert!(job.get("payload").is_none(), "{job}");
}

#[test]
fn one_job_has_the_same_shape_as_on_the_command_line() {
    let served = Served::with("", &["echo", "context"]);
    let id = served.project.enqueue("context", r#"{"b": 1, "a": 12345678901234567890}"#, &[]);
    let job = served.get(&format!("/v1/jobs/{id}?wait=30s"));
    assert_eq!(job["status"], "completed", "it was waited for");
    assert_eq!(job, served.project.show(&id));
    assert_eq!(job["payload"], r#"{"b": 1, "a": 12345678901234567890}"#, "byte for byte");
    assert_eq!(served.get(&format!("/v1/jobs/{}", &id[..30]))["id"], id.as_str(), "by a prefix");

    let logs = served.get(&format!("/v1/jobs/{id}/logs"));
    let lines = logs["lines"].as_array().unwrap();
    assert!(lines.iter().any(|line| line["message"] == "a line on stdout"), "{logs}");
    assert_eq!(served.get(&format!("/v1/jobs/{id}/logs?after={}", logs["next"].as_str().unwrap()))["lines"], json!([]));
    assert_eq!(served.get(&format!("/v1/jobs/{id}/logs?after={}", lines.len()))["lines"], json!([]));

    let later = served.project.enqueue("echo", "1", &["--in", "1h"]);
    assert_eq!(served.get(&format!("/v1/jobs/{later}/why"))["reason"], "not_due");
    assert_eq!(served.get(&format!("/v1/jobs/{later}?wait=10ms"))["status"], "pending", "the wait ends");
    served.send("GET", "/v1/jobs/0193a5c2-0000", &[], "").problem(404, "not_found");
    served.send("GET", &format!("/v1/jobs/{}/why", &id[..1]), &[], "").problem(404, "not_found");
}

#[test]
fn the_state_of_the_queue_is_reported() {
    let settings = "[jobs.echo]\nhttp = [\"https://api.example.com\"]\nenv = { CURRENCY = \"a value\" }\n\
                    secrets = { KEY = { env = \"JOBQ_TEST_KEY\" } }\n[schedules.nightly]\ntype = \"echo\"\ncron = \"30 2 * * *\"\n";
    let project = TestProject::new(settings);
    project.plugin("echo", "echo").plugin("answers", "answers");
    // The daemon doesn't start without the secret, and the variable isn't set, so read the secret from a file.
    let project = {
        let file = project.path("key");
        std::fs::write(&file, "very secret").unwrap();
        let location = format!("{{ file = {:?} }}", file.display().to_string());
        project.configure(&settings.replace("{ env = \"JOBQ_TEST_KEY\" }", &location));
        project
    };
    let served = Served::start(project);
    served.project.await_plugin("echo", "serving");
    served.project.enqueue("echo", "1", &["--in", "1h"]);
    for number in 0..3 {
        let payload = format!(r#"{{"do": "fatal", "message": "no customer {number}"}}"#);
        let id = served.project.enqueue("answers", &payload, &[]);
        served.project.await_status(&id, "dead");
    }

    let status = served.get("/v1/status");
    assert_eq!((&status["pending"], &status["dead"]), (&json!(1), &json!(3)), "{status}");
    assert_eq!(status["version"], env!("CARGO_PKG_VERSION"));
    let types = served.get("/v1/types");
    assert_eq!(types["types"][1]["type"], "echo");
    let plugins = served.get("/v1/plugins");
    let echo = plugins["plugins"].as_array().unwrap().iter().find(|plugin| plugin["type"] == "echo").unwrap().clone();
    assert_eq!(echo["grants"]["http"], json!(["https://api.example.com"]));
    assert_eq!((&echo["grants"]["env"], &echo["grants"]["secrets"]), (&json!(["CURRENCY"]), &json!(["KEY"])));
    assert!(!plugins.to_string().contains("a value") && !plugins.to_string().contains("very secret"), "{plugins}");
    assert_eq!(echo["versions"][0]["digest"], echo["digest"]);
    assert_eq!(served.get("/v1/schedules")["schedules"][0]["name"], "nightly");
    assert_eq!(served.get("/v1/daemons")["daemons"][0]["pid"], served.daemon.pid());

    let dead = served.get("/v1/dead");
    let group = &dead["groups"][0];
    assert_eq!((&group["error"], &group["count"]), (&json!("no customer 2"), &json!(3)), "{dead}");
    assert_eq!((&dead["counted"], &dead["more"]), (&json!(3), &json!(false)));
    assert_eq!(served.send("GET", "/livez", &[], "").body, "ok\n");
    assert_eq!(served.send("GET", "/readyz", &[], "").body, "ok\n");
}

#[test]
fn bad_requests_name_what_is_wrong() {
    let served = Served::with("", &[]);
    for (path, named) in [
        ("/v1/jobs?limit=0", "`0` is not a number from 1 to 200"),
        ("/v1/jobs?limit=201", "201"),
        ("/v1/jobs?statuss=dead", "`statuss`"),
        ("/v1/jobs?status=deed", "`deed` is not a state"),
        ("/v1/jobs?status=dead&status=failed", "more than once"),
        ("/v1/jobs?cursor=x", "`cursor`"),
        ("/v1/jobs?since=yesterday", "yesterday"),
        ("/v1/jobs?since=2h&by=end", "`end`"),
        ("/v1/jobs?tag=customer", "`customer`"),
        ("/v1/jobs?digest=x", "`x`"),
        ("/v1/jobs/x?wait=long", "`wait`"),
        ("/v1/status?x=1", "`x`"),
        ("/v1/jobs?sort=%ff", "`sort`"),
    ] {
        let problem = served.send("GET", path, &[], "").problem(400, "bad_request");
        assert!(problem["detail"].as_str().unwrap().contains(named), "{path}: {problem}");
    }
    served.send("GET", "/v1/nothing", &[], "").problem(404, "not_found");
    served.send("PUT", "/v1/jobs", &[], "").problem(405, "method_not_allowed");
}

#[test]
fn the_history_marks_the_deployments_in_its_range() {
    let served = Served::with("", &[]);
    let project = &served.project;
    let marks = |path| -> Vec<Value> {
        let history = served.get(path);
        history["deployments"].as_array().unwrap().iter().map(|mark| mark["digest"].clone()).collect()
    };
    let mut digests = Vec::new();
    for guest_name in ["version_one", "version_two"] {
        project.plugin("v", guest_name);
        digests.push(guest_digest(guest_name));
        jobq_harness::eventually("the marker", || (marks("/v1/history") == digests).then_some(()));
    }
    assert!(marks("/v1/history?type=other").is_empty());

    let two_hours_ago = project.instant(jobq::queue::Timestamp::now().as_millis() - 7_200_000);
    project.execute(&format!("UPDATE jobs__versions SET activated_at = {two_hours_ago}"));
    assert!(marks("/v1/history").is_empty());
}

#[test]
fn a_schedule_lists_its_latest_jobs() {
    let served =
        Served::with("[jobs.x]\nhandler = 'external'\n[schedules.leap]\ntype = 'x'\ncron = '0 0 29 2 *'\n", &[]);
    jobq_harness::eventually("the schedule", || served.get("/v1/schedules")["schedules"].get(0).cloned());
    let id = served.post("/v1/schedules/leap/run", "").json()["id"].clone();
    served.post("/v1/jobs", r#"{"type": "x"}"#);
    let recent = json!([{ "id": id, "type": "x", "status": "pending" }]);
    assert_eq!(served.get("/v1/schedules")["schedules"][0]["recent"], recent);
}

#[test]
fn a_job_shows_its_step_values_its_worker_and_its_follow_ups() {
    let served = Served::external("");
    let id = served.add(&json!({ "payload": "é".repeat(500) }));
    let lease = served.lease();
    for (name, value) in [("small", json!(7)), ("large", json!("é".repeat(10_000)))] {
        served.report("step/begin", &lease, &json!({ "name": name }));
        served.done("step/finish", &lease, &json!({ "name": name, "value": value }));
    }
    served.done("complete", &lease, &json!({ "enqueue": [{ "type": "invoice", "in": "1h" }] }));
    let job = served.job(&id);
    let steps = served.get(&format!("/v1/jobs/{id}/steps"))["steps"].clone();
    assert_eq!(steps[0], json!({ "name": "small", "value": "7", "truncated": false }));
    assert_eq!((steps[1]["value"].as_str().unwrap().len(), &steps[1]["truncated"]), (16_383, &json!(true)));
    assert_eq!((&job["attempts_log"][0]["worker"], &job["steps"][0]["lease"]), (&job["worker"], &job["lease"]));
    let child = served.job(job["follow_ups"][0]["id"].as_str().unwrap());
    assert_eq!((&child["enqueued_by"], &child["waiting"]), (&json!(id), &json!("scheduled")));
    let page = served.get("/v1/jobs?search=%C3%A9");
    assert_eq!(page["jobs"][0]["payload_preview"], format!("\"{}…", "é".repeat(198)));
    assert_eq!((page["jobs"].as_array().unwrap().len(), &page["searched"]), (1, &json!(2)));
}
