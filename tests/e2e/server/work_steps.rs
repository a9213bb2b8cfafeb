//! External workers record steps and add follow-up jobs.

use serde_json::{Value, json};

use super::client::Served;

#[test]
fn follow_up_jobs_are_added_with_the_end_of_the_attempt_or_not_at_all() {
    let served = Served::external("");
    let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let id = served.add(&json!({ "traceparent": trace }));
    let job = served.claim("60s", 1).remove(0);
    assert_eq!((&job["id"], &job["traceparent"]), (&json!(id), &json!(trace)));
    let lease = &job["lease"];
    let complete = |enqueue: Value| served.report("complete", lease, &json!({ "result": 1, "enqueue": enqueue }));
    for (wrong, why) in [
        (json!([{ "type": "nobody" }]), "nobody"),
        (json!([{ "type": "invoice" }, { "type": "invoice", "after": ["0193a5c2-0000"] }]), "there is no job"),
    ] {
        let problem = complete(wrong).problem(400, "bad_request");
        assert!(problem["errors"].to_string().contains(why), "{problem}");
    }
    assert_eq!(served.job(&id)["status"], "running");
    let next = json!([
        { "type": "invoice", "payload": { "part": 1 }, "ref": "first", "tags": { "of": id } },
        { "type": "invoice", "after": ["first"], "tags": { "of": id } },
    ]);
    for _ in 0..2 {
        assert_eq!(complete(next.clone()).status, 204, "an answer may be lost on its way");
    }
    let added = served.get(&format!("/v1/jobs?tag=of={id}"))["jobs"].clone();
    assert_eq!(added.as_array().unwrap().len(), 2, "{added}");
    assert!(added.as_array().unwrap().iter().all(|job| job["traceparent"] == trace), "{added}");
}

#[test]
fn a_finished_step_is_not_repeated_and_an_interrupted_one_reports_it() {
    let served = Served::external("[defaults]\nbackoff = { base = \"1ms\", max = \"1ms\", jitter = 0.0 }\n");
    let id = served.add(&json!({}));
    let begin = |lease: &Value, name: &str| {
        let response = served.report("step/begin", lease, &json!({ "name": name, "reached": ["charge"] })).json();
        (response["value"].clone(), response["earlier_tries"].clone())
    };
    let first = served.lease();
    assert_eq!(begin(&first, "charge"), (Value::Null, json!(0)));
    assert_eq!(begin(&first, "charge"), (Value::Null, json!(0)), "the answer may have been lost");
    served.done("step/finish", &first, &json!({ "name": "charge", "value": { "paid": 1.0 } }));
    served.done("step/finish", &first, &json!({ "name": "charge", "value": "the first one stays" }));
    begin(&first, "mail");
    served.done("fail", &first, &json!({ "error": "crashed" }));
    served.report("step/begin", &first, &json!({ "name": "mail" })).problem(409, "lease_lost");

    let second = served.lease();
    assert_eq!(begin(&second, "charge"), (json!(r#"{"paid":1.0}"#), json!(0)));
    assert_eq!(begin(&second, "mail"), (Value::Null, json!(1)));
    assert_eq!(served.job(&id)["steps"][0]["name"], "charge");
    served.done("complete", &second, &json!({ "reached": ["charge", "mail"] }));
    assert_eq!(served.job(&id)["steps"][0]["state"], "finished", "a completed job keeps its steps");
}

/// Starts a daemon whose backoffs take no time, and returns it with the id and the lease of a job that has finished the
/// step `charge`.
fn charged() -> (Served, String, Value) {
    let served = Served::external("[defaults]\nmax_attempts = 9\nbackoff = { base = \"0s\", max = \"0s\" }\n");
    let id = served.add(&json!({}));
    let lease = served.lease();
    served.report("step/begin", &lease, &json!({ "name": "charge" }));
    served.done("step/finish", &lease, &json!({ "name": "charge" }));
    (served, id, lease)
}

#[test]
fn a_worker_that_leaves_its_history_loses_the_attempt() {
    let (served, id, lease) = charged();
    served.done("fail", &lease, &json!({ "error": "crashed" }));
    for (request, body) in [
        ("step/begin", json!({ "name": "pay" })),
        ("step/wait-for-first", json!({ "waits": [{ "name": "nap", "for_ms": 0 }] })),
        ("complete", json!({})),
    ] {
        let lease = served.lease();
        let problem = served.report(request, &lease, &body).problem(409, "step_refused");
        assert!(problem["detail"].as_str().unwrap().contains("without reaching `charge`"), "{problem}");
        assert_eq!(served.job(&id)["error"], problem["detail"]);
    }

    let lease = served.lease();
    let patched = |body: Value| served.report("step/patched", &lease, &body).json()["patched"].clone();
    assert_eq!(patched(json!({ "id": "early" })), false);
    assert_eq!(patched(json!({ "id": "late", "reached": ["charge"] })), true);
    assert_eq!(patched(json!({ "id": "late" })), true, "the answer is stored");
    served.done("complete", &lease, &json!({ "reached": ["charge"] }));
}

#[test]
fn a_step_does_not_finish_without_the_steps_that_began_inside_it() {
    let served = Served::external("[defaults]\nbackoff = { base = \"1ms\", max = \"1ms\", jitter = 0.0 }\n");
    served.add(&json!({}));
    let begin_outer = || {
        let lease = served.lease();
        served.report("step/begin", &lease, &json!({ "name": "outer" })).json();
        lease
    };
    let lease = begin_outer();
    served.report("step/begin", &lease, &json!({ "name": "inner", "parent": "outer" })).json();
    served.done("fail", &lease, &json!({ "error": "crashed" }));

    let refused = served.report("step/finish", &begin_outer(), &json!({ "name": "outer" }));
    let problem = refused.problem(409, "step_refused");
    assert!(problem["detail"].as_str().unwrap().contains("without reaching `inner`"), "{problem}");
    served.done("step/finish", &begin_outer(), &json!({ "name": "outer", "reached": ["inner"] }));
}

#[test]
fn a_misused_step_makes_the_job_dead() {
    for (request, body) in [
        ("step/begin", json!({ "name": "charge" })),
        ("step/begin", json!({ "name": "" })),
        ("step/begin", json!({ "name": "inner", "parent": "charge" })),
        ("step/finish", json!({ "name": "never" })),
    ] {
        let (served, id, lease) = charged();
        served.report(request, &lease, &body).problem(409, "step_refused");
        assert_eq!(served.job(&id)["status"], "dead", "{body}");
    }
}

#[test]
fn a_failure_is_final_once_the_step_has_used_its_tries() {
    let (served, _, lease) = charged();
    let failure = json!({ "name": "MongoError", "message": "taken", "code": 11000, "status": null });
    for (earlier_tries, stored) in [(0, &Value::Null), (1, &failure)] {
        let begun = served.report("step/begin", &lease, &json!({ "name": "save" })).json();
        assert_eq!((&begun["state"], &begun["earlier_tries"]), (&json!("open"), &json!(earlier_tries)));
        for _ in 0..2 {
            let failed = served.report("step/fail", &lease, &json!({ "name": "save", "failure": failure, "tries": 2 }));
            assert_eq!(&failed.json()["failure"], stored, "an answer may be lost on its way");
        }
    }
    served.done("fail", &lease, &json!({ "error": "crashed" }));
    assert_eq!(served.report("step/begin", &served.lease(), &json!({ "name": "save" })).json()["failure"], failure);
}

#[test]
fn a_worker_can_abort_a_job_that_it_has_suspended() {
    let (served, id, lease) = charged();
    let wait = json!({ "waits": [{ "name": "go" }] });
    assert_eq!(served.report("step/wait-for-first", &lease, &wait).json()["suspended"], true);
    served.done("step/abort", &lease, &json!({ "error": "a query resumed it" }));
    let job = served.job(&id);
    assert_eq!((&job["status"], &job["error"]), (&json!("dead"), &json!("a query resumed it")));
}

#[gate_test]
fn an_abort_is_not_lost_if_it_races_with_the_suspension() {
    let served = Served::external("");
    let wait = json!({ "waits": [{ "name": "go" }] });
    for _ in 0..50 {
        let id = served.add(&json!({}));
        let lease = served.lease();
        std::thread::scope(|scope| {
            scope.spawn(|| served.report("step/wait-for-first", &lease, &wait));
            served.done("step/abort", &lease, &json!({ "error": "a query resumed it" }));
        });
        assert_eq!(served.job(&id)["status"], "dead");
    }
}

#[test]
fn a_claim_says_whether_there_are_steps_to_replay() {
    let served = Served::external("[defaults]\nbackoff = { base = \"0s\", max = \"0s\" }\n");
    served.add(&json!({}));
    let first = served.claim("60s", 1).remove(0);
    assert_eq!(first["has_steps"], false);

    let lease = &first["lease"];
    served.report("step/begin", lease, &json!({ "name": "charge" }));
    served.done("step/finish", lease, &json!({ "name": "charge" }));
    served.done("fail", lease, &json!({ "error": "crashed" }));
    assert_eq!(served.claim("60s", 1)[0]["has_steps"], true);
}

#[test]
fn the_jobs_of_a_step_are_added_with_it_once() {
    let served = Served::external("");
    let cancelled = served.add(&json!({ "in": "1h" }));
    served.post(&format!("/v1/jobs/{cancelled}/cancel"), "{}");
    served.add(&json!({}));
    let lease = served.lease();
    let step = |job: Value| json!({ "name": "mail", "enqueue": [job] });
    served.report("step/begin", &lease, &json!({ "name": "mail" }));
    served
        .report("step/finish", &lease, &step(json!({ "type": "invoice", "after": [cancelled] })))
        .problem(409, "wrong_state");
    for _ in 0..2 {
        served.done("step/finish", &lease, &step(json!({ "type": "invoice", "payload": 7 })));
    }
    served.done("fail", &lease, &json!({ "error": "crashed", "retry": false }));
    let payloads: Vec<Value> = served.claim("0s", 9).into_iter().map(|job| job["payload"].clone()).collect();
    assert_eq!(payloads, ["7"]);
}

#[test]
fn a_report_can_be_repeated_after_a_parent_of_its_jobs_was_cancelled() {
    let served = Served::external("");
    served.add(&json!({}));
    let lease = served.lease();
    assert_eq!(served.post("/v1/work/step/begin", &json!({ "lease": lease, "name": "a" }).to_string()).status, 200);
    for (request, mut body) in [("step/finish", json!({ "name": "a" })), ("complete", json!({}))] {
        let parent = served.add(&json!({}));
        body["enqueue"] = json!([{ "type": "invoice", "after": [parent] }]);
        served.done(request, &lease, &body);
        assert_eq!(served.project.jobq(&["cancel", &parent]).code, 0);
        served.done(request, &lease, &body);
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 5);
}

#[test]
fn the_history_has_every_outcome() {
    let (served, _, lease) = charged();
    served.report("step/begin", &lease, &json!({ "name": "large" }));
    served.done("step/finish", &lease, &json!({ "name": "large", "value": "x".repeat(300_000) }));
    served.report("step/begin", &lease, &json!({ "name": "ship" }));
    served.report("step/fail", &lease, &json!({ "name": "ship", "failure": { "message": "no" }, "fatal": true }));
    served.done("fail", &lease, &json!({ "error": "crashed" }));

    let history = served.report("step/history", &served.lease(), &json!({})).json();
    assert_eq!(history["names"], json!(["charge", "large", "ship"]));
    let outcomes = &history["outcomes"];
    assert_eq!(
        [&outcomes[0]["kind"], &outcomes[0]["value"], &outcomes[2]["failure"]["message"]],
        ["step", "null", "no"]
    );
    assert_eq!(outcomes[1]["value"].as_str().unwrap().len(), 300_002);
}

#[test]
fn a_job_that_is_handed_back_runs_again_only_if_it_may() {
    let served = Served::external("");
    for (job, status) in [(json!({ "max_attempts": 1 }), "dead"), (json!({}), "pending")] {
        let id = served.add(&job);
        served.done("requeue", &served.lease(), &json!({}));
        assert_eq!(served.job(&id)["status"], status);
    }
}
