//! Every way to create a job, against every rule about new jobs.

use std::cell::Cell;

use jobq_harness::eventually;
use serde_json::{Value, json};

use self::Expected::{Allowed, Refused};
use super::client::{Response, Served, token};

/// The restricted callers may all use `target`, and none of them may use `hidden`. No worker serves either type.
/// The tests leave some attempts running, which must not be handed out again.
fn settings(server: &str) -> String {
    let operator = token("operator", "'enqueue', 'operate'");
    let app = token("app", "'enqueue'");
    let worker = token("worker", "'enqueue', 'work', 'operate'");
    format!(
        "[worker]\nlease = '1h'\n[defaults]\ntimeout = '1h'\n[queue]\nmax_payload = 2000\n[server]\n{server}\n\
         {operator}{app}types = ['target']\n{worker}types = ['target', 'source']\n\
         [jobs.target]\nhandler = 'external'\n[jobs.hidden]\nhandler = 'external'\n[jobs.source]\nhandler = 'external'\n\
         [jobs.follow]\nenqueue = ['target']\n[jobs.steps]\nenqueue = ['target']\n"
    )
}

#[derive(Clone, Copy, Debug)]
enum Caller {
    Command,
    BulkCommand,
    OperatorToken,
    Token,
    BulkToken,
    WorkerStep,
    WorkerCompletion,
    Guest,
}

/// The callers, each with the column of [`Rule::expected`] that applies to it.
const CALLERS: [(Caller, usize); 8] = [
    (Caller::Command, 0),
    (Caller::BulkCommand, 0),
    (Caller::OperatorToken, 1),
    (Caller::Token, 2),
    (Caller::BulkToken, 2),
    (Caller::WorkerStep, 3),
    (Caller::WorkerCompletion, 3),
    (Caller::Guest, 4),
];

#[derive(Clone, Copy, Debug)]
enum Expected {
    Allowed,
    /// Nothing is stored, and the error contains this text.
    Refused(&'static str),
}

struct Rule {
    name: &'static str,
    /// Prepares the queue, and returns the fields that set the new job apart from a plain one of the type `target`.
    fields: fn(&Queue) -> Value,
    /// The outcome for the command line, an operator's token, an application's token, a worker and a guest.
    expected: [Expected; 5],
}

const NO_JOB: Expected = Refused("no job");
const NO_TYPE: Expected = Refused("may not use the job type `hidden`");

const RULES: &[Rule] = &[
    Rule { name: "a plain job", fields: |_| json!({}), expected: [Allowed; 5] },
    Rule {
        name: "another type",
        fields: |_| json!({ "type": "hidden" }),
        expected: [Allowed, Allowed, NO_TYPE, NO_TYPE, Refused(r#"needs `enqueue = ["target", "hidden"]`"#)],
    },
    Rule { name: "a parent", fields: |queue| json!({ "after": [queue.add("target")] }), expected: [Allowed; 5] },
    Rule {
        name: "a parent of another type",
        fields: |queue| json!({ "after": [queue.add("hidden")] }),
        expected: [Allowed, Allowed, NO_JOB, NO_JOB, NO_JOB],
    },
    Rule {
        name: "a settled parent of another type",
        fields: |queue| json!({ "after_settled": [queue.add_cancelled("hidden")] }),
        expected: [Allowed, Allowed, NO_JOB, NO_JOB, NO_JOB],
    },
    Rule { name: "a missing parent", fields: |_| json!({ "after": ["missing"] }), expected: [NO_JOB; 5] },
    Rule {
        name: "a cancelled parent",
        fields: |queue| json!({ "after": [queue.add_cancelled("target")] }),
        expected: [Refused("won't complete"); 5],
    },
    Rule {
        name: "a cancelled parent of another type, whose status must not be revealed",
        fields: |queue| json!({ "after": [queue.add_cancelled("hidden")] }),
        expected: [Refused("won't complete"), Refused("won't complete"), NO_JOB, NO_JOB, NO_JOB],
    },
    Rule {
        name: "replacing a job",
        fields: |queue| {
            let key = queue.unique_name();
            queue.served.project.enqueue("target", "{}", &["--key", &key]);
            json!({ "key": key, "replace": true })
        },
        expected: [Allowed; 5],
    },
    Rule {
        name: "a large payload",
        fields: |_| json!({ "payload": "x".repeat(2000) }),
        expected: [Refused("payload"); 5],
    },
    Rule { name: "a long timeout", fields: |_| json!({ "timeout": "2h" }), expected: [Refused("`max_timeout`"); 5] },
    Rule {
        name: "a high priority",
        fields: |_| json!({ "priority": 101 }),
        expected: [Allowed, Allowed, Allowed, Allowed, Refused("`follow_ups.max_priority`")],
    },
    Rule {
        name: "many attempts",
        fields: |_| json!({ "max_attempts": 26 }),
        expected: [Allowed, Allowed, Allowed, Allowed, Refused("`follow_ups.max_attempts`")],
    },
];

const NO_ROOM: Expected = Refused("`max_pending` in [server]");

const FULL_QUEUE: Rule =
    Rule { name: "a full queue", fields: |_| json!({}), expected: [Allowed, NO_ROOM, NO_ROOM, NO_ROOM, Allowed] };

struct Queue {
    served: Served,
    names: Cell<u32>,
}

impl Queue {
    fn start(server: &str) -> Self {
        Self { served: Served::with(&settings(server), &["follow", "steps"]), names: Cell::new(0) }
    }

    fn unique_name(&self) -> String {
        self.names.set(self.names.get() + 1);
        format!("case-{}-", self.names.get())
    }

    fn add(&self, job_type: &str) -> String {
        self.served.project.enqueue(job_type, "{}", &[])
    }

    fn add_cancelled(&self, job_type: &str) -> String {
        let id = self.add(job_type);
        self.served.project.assert_exit(&["cancel", &id], 0, "");
        id
    }

    fn count(&self, condition: &str) -> i64 {
        self.served.project.count(&format!("SELECT count(*) FROM jobs WHERE {condition}"))
    }

    fn post(&self, token: &str, path: &str, body: &Value) -> Response {
        self.served.send_as(token, "POST", path, &body.to_string())
    }

    /// Returns the lease of a job that the worker is running.
    fn lease(&self) -> Value {
        self.add("source");
        let claimed = self.post("worker", "/v1/work/claim?wait=60s", &json!({ "types": ["source"] }));
        claimed.json()["jobs"][0]["lease"].clone()
    }

    /// Creates `job`, which is written like a line of bulk input. Returns the error if it is refused.
    fn create(&self, caller: Caller, job: &Value) -> Result<(), String> {
        let response = match caller {
            Caller::Command => return self.create_by_command(&arguments(job), ""),
            Caller::BulkCommand => return self.create_by_command(&["--bulk".into(), "-".into()], &job.to_string()),
            Caller::Guest => return self.create_by_guest(job),
            Caller::OperatorToken => self.post("operator", "/v1/jobs", job),
            Caller::Token => self.post("app", "/v1/jobs", job),
            Caller::BulkToken => self.post("app", "/v1/jobs/bulk", &json!([job])),
            Caller::WorkerStep => {
                let mut step = json!({ "lease": self.lease(), "name": self.unique_name() });
                assert_eq!(self.post("worker", "/v1/work/step/begin", &step).status, 200);
                step["enqueue"] = json!([job]);
                self.post("worker", "/v1/work/step/finish", &step)
            }
            Caller::WorkerCompletion => {
                self.post("worker", "/v1/work/complete", &json!({ "lease": self.lease(), "enqueue": [job] }))
            }
        };
        if response.status < 300 { Ok(()) } else { Err(response.body) }
    }

    fn create_by_command(&self, arguments: &[String], input: &str) -> Result<(), String> {
        let mut command = vec!["enqueue"];
        command.extend(arguments.iter().map(String::as_str));
        let output = self.served.project.jobq_with_input(&command, input.as_bytes());
        if output.code == 0 { Ok(()) } else { Err(output.stderr) }
    }

    fn create_by_guest(&self, job: &Value) -> Result<(), String> {
        let mut options = job.as_object().unwrap().clone();
        let follow_up = json!({
            "type": options.remove("type"),
            "payload": options.remove("payload").unwrap().to_string(),
            "priority": options.remove("priority"),
            "max_attempts": options.remove("max_attempts"),
            "unique_key": options.remove("key"),
            "options": Value::Object(options).to_string(),
        });
        self.run_guest(&self.unique_name(), &follow_up)
    }

    /// Runs a job with this id, whose guest enqueues `follow_up`. SQL adds the job, so that `max_payload` doesn't apply.
    fn run_guest(&self, id: &str, follow_up: &Value) -> Result<(), String> {
        let project = &self.served.project;
        let payload = json!({ "jobs": [follow_up] });
        project.execute(&format!("INSERT INTO jobs (id, type, payload) VALUES ('{id}', 'follow', '{payload}')"));
        let job = project.await_status(id, "completed");
        let fates: Value = serde_json::from_str(job["result"].as_str().unwrap()).unwrap();
        match fates[0]["denied"].as_str().or(fates[0]["invalid"].as_str()) {
            Some(error) => Err(error.to_owned()),
            None => Ok(()),
        }
    }

    /// Tries a rule with every caller, and returns a line for each that gets an unexpected outcome.
    fn violations(&self, rule: &Rule) -> Vec<String> {
        let mut violations = Vec::new();
        for (caller, column) in CALLERS {
            let mut job = (rule.fields)(self);
            let marker = self.unique_name();
            job["payload"] = json!([marker, job["payload"]]);
            job["type"] = job["type"].as_str().unwrap_or("target").into();
            let created = self.create(caller, &job);

            let is_this_job = format!("type <> 'follow' AND CAST(payload AS text) LIKE '%{marker}%'");
            let stored = self.count(&is_this_job);
            let expected = rule.expected[column];
            let is_as_expected = match (expected, &created) {
                (Allowed, Ok(())) => stored == 1,
                (Refused(text), Err(error)) => stored == 0 && error.contains(text),
                _ => false,
            };
            if !is_as_expected {
                let name = rule.name;
                violations.push(format!("{name}, {caller:?}: expected {expected:?}, got {created:?}, {stored} stored"));
            }
        }
        violations
    }
}

/// Returns the arguments of `jobq enqueue` for a job.
fn arguments(job: &Value) -> Vec<String> {
    let mut arguments = vec![job["type"].as_str().unwrap().to_owned(), job["payload"].to_string()];
    for (name, value) in job.as_object().unwrap() {
        if name == "type" || name == "payload" {
            continue;
        }
        arguments.push(format!("--{}", name.replace('_', "-")));
        match value {
            Value::Bool(_) => {}
            Value::String(text) => arguments.push(text.clone()),
            Value::Array(ids) => arguments.push(ids[0].as_str().unwrap().to_owned()),
            number => arguments.push(number.to_string()),
        }
    }
    arguments
}

#[gate_test]
fn every_caller_is_held_to_every_rule() {
    let queue = Queue::start("");
    let mut violations: Vec<String> = RULES.iter().flat_map(|rule| queue.violations(rule)).collect();
    queue.served.reload(&settings("max_pending = 1"));
    violations.extend(queue.violations(&FULL_QUEUE));
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[gate_test]
fn whoever_replaces_a_child_takes_it_from_its_waiting_parent() {
    let queue = Queue::start("");
    let project = &queue.served.project;
    for (caller, _) in CALLERS {
        let key = queue.unique_name();
        let enqueue = json!({ "op": "enqueue", "type": "target", "payload": 1, "key": key });
        let operations = json!([{ "op": "step", "name": "s", "ops": [enqueue] }, { "op": "join", "name": "all" }]);
        let parent = project.enqueue("steps", &operations.to_string(), &[]);
        project.await_wait(&parent, "all");

        queue.create(caller, &json!({ "type": "target", "payload": 2, "key": key, "replace": true })).unwrap();
        let joined = project.await_operations(&parent).remove(1);
        assert!(joined.to_lowercase().contains("cancelled"), "{caller:?}: {joined}");
        let listed = project.jobq(&["list", "--type", "target", "--key", &key, "-o", "ndjson"]).stdout;
        let child = project.show(serde_json::from_str::<Value>(&listed).unwrap()["id"].as_str().unwrap());
        assert_eq!((&child["status"], &child["enqueued_by"]), (&json!("pending"), &Value::Null), "{caller:?}");
    }
}

#[test]
fn a_guest_may_depend_on_its_own_job_but_not_on_another_of_its_type() {
    let queue = Queue::start("");
    let follow_up = json!({ "type": "target", "options": r#"{"after": ["first"]}"# });
    queue.run_guest("first", &follow_up).unwrap();
    let error = queue.run_guest("second", &follow_up).unwrap_err();
    assert!(error.contains("there is no job `first`") && error.contains("`enqueue`"), "{error}");
}

#[test]
fn a_schedule_needs_no_room() {
    let queue = Queue::start("max_pending = 1\n[schedules.tick]\ntype = 'target'\nevery = '1s'\noverlap = 'allow'");
    queue.add("target");
    assert_eq!(queue.post("operator", "/v1/schedules/tick/run", &json!({})).status / 100, 2);
    eventually("an occurrence", || (queue.count("type = 'target'") >= 3).then_some(()));
}

#[test]
fn a_report_that_has_filled_the_queue_can_be_repeated() {
    let queue = Queue::start("max_pending = 1");
    let completion = json!({ "lease": queue.lease(), "enqueue": [{ "type": "target" }] });
    for _ in 0..2 {
        assert_eq!(queue.post("worker", "/v1/work/complete", &completion).status, 204);
    }
    assert_eq!(queue.count("type = 'target'"), 1);
}
