//! A daemon whose type `a` has `reuse = true`, and runs handler.js, handler.py or the guest `reusable`.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, Weak};
use std::{fs, thread};

use jobq_harness::eventually;
use serde_json::{Value, json};

use crate::project::TestProject;
use crate::scripts::{compile_engine, python};
use crate::server::client::Served;

pub(super) const JAVASCRIPT: &str = include_str!("handler.js");

pub(super) const DATA: &str = "dirs = [{ host = 'data', guest = '/data', write = true }]";

/// Returns the project's settings. `settings` continue the table `[jobs.a]`.
///
/// A job with only one attempt never starts warm, so each has a second one, which comes too late for any test.
pub(super) fn settings(settings: &str) -> String {
    format!("[defaults]\nmax_attempts = 2\nbackoff = {{ base = '1h' }}\nreuse = true\n[jobs.a]\n{settings}\n")
}

pub(super) fn javascript(settings: &str) -> Served {
    compile_engine();
    start("a.js", JAVASCRIPT, settings)
}

pub(super) fn python(settings: &str) -> Served {
    python::compile_engine();
    start("a.py", include_str!("handler.py"), settings)
}

pub(super) fn component(type_settings: &str) -> Served {
    let project = TestProject::new(&settings(type_settings));
    fs::create_dir(project.path("data")).unwrap();
    project.plugin("a", "reusable");
    Served::start(project)
}

fn start(file: &str, source: &str, type_settings: &str) -> Served {
    let project = TestProject::new(&settings(type_settings));
    fs::create_dir(project.path("data")).unwrap();
    fs::write(project.path("key"), "the first key").unwrap();
    project.script(file, source);
    Served::start(project)
}

/// A job that has run one attempt.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) attempt: Value,
    result: Value,
    /// The messages of its log.
    pub(super) log: Vec<String>,
}

impl Job {
    /// Returns how many jobs its instance had begun, including this one. Panics unless it has completed.
    #[track_caller]
    pub(super) fn number(&self) -> u64 {
        let number = self.result["jobs"].as_u64().unwrap_or_else(|| panic!("it did not complete: {self:?}"));
        assert_eq!(self.attempt["warm"], number > 1, "{self:?}");
        number
    }

    /// Returns what the action has returned. Panics unless the job has completed in a warm instance.
    #[track_caller]
    pub(super) fn warm_value(&self) -> &Value {
        assert!(self.number() > 1, "{self:?}");
        &self.result["value"]
    }

    /// Returns what the action has returned. Panics unless the job has completed in a fresh instance.
    #[track_caller]
    pub(super) fn fresh_value(&self) -> &Value {
        assert_eq!(self.number(), 1, "{self:?}");
        &self.result["value"]
    }

    /// Panics unless the attempt has ended with `outcome` in a warm instance, and its error contains `text`.
    #[track_caller]
    pub(super) fn assert_warm_failure(&self, outcome: &str, text: &str) {
        assert!(self.attempt["outcome"] == outcome && self.attempt["warm"] == true, "{self:?}");
        assert!(self.attempt["error"].as_str().unwrap().contains(text), "{self:?}");
    }
}

impl Served {
    /// Runs a job of the type `a` whose payload names only an action.
    pub(super) fn act(&self, action: &str) -> Job {
        self.act_with(action, json!({}))
    }

    pub(super) fn act_with(&self, action: &str, mut options: Value) -> Job {
        options["action"] = action.into();
        self.run_job(&json!({ "type": "a", "payload": options }))
    }

    /// Enqueues `job`, and waits for the end of its first attempt.
    pub(super) fn run_job(&self, job: &Value) -> Job {
        let enqueued = self.post("/v1/jobs", &job.to_string()).json();
        let path = format!("/v1/jobs/{}", enqueued["id"].as_str().unwrap_or_else(|| panic!("{enqueued}")));
        let job =
            eventually("the attempt to end", || Some(self.get(&path)).filter(|job| job["attempts_log"][0].is_object()));
        let lines = self.get(&format!("{path}/logs"));
        let log = lines["lines"].as_array().unwrap().iter().map(|line| line["message"].as_str().unwrap().to_owned());
        let result = job["result"].as_str().map_or(Value::Null, |result| serde_json::from_str(result).unwrap());
        Job { attempt: job["attempts_log"][0].clone(), result, log: log.collect() }
    }

    /// Waits until the metrics say that `count` instances have been discarded for `reason`.
    #[track_caller]
    pub(super) fn await_discards(&self, reason: &str, count: u32) {
        let line = format!("jobq_discarded_instances_total{{reason=\"{reason}\"}} {count}\n");
        eventually(&line, || self.send("GET", "/metrics", &[], "").body.contains(&line).then_some(()));
    }
}

/// A TCP server that sends back what it receives. If that is `!`, it closes with the byte unread, which causes a reset.
pub(super) struct Echo {
    pub(super) port: u16,
    accepted: Arc<Mutex<Vec<Weak<TcpStream>>>>,
}

impl Echo {
    pub(super) fn start() -> Self {
        let accepted = Arc::new(Mutex::new(Vec::new()));
        let streams = Arc::clone(&accepted);
        let port = listen(move |stream| {
            let stream = Arc::new(stream);
            streams.lock().unwrap().push(Arc::downgrade(&stream));
            thread::spawn(move || echo(&stream));
        });
        Self { port, accepted }
    }

    pub(super) fn grant(&self) -> String {
        format!("tcp = ['127.0.0.1:{}']", self.port)
    }

    pub(super) fn connections(&self) -> usize {
        self.accepted.lock().unwrap().len()
    }

    pub(super) fn close_all(&self) {
        for stream in self.open() {
            _ = stream.shutdown(Shutdown::Both);
        }
    }

    /// Sends a byte that no client has asked for.
    pub(super) fn publish(&self) {
        for stream in self.open() {
            (&*stream).write_all(b"x").unwrap();
        }
    }

    fn open(&self) -> Vec<Arc<TcpStream>> {
        self.accepted.lock().unwrap().iter().filter_map(Weak::upgrade).collect()
    }
}

fn echo(mut stream: &TcpStream) -> io::Result<()> {
    let mut bytes = [0; 4096];
    while stream.peek(&mut bytes)? > 0 && bytes[0] != b'!' {
        let length = stream.read(&mut bytes)?;
        stream.write_all(&bytes[..length])?;
    }
    Ok(())
}

/// Starts an HTTP server that sends `response` for the first request of each connection, and keeps that open.
pub(super) fn respond_with(response: &'static str) -> u16 {
    let mut open = Vec::new();
    listen(move |mut stream| {
        BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
        stream.write_all(response.as_bytes()).unwrap();
        open.push(stream);
    })
}

fn listen(mut accept: impl FnMut(TcpStream) + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || listener.incoming().for_each(|stream| accept(stream.unwrap())));
    port
}
