//! External workers sleep, and wait for signals and for other jobs.

use serde_json::{Value, json};

use super::client::{Response, Served};

const CHILDREN: [&str; 2] = ["0193a5c2-7f3b-7c1e-9d0a-000000000001", "0193a5c2-7f3b-7c1e-9d0a-000000000002"];

/// The lease is long because these tests never renew it.
fn start() -> Served {
    Served::external("[worker]\nlease = '5m'\n[defaults]\ntimeout = '5m'")
}

/// The names of all the steps and waits that these tests record. The daemon ignores those that a job doesn't have.
const REACHED: [&str; 9] = ["nap", "night", "early", "go", "never", "spawn", "all", "parent", "open"];

fn request_wait(served: &Served, lease: &Value, wait: &Value) -> Response {
    served.report("step/wait-for-first", lease, &json!({ "waits": [wait], "reached": REACHED }))
}

/// Requests a wait twice, as after a lost response, and returns the response that both get.
fn wait_for(served: &Served, lease: &Value, wait: &Value) -> Value {
    let [first, second] = [(); 2].map(|()| request_wait(served, lease, wait));
    assert_eq!((first.status, &first.body), (200, &second.body), "{first:?} {second:?}");
    first.json()
}

/// The response to a wait that isn't over.
fn suspended() -> Value {
    json!({ "suspended": true, "index": null, "value": null, "jobs": [], "poll_in_ms": null })
}

/// The response to a wait that is over, with its signal's value and its jobs.
fn over(value: Option<&str>, jobs: &[Value]) -> Value {
    json!({ "suspended": false, "index": 0, "value": value, "jobs": jobs, "poll_in_ms": null })
}

fn enqueue(served: &Served, lease: &Value, name: &str, jobs: &Value) {
    assert_eq!(served.report("step/begin", lease, &json!({ "name": name })).status, 200);
    for _ in 0..2 {
        served.done("step/finish", lease, &json!({ "name": name, "enqueue": jobs }));
    }
}

#[test]
fn a_sleep_suspends_the_job_until_its_time() {
    let served = start();
    let id = served.add(&json!({}));
    let nap = json!({ "name": "nap", "for_ms": 0 });
    let night = json!({ "name": "night", "for_ms": 3_600_000 });
    let lease = served.lease();
    assert_eq!(wait_for(&served, &lease, &nap), over(None, &[]));
    assert_eq!(wait_for(&served, &lease, &night), suspended());
    served.report("complete", &lease, &json!({})).problem(409, "lease_lost");
    assert_eq!((served.outcomes(&id), &served.job(&id)["waiting"]), (vec![json!("snoozed")], &json!("suspended")));
}

#[test]
fn a_signal_resumes_the_job_and_one_during_an_attempt_is_kept() {
    let served = start();
    let id = served.add(&json!({ "max_attempts": 1 }));
    let send = |name: &str| served.post("/v1/signals", &json!({ "id": id, "name": name }).to_string()).status;
    let wait = |lease: &Value, fields: Value| wait_for(&served, lease, &fields);
    let received = over(Some("null"), &[]);
    let first = served.lease();
    assert_eq!(send("early"), 200);
    assert_eq!(wait(&first, json!({ "name": "early" })), received);
    assert_eq!(wait(&first, json!({ "name": "go" })), suspended());
    assert_eq!(send("go"), 200);

    let second = served.lease();
    assert_eq!(
        [wait(&second, json!({ "name": "early" })), wait(&second, json!({ "name": "go" }))],
        [received.clone(), received]
    );
    let timed_out = wait(&second, json!({ "name": "never", "timeout_ms": 0 }));
    assert_eq!(timed_out, over(None, &[]));
    served.done("complete", &second, &json!({ "reached": REACHED }));
    assert_eq!(served.outcomes(&id), ["snoozed", "completed"]);
}

#[test]
fn a_worker_chooses_the_ids_of_its_children_and_gets_their_outcomes() {
    let served = start();
    served.add(&json!({}));
    let lease = served.lease();
    enqueue(&served, &lease, "spawn", &json!(CHILDREN.map(|id| json!({ "type": "invoice", "id": id }))));
    let wait = json!({ "name": "all", "ids": [CHILDREN[1], CHILDREN[0]] });
    assert_eq!(wait_for(&served, &lease, &wait), suspended());
    served.done("complete", &served.lease(), &json!({ "result": { "n": 1 } }));
    served.done("fail", &served.lease(), &json!({ "error": "no", "retry": false }));

    let lease = served.lease();
    let jobs = [
        json!({ "id": CHILDREN[1], "status": "dead", "result": null, "error": "no" }),
        json!({ "id": CHILDREN[0], "status": "completed", "result": r#"{"n":1}"#, "error": null }),
    ];
    assert_eq!(wait_for(&served, &lease, &wait), over(None, &jobs));
    request_wait(&served, &lease, &json!({ "name": "all", "ids": CHILDREN })).problem(409, "step_refused");
}

#[test]
fn an_external_type_can_be_granted_the_results_of_its_parents() {
    let served = start();
    let parent = served.add(&json!({}));
    let id = served.add(&json!({ "after": [parent] }));
    served.done("complete", &served.lease(), &json!({ "result": 7 }));
    let lease = served.lease();
    let wait = json!({ "name": "parent", "ids": [parent] });
    served.reload(
        "[worker]\nlease = '5m'\n[jobs.invoice]\nhandler = 'external'\ntimeout = '5m'\nread_results = ['invoice']",
    );

    // The running attempt keeps the rules of its claim.
    request_wait(&served, &lease, &wait).problem(409, "step_refused");
    assert_eq!(served.post(&format!("/v1/jobs/{id}/retry"), "{}").status, 200);
    assert_eq!(wait_for(&served, &served.lease(), &wait)["jobs"][0]["result"], "7");
}

#[test]
fn a_completion_with_a_follow_up_whose_id_is_taken_makes_the_job_dead() {
    let served = start();
    let id = served.add(&json!({}));
    served.done("complete", &served.lease(), &json!({ "enqueue": [{ "type": "invoice", "id": id }] }));
    assert_eq!(served.job(&id)["status"], "dead");
}

#[test]
fn a_wait_that_is_refused_makes_the_job_dead() {
    let served = start();
    let id = served.add(&json!({}));
    let mut lease = served.lease();
    let other = served.add(&json!({ "in": "1h" }));
    enqueue(&served, &lease, "spawn", &json!([{ "type": "invoice", "id": CHILDREN[1], "after": [id], "in": "1h" }]));
    for wait in [
        json!({ "name": "foreign", "ids": [other] }),
        json!({ "name": "cycle", "ids": [CHILDREN[1]] }),
        json!({ "name": "itself", "ids": [id] }),
        json!({ "name": "many", "ids": vec![CHILDREN[1]; 10_001] }),
        json!({ "name": "" }),
    ] {
        request_wait(&served, &lease, &wait).problem(409, "step_refused");
        let job = served.job(&id);
        assert_eq!((&job["status"], job["steps"].as_array().unwrap().len()), (&json!("dead"), 1), "{}", wait["name"]);
        served.post(&format!("/v1/jobs/{id}/retry"), "{}");
        lease = served.lease();
    }

    served.post(&format!("/v1/jobs/{id}/cancel"), "");
    request_wait(&served, &lease, &json!({ "name": "go" })).problem(409, "lease_lost");
}

#[test]
fn an_invalid_id_of_a_follow_up_leaves_the_attempt_running() {
    let served = start();
    let id = served.add(&json!({}));
    let lease = served.lease();
    let other = served.add(&json!({ "in": "1h" }));
    served.report("step/begin", &lease, &json!({ "name": "open" }));
    let with_ids = |ids: &[&str]| ids.iter().map(|id| json!({ "type": "invoice", "id": id })).collect::<Vec<_>>();
    let unused = "0193a5c2-7f3b-7c1e-9d0a-000000000003";
    for jobs in [with_ids(&["order-1"]), with_ids(&[&other]), with_ids(&[unused, unused])] {
        let response = served.report("step/finish", &lease, &json!({ "name": "open", "enqueue": jobs }));
        assert_eq!(response.status, 400, "{jobs:?}: {response:?}");
    }
    served.post("/v1/jobs", &with_ids(&[unused])[0].to_string()).problem(400, "bad_request");
    served.post("/v1/jobs/bulk", &json!(with_ids(&[unused])).to_string()).problem(400, "bad_request");
    assert_eq!(served.job(&id)["status"], "running");
}
