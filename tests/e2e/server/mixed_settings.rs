//! Two daemons share a queue, and only the first has the section of the job type (I26).

use serde_json::json;

use super::client::Served;
use crate::project::TestProject;

/// Starts a daemon with `section` for the external type `invoice`, and `more` settings after it.
fn claiming(section: &str, more: &str) -> Served {
    Served::start(TestProject::new(&format!("[jobs.invoice]\nhandler = \"external\"\n{section}\n{more}")))
}

/// Stops the daemon of `first`, and starts one with `settings` on the same queue. Also returns the first project,
/// whose directory may hold the database.
fn replace(first: Served, settings: &str) -> (TestProject, Served) {
    first.daemon.stop();
    let queue = match first.project.server {
        Some(_) => String::new(),
        None => format!("[queue]\ndatabase = {:?}\n", first.project.sql().path().unwrap()),
    };
    let second = TestProject::at(first.project.server.clone(), &format!("{settings}\n{queue}"));
    (first.project, Served::start(second))
}

#[gate_test]
fn a_lost_attempt_is_not_repeated_if_its_claim_forbids_that() {
    let first = claiming("dead_on = [\"lost\"]\ntimeout = \"1h\"", "[worker]\nlease = \"3s\"");
    let id = first.add(&json!({}));
    first.lease();
    let (_first, second) = replace(first, "[worker]\nlease = \"1h\"\n[defaults]\nbackoff = { base = \"1h\" }");
    second.project.await_status(&id, "dead");
    assert_eq!(second.outcomes(&id), ["lost"]);
}

#[gate_test]
fn an_attempt_keeps_the_lease_the_deadline_and_the_limits_of_its_claim() {
    let first = claiming("max_attempts = 1\ntimeout = \"1h\"\nmax_result = \"10B\"", "[worker]\nlease = \"1h\"");
    let long = first.add(&json!({}));
    let lease = first.lease();
    let short = first.add(&json!({ "timeout": "4s" }));
    first.lease();
    let (project, second) = replace(first, "[worker]\nlease = \"1s\"\n[defaults]\ntimeout = \"1s\"");

    // By the time that the second daemon has ended the short attempt, it has passed over the long one many times.
    second.project.await_status(&short, "dead");
    assert_eq!(second.outcomes(&short), ["timed_out"]);
    let renewed = second.post("/v1/work/renew", &json!({ "leases": [lease] }).to_string()).json();
    assert_eq!(renewed["held"], json!([lease]));
    let length = format!("{} - {}", project.millis("lease_until"), project.millis("started_at"));
    assert!(project.count(&format!("SELECT {length} FROM jobs WHERE id = '{long}'")) >= 3_600_000);

    second.done("fail", &lease, &json!({ "error": "longer than ten bytes" }));
    assert_eq!((&second.job(&long)["status"], &second.job(&long)["error"]), (&json!("dead"), &json!("longer tha")));
}
