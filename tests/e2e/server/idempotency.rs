//! A request that is repeated with its `Idempotency-Key` always gets the first response.

use serde_json::{Value, json};

use super::client::{Served, token};

fn served(settings: &str) -> Served {
    Served::with(&format!("[jobs.mail]\nhandler = 'external'\n{settings}"), &[])
}

/// Returns a daemon that has read the queue's retention. Until then, it stores every response.
fn settled() -> Served {
    let served = served("");
    assert_eq!(served.project.reload().code, 0);
    served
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

/// Returns an automatic key with the timestamp 0x0190_1234_5678 and `seconds` of retries.
fn automatic(seconds: u32, random: &str) -> String {
    format!("jobq-auto:{}:{seconds}:{random}", 0x0190_1234_5678_u64)
}

fn stored_responses(served: &Served) -> i64 {
    served.project.count("SELECT count(*) FROM jobs__requests")
}

#[test]
fn concurrent_requests_add_one_job() {
    let served = served("");
    for round in 0..20 {
        let key = if round % 2 == 0 { round.to_string() } else { automatic(30, &round.to_string()) };
        let post = || served.post_once(&key, &json!({ "type": "mail" }));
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

#[test]
fn an_automatic_key_is_recognised_by_its_job_without_a_stored_response() {
    let served = settled();
    let parent = served.project.enqueue("mail", "{}", &[]);
    let requests = [json!({ "type": "mail" }), json!({ "type": "mail", "after": [parent] })];
    let post_all = |served: &Served| requests.each_ref().map(|body| served.post_once(&automatic(30, "a"), body));
    let first = post_all(&served);
    assert_eq!([first[0].0, first[1].0], [201, 201]);
    assert!(first[0].1["id"].as_str().unwrap().starts_with("01901234-5678-7"), "{first:?}");
    assert_eq!(post_all(&served), first);

    served.daemon.kill();
    served.project.jobq(&["cancel", &parent]);
    served.project.configure("[jobs.mail]\nhandler = 'external'\n[server]\nmax_pending = 1");
    let served = Served::start(served.project);
    assert_eq!(post_all(&served), first, "the daemon has crashed, the parent is cancelled and the queue is full");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 3);
    assert_eq!(stored_responses(&served), 0);
}

#[test]
fn the_response_to_an_automatic_key_is_stored_unless_its_job_is_enough() {
    let served = served("[retention]\ncancelled = '1h'");
    let holder = served.project.enqueue("mail", "{}", &["--key", "k"]);
    let requests = [
        (automatic(3600, "outlasts the retention"), json!({ "type": "mail" })),
        (automatic(30, "has a unique key"), json!({ "type": "mail", "key": "k" })),
        (automatic(30, "is a list"), json!([{ "type": "mail" }])),
    ];
    let post_all = || requests.each_ref().map(|(key, body)| served.post_once(key, body));
    let first = post_all();
    assert_eq!(first[1].1["id"], *holder);
    served.project.execute("DELETE FROM jobs");
    assert_eq!(post_all(), first);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 0);
}

#[test]
fn an_automatic_key_is_recognised_after_the_retention_has_changed() {
    let served = settled();
    let post = |random| served.post_once(&automatic(30, random), &json!({ "type": "mail" }));
    let without_response = post("a");
    served.reload("[jobs.mail]\nhandler = 'external'\n[retention]\ncompleted = '1m'");
    let with_response = post("b");
    assert_eq!(stored_responses(&served), 1);
    assert_eq!(post("a"), without_response);

    served.reload("[jobs.mail]\nhandler = 'external'");
    assert_eq!(post("b"), with_response);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 2);
}

#[test]
fn the_same_automatic_key_gives_each_token_its_own_job() {
    let served = served(&[token("ana", "'enqueue'"), token("bob", "'enqueue'")].concat());
    let key = automatic(30, "a");
    let id_of = |token: &str| {
        let bearer = format!("Bearer {token}");
        let headers = [("Content-Type", "application/json"), ("Authorization", &bearer), ("Idempotency-Key", &key)];
        served.send("POST", "/v1/jobs", &headers, r#"{"type": "mail"}"#).json()["id"].as_str().unwrap().to_owned()
    };
    let of_ana = id_of("ana");
    assert_ne!(id_of("bob"), of_ana);
    assert_eq!(id_of("ana"), of_ana);
}
