//! External workers: claiming jobs, renewing leases and reporting outcomes.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::net::Shutdown;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::{Response, Served};
use crate::project::TestProject;

const SETTINGS: &str = "[jobs.invoice]\nhandler = \"external\"\n";

/// Helpers that let a test act as an external worker.
impl Served {
    pub(super) fn external(settings: &str) -> Self {
        Self::start(TestProject::new(&format!("{settings}\n{SETTINGS}")))
    }

    pub(super) fn add(&self, fields: &Value) -> String {
        let mut job = json!({ "type": "invoice" });
        job.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let response = self.post("/v1/jobs", &job.to_string());
        assert_eq!(response.status, 201, "{response:?}");
        response.json()["id"].as_str().unwrap().to_owned()
    }

    pub(super) fn claim(&self, wait: &str, limit: usize) -> Vec<Value> {
        let body = json!({ "types": ["invoice"], "max": limit, "worker": "web-1" });
        let response = self.post(&format!("/v1/work/claim?wait={wait}"), &body.to_string());
        assert_eq!(response.status, 200, "{response:?}");
        response.json()["jobs"].as_array().unwrap().clone()
    }

    /// Claims the next job, and returns its lease.
    pub(super) fn lease(&self) -> Value {
        self.claim("60s", 1)[0]["lease"].clone()
    }

    pub(super) fn report(&self, operation: &str, lease: &Value, fields: &Value) -> Response {
        let mut body = json!({ "lease": lease });
        body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        self.post(&format!("/v1/work/{operation}"), &body.to_string())
    }

    pub(super) fn done(&self, operation: &str, lease: &Value, fields: &Value) {
        let response = self.report(operation, lease, fields);
        assert_eq!((response.status, &*response.body), (204, ""), "{operation}: {response:?}");
    }

    fn renew(&self, leases: &[&Value]) -> Value {
        self.post("/v1/work/renew", &json!({ "leases": leases }).to_string()).json()
    }

    pub(super) fn job(&self, id: &str) -> Value {
        self.get(&format!("/v1/jobs/{id}"))
    }

    pub(super) fn outcomes(&self, id: &str) -> Vec<Value> {
        let job = self.job(id);
        job["attempts_log"].as_array().unwrap().iter().map(|attempt| attempt["outcome"].clone()).collect()
    }

    /// Waits until a lease is over, and returns why.
    fn await_over(&self, lease: &Value) -> Value {
        eventually("the lease to be over", || {
            let ended = self.renew(&[lease])["ended"].clone();
            ended.get(0).map(|ended| ended["reason"].clone())
        })
    }
}

#[test]
fn a_worker_runs_a_job_from_its_claim_to_its_result() {
    let served = Served::external("");
    let payload = json!({ "order": 42 });
    let id = served.add(&json!({ "payload": payload, "tags": { "a": "b" }, "group": "g", "max_attempts": 3 }));
    let claimed = served.claim("60s", 8);
    let job = &claimed[0];
    assert_eq!((claimed.len(), &job["id"], &job["type"]), (1, &json!(id), &json!("invoice")));
    assert_eq!(
        (&job["payload"], &job["tags"], &job["group_key"]),
        (&json!(r#"{"order":42}"#), &json!({"a": "b"}), &json!("g"))
    );
    assert_eq!((&job["attempt"], &job["max_attempts"]), (&json!(1), &json!(3)));
    assert_eq!((&job["lease_ms"], &job["timeout_ms"]), (&json!(15_000), &json!(30_000)));
    let lease = &job["lease"];
    assert_eq!(served.claim("0s", 8), [] as [Value; 0], "it is taken");
    assert_eq!(served.renew(&[lease]), json!({ "held": [lease], "ended": [] }));

    served.done(
        "log",
        lease,
        &json!({ "lines": [{ "level": "info", "message": "half é" }, { "level": "warn", "message": "" }] }),
    );
    served.done("progress", lease, &json!({ "percent": 40.7, "message": "pages" }));
    let running = served.job(&id);
    assert_eq!((&running["status"], &running["progress"]["percent"]), (&json!("running"), &json!(40)), "{running}");
    assert!(running["worker"].as_str().unwrap().starts_with("web-1~"), "{running}");

    let body = format!(r#"{{"lease": {lease}, "result": {{"total": 1.0, "total": 2}} }}"#);
    for _ in 0..2 {
        assert_eq!(served.post("/v1/work/complete", &body).status, 204, "an answer may be lost on its way");
    }
    served.report("fail", lease, &json!({ "error": "late" })).problem(409, "lease_lost");
    let job = served.job(&id);
    assert_eq!((&job["status"], &job["result"]), (&json!("completed"), &json!(r#"{"total": 1.0, "total": 2}"#)));
    assert_eq!(served.outcomes(&id), ["completed"]);
    let lines = served.get(&format!("/v1/jobs/{id}/logs"))["lines"].clone();
    assert_eq!(
        (&lines[0]["message"], &lines[0]["level"], &lines[1]["level"]),
        (&json!("half é"), &json!("info"), &json!("warn"))
    );
    let metrics = served.send("GET", "/metrics", &[], "").body;
    let counted =
        metrics.lines().any(|line| line.contains("invoice") && line.contains("completed") && line.ends_with(" 1"));
    assert!(counted, "{metrics}");
}

#[test]
fn each_end_of_an_attempt_has_the_effect_that_it_has_for_plugins() {
    let served = Served::external("[defaults]\nbackoff = { base = \"1h\" }\nmax_result = \"10B\"\n");
    let end = |operation: &str, fields: Value| {
        let id = served.add(&json!({}));
        let lease = served.lease();
        served.done(operation, &lease, &fields);
        served.done(operation, &lease, &fields);
        (id, lease)
    };
    let (id, _) = end("fail", json!({ "error": "no answer" }));
    let job = served.job(&id);
    assert_eq!((&job["status"], &job["error"], &job["attempts"]), (&json!("failed"), &json!("no answer"), &json!(1)));
    let (id, _) = end("fail", json!({ "error": "no such customer", "retry": false }));
    assert_eq!((&served.job(&id)["status"], &served.job(&id)["error"]), (&json!("dead"), &json!("no such cu")));
    let (id, _) = end("snooze", json!({ "for_ms": 3_600_000 }));
    assert_eq!((&served.job(&id)["status"], &served.job(&id)["attempts"]), (&json!("pending"), &json!(0)));
    assert_eq!(served.outcomes(&id), ["snoozed"]);

    let (id, first) = end("fail", json!({ "error": "busy", "retry_in_ms": 0 }));
    let again = served.claim("60s", 1).remove(0);
    assert_eq!((&again["id"], &again["attempt"]), (&json!(id), &json!(2)), "no backoff of an hour");
    served.report("complete", &first, &json!({ "result": 1 })).problem(409, "lease_lost");
    assert_eq!(served.renew(&[&first, &again["lease"]])["ended"], json!([{ "lease": first, "reason": "lost" }]));
    served.done("complete", &again["lease"], &json!({}));
    assert_eq!(
        (&served.job(&id)["result"], served.outcomes(&id)),
        (&json!("null"), vec![json!("failed"), json!("completed")])
    );
}

#[test]
fn a_worker_hears_that_its_job_was_cancelled_or_took_too_long() {
    let served = Served::external("");
    let cancelled = served.add(&json!({}));
    let lease = served.lease();
    served.post(&format!("/v1/jobs/{cancelled}/cancel"), "");
    assert_eq!(served.renew(&[&lease]), json!({ "held": [], "ended": [{ "lease": lease, "reason": "cancelled" }] }));
    for (operation, fields) in [
        ("complete", json!({ "result": 1 })),
        ("snooze", json!({ "for_ms": 1 })),
        ("log", json!({ "lines": [] })),
        ("progress", json!({ "percent": 1 })),
    ] {
        let problem = served.report(operation, &lease, &fields).problem(409, "lease_lost");
        assert!(problem["detail"].as_str().unwrap().contains("cancelled"), "{problem}");
    }
    assert_eq!(
        (&served.job(&cancelled)["status"], served.outcomes(&cancelled)),
        (&json!("cancelled"), vec![json!("cancelled")])
    );

    let slow = served.add(&json!({ "timeout": "100ms", "max_attempts": 1 }));
    let lease = served.lease();
    assert_eq!(served.await_over(&lease), "timed_out", "although it renews its lease");
    served.report("complete", &lease, &json!({ "result": 1 })).problem(409, "lease_lost");
    let job = served.job(&slow);
    assert_eq!((&job["status"], &job["error"]), (&json!("dead"), &json!("it reached its time limit of 100ms")));
    assert_eq!(served.outcomes(&slow), ["timed_out"]);
}

#[test]
fn the_job_of_a_worker_that_vanishes_runs_again() {
    let served = Served::external("[worker]\nlease = \"1s\"\n[defaults]\nbackoff = { base = \"0s\" }\n");
    let id = served.add(&json!({}));
    let vanished = served.lease();
    let again = served.claim("60s", 1).remove(0);
    assert_eq!((&again["id"], &again["attempt"]), (&json!(id), &json!(2)));
    served.report("complete", &vanished, &json!({ "result": "old" })).problem(409, "lease_lost");
    served.done("complete", &again["lease"], &json!({ "result": "new" }));
    assert_eq!(
        (&served.job(&id)["result"], served.outcomes(&id)),
        (&json!("\"new\""), vec![json!("lost"), json!("completed")])
    );
}

#[test]
fn a_killed_daemon_takes_no_lease_with_it() {
    let served = Served::external("");
    let id = served.add(&json!({}));
    let lease = served.lease();
    let Served { project, daemon, .. } = served;
    daemon.kill();
    // Expire the lease, as if no daemon had been there to renew it.
    project.execute(&format!("UPDATE jobs SET lease_until = {}", project.instant(1)));
    let served = Served::start(project);
    let renewed = format!("SELECT count(*) FROM jobs WHERE lease_until > {}", served.project.instant(1));
    eventually("the lease to be renewed", || (served.project.count(&renewed) == 1).then_some(()));
    assert_eq!(served.renew(&[&lease])["held"], json!([lease]));
    served.done("complete", &lease, &json!({ "result": 1 }));
    assert_eq!(served.outcomes(&id), ["completed"]);
}

#[test]
fn two_workers_run_two_hundred_jobs_once_each() {
    let served = Served::external("");
    let jobs: Vec<Value> = (0..200).map(|number| json!({ "type": "invoice", "payload": number })).collect();
    served.post("/v1/jobs/bulk", &json!(jobs).to_string());
    let seen = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                loop {
                    let jobs = served.claim("0s", 7);
                    for job in &jobs {
                        served.done("complete", &job["lease"], &json!({ "result": job["payload"] }));
                        seen.lock().unwrap().push(job["payload"].as_str().unwrap().parse::<u32>().unwrap());
                    }
                    if jobs.is_empty() {
                        break;
                    }
                }
            });
        }
    });
    let mut seen = seen.into_inner().unwrap();
    seen.sort_unstable();
    assert_eq!(seen, (0..200).collect::<Vec<_>>());
    assert_eq!(served.project.count("SELECT count(*) FROM jobs WHERE status = 'completed' AND attempts = 1"), 200);
}

#[test]
fn limits_and_pauses_hold_for_workers_too() {
    let served = Served::external("");
    served.project.configure(&format!("{SETTINGS}max_running = 3\n"));
    let mut served = served;
    served.daemon.signal("HUP");
    served.daemon.await_line("new limits");
    for _ in 0..20 {
        served.add(&json!({}));
    }
    let held: Vec<Value> = std::thread::scope(|scope| {
        let claims: Vec<_> = (0..8).map(|_| scope.spawn(|| served.claim("0s", 5))).collect();
        claims.into_iter().flat_map(|claim| claim.join().unwrap()).collect()
    });
    assert_eq!(held.len(), 3);
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| served.claim("60s", 5));
        served.done("complete", &held[0]["lease"], &json!({}));
        assert_eq!(waiting.join().unwrap().len(), 1, "as soon as there is room");
    });
    served.post("/v1/types/invoice/pause", "{}");
    served.done("complete", &held[1]["lease"], &json!({}));
    assert_eq!(served.claim("0s", 5), [] as [Value; 0]);
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| served.claim("60s", 5));
        served.post("/v1/types/invoice/resume", "");
        assert_eq!(waiting.join().unwrap().len(), 1);
    });
}

#[test]
fn the_first_claim_of_a_new_type_obeys_its_limits() {
    let served = Served::start(TestProject::new(""));
    for _ in 0..3 {
        assert_eq!(served.post("/v1/jobs?force=true", r#"{"type": "invoice"}"#).status, 201);
    }
    served.project.configure(&format!("{SETTINGS}max_running = 1\n"));
    served.daemon.signal("HUP");

    // This doesn't pause between requests, because the limits follow the settings within milliseconds.
    let claim = || served.post("/v1/work/claim", r#"{"types": ["invoice"], "max": 3}"#);
    let first = std::iter::repeat_with(claim).take(100_000).find(|response| response.status == 200).unwrap();
    assert_eq!(first.json()["jobs"].as_array().unwrap().len(), 1);
}

#[test]
fn limits_hold_for_workers_whichever_types_the_daemon_runs_itself() {
    let served = Served::start(TestProject::new(&format!("[worker]\ntypes = ['acme.*']\n{SETTINGS}max_running = 1\n")));
    served.add(&json!({}));
    served.add(&json!({}));
    assert_eq!(served.claim("0s", 2).len(), 1);
}

#[gate_test]
fn every_worker_that_waits_is_served() {
    const WORKERS: usize = 40;
    let served = Served::external("");
    let started = Instant::now();
    let ids: BTreeSet<String> = std::thread::scope(|scope| {
        let waiting: Vec<_> = (0..WORKERS).map(|_| scope.spawn(|| served.claim("60s", 1))).collect();
        for number in 0..WORKERS {
            // Half of the jobs become due later, without a write that would wake the long polls.
            served.add(&json!({ "in": if number % 2 == 0 { "0s" } else { "1s" } }));
        }
        let taken = waiting.into_iter().flat_map(|claim| claim.join().unwrap());
        taken.map(|job| job["id"].as_str().unwrap().to_owned()).collect()
    });
    assert_eq!(ids.len(), WORKERS);
    assert!(started.elapsed() < Duration::from_secs(55), "they were woken: {:?}", started.elapsed());
}

#[test]
fn a_new_job_wakes_a_worker() {
    let served = Served::external("");
    let started = Instant::now();
    for _ in 0..10 {
        std::thread::scope(|scope| {
            let waiting = scope.spawn(|| served.claim("60s", 1));
            served.get("/v1/status");
            served.add(&json!({}));
            assert_eq!(waiting.join().unwrap().len(), 1);
        });
    }
    assert!(started.elapsed() < Duration::from_secs(25), "it looked only now and then: {:?}", started.elapsed());
}

#[test]
fn a_worker_that_hangs_up_takes_no_job_with_it() {
    let served = Served::external("");
    let body = r#"{"types": ["invoice"]}"#;
    let head = format!(
        "POST /v1/work/claim?wait=60s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut streams: Vec<_> = (0..20).map(|_| served.connect()).collect();
    for stream in &mut streams {
        stream.write_all(head.as_bytes()).unwrap();
    }
    // Wait for the daemon to close its side. Until it has seen the disconnect, it may still send a job.
    for mut stream in streams {
        stream.shutdown(Shutdown::Write).unwrap();
        assert_eq!(io::read_to_string(&mut stream).unwrap(), "");
    }
    let id = served.add(&json!({}));
    let job = served.claim("60s", 1).remove(0);
    assert_eq!((&job["id"], &job["attempt"]), (&json!(id), &json!(1)));
}

#[test]
fn wrong_requests_are_refused_and_named() {
    let served = Served::with(SETTINGS, &["echo"]);
    for (path, body, named) in [
        ("claim", json!({ "types": ["echo"] }), "run by a plugin"),
        ("claim", json!({ "types": ["invoise"] }), "`invoise`"),
        ("claim", json!({ "types": ["in voice"] }), "`in voice`"),
        ("claim", json!({ "types": [] }), "`types` has 0"),
        ("claim", json!({}), "`types`"),
        ("claim", json!({ "types": ["invoice"], "max": 0 }), "`max` is 0"),
        ("claim", json!({ "types": ["invoice"], "max": 101 }), "`max` is 101"),
        ("claim", json!({ "types": ["invoice"], "max": -1 }), "-1"),
        ("claim", json!({ "types": ["invoice"], "worker": "a\nb" }), "`worker`"),
        ("claim?wait=soon", json!({ "types": ["invoice"] }), "`wait`"),
        ("claim", json!({ "types": ["invoice"], "colour": 1 }), "`colour`"),
        ("renew", json!({ "leases": ["x"] }), "`x` is not a lease"),
        ("renew", json!({ "leases": vec!["1.1.a~1"; 1001] }), "1001"),
        ("complete", json!({ "result": 1 }), "`lease`"),
        ("complete", json!({ "lease": "1.1.web-4711-0badcafe" }), "is not a lease"),
        ("fail", json!({ "lease": "1.1.a~1" }), "`error`"),
        ("fail", json!({ "lease": "1.1.a~1", "error": "", "retry": false, "retry_in_ms": 1 }), "`retry_in_ms`"),
        ("progress", json!({ "lease": "1.1.a~1", "percent": 101 }), "`percent` is 101"),
        ("progress", json!({ "lease": "1.1.a~1", "percent": -0.5 }), "`percent` is -0.5"),
        ("log", json!({ "lease": "1.1.a~1", "lines": [{ "level": "loud", "message": "" }] }), "`loud`"),
    ] {
        let problem = served.post(&format!("/v1/work/{path}"), &body.to_string()).problem(400, "bad_request");
        assert!(problem["detail"].as_str().unwrap().contains(named), "{path} {body}: {problem}");
    }
    served.post("/v1/work/progress", r#"{"lease": "1.1.a~1", "percent": NaN}"#).problem(400, "bad_request");
    served.report("complete", &json!("1.1.a~1"), &json!({})).problem(409, "lease_lost");
    assert_eq!(served.renew(&[&json!("1.1.a~1")])["ended"][0]["reason"], "lost");
    served.assert_too_large("/v1/work/fail", 2 << 20);
}

#[test]
fn the_log_of_an_attempt_is_kept_up_to_its_limit() {
    let served = Served::external("[defaults]\nmax_log = \"1KiB\"\n");
    let id = served.add(&json!({}));
    let lease = served.lease();
    let lines = json!({ "lines": vec![json!({ "level": "debug", "message": "again" }); 10_000] });
    served.done("log", &lease, &lines);
    served.done("log", &lease, &lines);
    let lines = served.get(&format!("/v1/jobs/{id}/logs"))["lines"].as_array().unwrap().clone();
    assert_eq!(lines.len(), 1024 / 16 + 1, "a short line counts 16 bytes");
    assert!(lines.last().unwrap()["message"].as_str().unwrap().contains("`max_log` is 1.0 KiB"), "{lines:?}");
}

#[test]
fn a_type_for_workers_is_served_by_no_daemon_and_reports_it() {
    let project = TestProject::new(SETTINGS);
    project.plugin("invoice", "echo").plugin("echo", "echo");
    let mut served = Served::start(project);
    served.daemon.await_any_line("`invoice.wasm` serves nothing: [jobs.invoice] has `handler = \"external\"`");
    assert!(served.daemon.log().contains("`invoice` (external workers)"), "{}", served.daemon.log());
    served.project.await_plugin("echo", "serving");
    let waiting = served.add(&json!({}));
    let after = served.project.enqueue("echo", "1", &[]);
    served.project.await_status(&after, "completed");
    assert_eq!(served.job(&waiting)["status"], "pending");
    let why = served.get(&format!("/v1/jobs/{waiting}/why"));
    assert_eq!(why["reason"], "external_worker", "{why}");
    let plugin = served.project.await_plugin("invoice", "external");
    assert_eq!((&plugin["file"], &plugin["digest"]), (&json!("(external workers)"), &Value::Null));
    let check = served.project.jobq(&["check"]);
    assert!(check.stdout.contains("types that can be served: echo; by external workers: invoice"), "{check:?}");

    // Pretend that no worker has polled for an hour. The daemon's next report undoes this, and can come at any moment.
    let hour = if served.project.server.is_some() { "interval '1 hour'" } else { "3600000" };
    let unserved = eventually("the type to be reported as unserved", || {
        served.project.execute(&format!("UPDATE jobs__plugins SET since = since - {hour}"));
        let response = served.get("/v1/types");
        let types = response["types"].as_array().unwrap();
        let invoice = types.iter().find(|found| found["type"] == "invoice").unwrap();
        invoice["unserved"].as_str().map(str::to_owned)
    });
    assert_eq!(unserved, "`invoice` is served by external workers, and none has polled for jobs for 1h");
}

#[test]
fn each_completion_of_a_batch_succeeds_or_fails_on_its_own() {
    let served = Served::external("[defaults]\nmax_result = 16");
    let ids = [(); 4].map(|()| served.add(&json!({})));
    let leases: Vec<Value> = served.claim("60s", 4).iter().map(|job| job["lease"].clone()).collect();
    served.post(&format!("/v1/jobs/{}/cancel", ids[1]), "");
    let results = [json!(1), json!(2), json!("x".repeat(16)), json!(4)];
    let completions = leases.iter().zip(results).map(|(lease, result)| json!({ "lease": lease, "result": result }));
    let body = json!({ "completions": completions.collect::<Vec<_>>() }).to_string();
    for _ in 0..2 {
        let errors = served.post("/v1/work/complete/batch", &body).json()["errors"].clone();
        let codes: Vec<_> = errors.as_array().unwrap().iter().map(|error| error["code"].as_str()).collect();
        assert_eq!(codes, [None, Some("lease_lost"), None, None]);
    }
    let jobs = ids.map(|id| served.job(&id)).map(|job| json!([job["status"], job["result"]]));
    assert_eq!(json!(jobs), json!([["completed", "1"], ["cancelled", null], ["completed", null], ["completed", "4"]]));
}

#[test]
fn a_refused_claim_names_every_refused_type() {
    let refused = Served::external("").post("/v1/work/claim", r#"{"types": ["a", "invoice", "b"]}"#);
    assert_eq!(refused.problem(400, "bad_request")["types"], json!(["a", "b"]));
}

#[test]
fn workers_are_listed_by_every_daemon() {
    let served = Served::external("");
    served.add(&json!({}));
    served.lease();
    served.post("/v1/work/claim", r#"{"types": ["invoice"], "worker": "idle~1"}"#);
    let Served { project, daemon: _first, .. } = served;
    let second = Served::start(project);
    eventually("both workers to be listed", || {
        let workers = second.get("/v1/workers")["workers"].as_array().unwrap().clone();
        let rows: Vec<_> = workers.iter().map(|it| json!([it["name"], it["types"], it["running"]])).collect();
        (json!(rows) == json!([["idle~1", ["invoice"], 0], ["web-1", ["invoice"], 1]])).then_some(())
    });
}

#[test]
fn a_requested_retry_delay_is_capped_but_a_snooze_is_not() {
    let served = Served::external("");
    for (operation, fields) in
        [("fail", json!({ "error": "", "retry_in_ms": u64::MAX })), ("snooze", json!({ "for_ms": 172_800_000 }))]
    {
        served.add(&json!({}));
        served.done(operation, &served.lease(), &fields);
    }
    let hours = |status| {
        let [due, started] = ["scheduled_at", "started_at"].map(|column| served.project.millis(column));
        served.project.count(&format!("SELECT ({due} - {started}) / 3600000 FROM jobs WHERE status = '{status}'"))
    };
    assert_eq!((hours("failed"), hours("pending")), (24, 48));
}

#[test]
fn a_claim_has_no_variables_or_secrets_of_its_type() {
    let grants = "env = { REGION = 'variable-marker' }\nsecrets = { KEY = { file = 'key' } }";
    let project = TestProject::new(&format!("{SETTINGS}{grants}"));
    std::fs::write(project.path("key"), "secret-marker").unwrap();
    let served = Served::start(project);
    served.add(&json!({}));
    let claimed = served.claim("60s", 1)[0].to_string();
    assert!(!claimed.contains("marker"), "{claimed}");
}

#[test]
fn a_requested_retry_delay_holds_the_group_if_the_type_says_so() {
    let served = Served::start(TestProject::new(&format!("{SETTINGS}hold_group_on_retry_after = true")));
    served.add(&json!({ "group": "busy" }));
    served.done("fail", &served.lease(), &json!({ "error": "429", "retry_in_ms": 3_600_000 }));
    served.add(&json!({ "group": "busy" }));
    let other = served.add(&json!({ "group": "other" }));
    let claimed = served.claim("60s", 2);
    assert_eq!(claimed.len(), 1, "{claimed:?}");
    assert_eq!(claimed[0]["id"], other);
}
