//! A daemon with the plan `free`, and an operator's token, `root`.

use serde_json::{Value, json};

use crate::deployments::support::{KEY, serve};
use crate::project::TestProject;
use crate::server::client::{Response, Served, token};

/// Returns the settings. `plan` continues the table `[plans.free]`.
pub(super) fn settings(plan: &str) -> String {
    let root = token("root", "'deploy', 'enqueue', 'read', 'operate', 'signal'");
    format!("[defaults]\nmax_attempts = 1\n{root}[plans.free]\n{plan}\n")
}

pub(super) fn start(plan: &str) -> Served {
    serve(TestProject::new(&settings(plan)), KEY)
}

/// Starts another daemon on the queue of `first`.
pub(super) fn join(first: &TestProject, plan: &str) -> Served {
    let queue = format!("[queue]\ndatabase = {:?}\n", first.path("jobq.db").display().to_string());
    serve(TestProject::at(first.server.clone(), &(queue + &settings(plan))), KEY)
}

/// Someone who calls one daemon with one token.
pub(super) struct Caller<'s> {
    pub(super) served: &'s Served,
    pub(super) token: String,
}

impl Served {
    pub(super) fn root(&self) -> Caller<'_> {
        Caller { served: self, token: "root".to_owned() }
    }

    #[track_caller]
    pub(super) fn sign_up(&self, name: &str) -> Caller<'_> {
        let tenant = self.root().expect(201, "PUT", &format!("/v1/tenants/{name}"), &json!({ "plan": "free" }));
        Caller { served: self, token: tenant["token"].as_str().unwrap().to_owned() }
    }
}

impl Caller<'_> {
    pub(super) fn send(&self, method: &str, path: &str, body: &Value) -> Response {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.served.send_as(&self.token, method, path, &body)
    }

    /// Sends a request, asserts the status of the response, and returns its JSON, or `null` if it has none.
    #[track_caller]
    pub(super) fn expect(&self, status: u16, method: &str, path: &str, body: &Value) -> Value {
        let response = self.send(method, path, body);
        assert_eq!(response.status, status, "{method} {path}: {response:?}");
        if response.body.is_empty() { Value::Null } else { response.json() }
    }

    #[track_caller]
    pub(super) fn get(&self, path: &str) -> Value {
        self.served.read(&self.token, path)
    }

    #[track_caller]
    pub(super) fn deploy(&self, job_type: &str, deployment: &Value) {
        let response = self.send("PUT", &format!("/v1/types/{job_type}"), deployment);
        assert!(matches!(response.status, 200 | 201), "{response:?}");
    }

    /// Enqueues a job, and returns its id.
    #[track_caller]
    pub(super) fn enqueue(&self, job: &Value) -> String {
        self.expect(201, "POST", "/v1/jobs", job)["id"].as_str().unwrap().to_owned()
    }

    /// Runs a job to its end, and returns it.
    #[track_caller]
    pub(super) fn finish(&self, job_type: &str) -> Value {
        let id = self.enqueue(&json!({ "type": job_type }));
        self.served.project.jobq(&["wait", &id, "--timeout", "3m"]);
        self.get(&format!("/v1/jobs/{id}"))
    }

    /// Returns the sum of one field of the usage that the caller sees.
    pub(super) fn usage(&self, field: &str) -> f64 {
        self.get("/v1/usage")["usage"].as_array().unwrap().iter().map(|row| row[field].as_f64().unwrap()).sum()
    }
}
