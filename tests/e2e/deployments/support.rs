//! A daemon with two customers, `acme` and `zeta`, and an operator, `root`.

use std::fs;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_harness::guest;
use serde_json::{Value, json};

use crate::project::{CommandOutput, TestProject};
use crate::scripts::compile_engine;
use crate::server::client::{Response, Served, token};

pub(crate) const KEY: &str = "1111111111111111111111111111111111111111111111111111111111111111";

const RETRIES: &str = "max_attempts = 100\nbackoff = { base = '0s', max = '0s' }\n";

/// Returns the settings. `ceiling` continues the table `[jobs."acme.*"]`.
pub(crate) fn settings(ceiling: &str) -> String {
    let roles = "'deploy', 'enqueue', 'read', 'operate'";
    [
        "[defaults]\nmax_attempts = 1\n",
        &token("root", roles),
        &token("acme", roles),
        "types = ['acme.*']\n",
        &token("zeta", roles),
        "types = ['zeta.*']\n",
        "[jobs.'zeta.*']\n[jobs.'acme.*']\n",
        ceiling,
        "\n",
    ]
    .concat()
}

pub(crate) fn start(ceiling: &str) -> Served {
    serve(TestProject::new(&settings(ceiling)), KEY)
}

/// Starts a daemon whose `JOBQ_SECRET_KEY` is `key`.
pub(crate) fn serve(project: TestProject, key: &str) -> Served {
    compile_engine();
    let daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0"), ("JOBQ_SECRET_KEY", key)]);
    Served::by(project, daemon)
}

/// Starts a daemon with a directory of its own, on the queue of `first`.
pub(super) fn join(first: &TestProject, more_settings: &str) -> Served {
    let queue = format!("[queue]\ndatabase = {:?}\n", first.path("jobq.db").display().to_string());
    let settings = settings("").replace("max_attempts = 1\n", RETRIES);
    serve(TestProject::at(first.server.clone(), &[&queue, more_settings, &settings].concat()), KEY)
}

/// Returns a deployment whose handler returns `expression`.
pub(crate) fn returning(expression: &str) -> Value {
    json!({ "language": "js", "source": format!("export const handle = async (payload, job) => {expression}\n") })
}

/// Returns a deployment of a test guest.
pub(crate) fn wasm(name: &str) -> Value {
    json!({ "language": "wasm", "source_base64": STANDARD.encode(fs::read(guest(name)).unwrap()) })
}

/// Returns `deployment` with another field.
pub(crate) fn with(mut deployment: Value, field: &str, value: Value) -> Value {
    deployment[field] = value;
    deployment
}

impl Served {
    /// Stops the daemon, and starts another with `key`.
    pub(super) fn restart(self, key: &str) -> Self {
        self.daemon.stop();
        serve(self.project, key)
    }

    /// Sends a request with the token of `acme`.
    pub(crate) fn acme(&self, method: &str, path: &str, body: &Value) -> Response {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send_as("acme", method, path, &body)
    }

    #[track_caller]
    pub(crate) fn read(&self, token: &str, path: &str) -> Value {
        let response = self.send_as(token, "GET", path, "");
        assert_eq!(response.status, 200, "{path}: {response:?}");
        response.json()
    }

    /// Asks to deploy a type, with the token that is named after its prefix.
    pub(crate) fn try_deploy(&self, job_type: &str, deployment: &Value) -> Response {
        self.send_as(owner(job_type), "PUT", &format!("/v1/types/{job_type}"), &deployment.to_string())
    }

    #[track_caller]
    pub(crate) fn deploy(&self, job_type: &str, deployment: &Value) -> Value {
        let response = self.try_deploy(job_type, deployment);
        assert!(matches!(response.status, 200 | 201), "{response:?}");
        response.json()
    }

    /// Enqueues a job over HTTP, and returns its id.
    #[track_caller]
    pub(super) fn add_job(&self, job_type: &str, payload: &Value) -> String {
        let job = json!({ "type": job_type, "payload": payload });
        let response = self.send_as(owner(job_type), "POST", "/v1/jobs", &job.to_string());
        assert_eq!(response.status, 201, "{response:?}");
        response.json()["id"].as_str().unwrap().to_owned()
    }

    /// Runs a job to its end, and returns it.
    #[track_caller]
    pub(super) fn finish(&self, job_type: &str, payload: &Value) -> Value {
        let id = self.add_job(job_type, payload);
        self.project.jobq(&["wait", &id, "--timeout", "3m"]);
        self.project.show(&id)
    }

    /// Runs a job, which must complete, and returns its result.
    #[track_caller]
    pub(crate) fn result(&self, job_type: &str) -> String {
        let job = self.finish(job_type, &json!({}));
        result_of(&job)
    }

    /// Returns a command that runs in `project` and reaches this daemon with the token of `acme`.
    pub(crate) fn remote_command(&self, project: &TestProject, args: &[&str]) -> Command {
        let mut command = project.command(args);
        command.env("JOBQ_URL", self.url()).env("JOBQ_TOKEN", "acme");
        command
    }

    /// Runs a [`remote_command`](Self::remote_command) to its end.
    pub(crate) fn remote(&self, project: &TestProject, args: &[&str]) -> CommandOutput {
        self.remote_command(project, args).output().unwrap().into()
    }
}

/// Returns the result of a completed job, without the quotes if it is a JSON string.
#[track_caller]
pub(super) fn result_of(job: &Value) -> String {
    let result = job["result"].as_str().unwrap_or_else(|| panic!("it did not complete: {job}"));
    serde_json::from_str(result).unwrap_or_else(|_| result.to_owned())
}

fn owner(job_type: &str) -> &str {
    job_type.split_once('.').map_or("root", |(prefix, _)| prefix)
}

impl Response {
    /// Asserts that the response is an error with this status and code, whose detail contains each of `parts`.
    #[track_caller]
    pub(crate) fn refusal(&self, status: u16, code: &str, parts: &[&str]) {
        let problem = self.problem(status, code);
        for part in parts {
            assert!(problem["detail"].as_str().unwrap().contains(part), "{part}: {problem}");
        }
    }
}
