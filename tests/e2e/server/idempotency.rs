//! A request that is repeated with its `Idempotency-Key` always gets the first response.

use serde_json::{Value, json};

use super::client::Served;

fn served(settings: &str) -> Served {
    Served::with(&format!("[jobs.mail]\nhandler = 'external'\n{settings}"), &[])
}

impl Served {
    /// Returns the status and the body.
    fn post_once(&self, key: &str, body: &Value) -> (u16, Value) {
        let path = if body.is_array() { "/v1/jobs/bulk" } else { "/v1/jobs" };
        let response = self.send(
            "POST",
            path,
            &[("Content-Type", "application/json"), ("Idempotency-Key", key)],
            &body.to_string(),
        );
        (response.status, response.json())
    }
}

#[test]
fn concurrent_requests_add_one_job() {
    let served = served("");
    for round in 0..20 {
        let post = || served.post_once(&round.to_string(), &json!({ "type": "mail" }));
        let responses =
            std::thread::scope(|scope| [(); 3].map(|()| scope.spawn(post)).map(|thread| thread.join().unwrap()));
        assert!(responses.iter().all(|response| response.0 == 201 && *response == responses[0]), "{responses:?}");
    }
    assert_eq!(served.get("/v1/jobs/count")["count"], 20);
}

#[test]
fn a_replay_neither_replaces_again_nor_invents_an_id() {
    let served = served("");
    let replace = |payload: u8| json!({ "type": "mail", "key": "k", "replace": true, "payload": payload });
    let bulk = json!([{ "type": "mail" }, { "type": "mail", "key": "k" }]);
    let id = served.post_once("first", &replace(1)).1["id"].as_str().unwrap().to_owned();
    let responses = [served.post_once("second", &replace(2)), served.post_once("bulk", &bulk)];
    assert_eq!(responses[1].1["jobs"][1]["id"], *id);
    served.post_once("third", &replace(3));
    assert_eq!([served.post_once("second", &replace(2)), served.post_once("bulk", &bulk)], responses);
    assert_eq!(served.project.show(&id)["payload"], "3");
    assert_eq!(served.post_once("second", &replace(4)).1["code"], "key_conflict");
}

#[test]
fn a_replay_does_not_depend_on_what_has_happened_since() {
    let served = served("[server]\nmax_pending = 9");
    let parent = served.project.enqueue("mail", "{}", &["--key", "k"]);
    let requests = [json!({ "type": "mail", "after": [parent] }), json!({ "type": "mail", "key": "k" })];
    let post_all = || [0, 1].map(|index| served.post_once(&index.to_string(), &requests[index]));
    let first = post_all();
    assert_eq!([first[0].0, first[1].0], [201, 200]);
    served.project.jobq(&["cancel", &parent]);
    assert_eq!(post_all(), first, "the parent is cancelled and its key is free");
    served.project.execute("DELETE FROM jobs");
    served.reload("[jobs.mail]\nhandler = 'external'\n[server]\nmax_pending = 1");
    served.project.enqueue("mail", "{}", &[]);
    assert_eq!(post_all(), first, "the jobs are deleted and the queue is full");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 1);
}
