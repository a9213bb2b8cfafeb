//! A daemon that serves HTTP, and a client that sends exactly what a test says.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;

use crate::project::{CommandOutput, Daemon, TestProject};

/// How long an answer may take. Generous: a slow machine must pass.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A project with a running daemon.
pub(super) struct Served {
    pub(super) project: TestProject,
    pub(super) daemon: Daemon,
    pub(super) address: SocketAddr,
}

/// An answer.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) status: u16,
    /// Names in lower case.
    pub(super) head: String,
    pub(super) body: String,
}

impl Response {
    pub(super) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The value of a header.
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.head.lines();
        lines.find_map(|line| line.split_once(": ").filter(|(given, _)| *given == name).map(|(_, value)| value))
    }

    /// The JSON of a problem, which must have this status and code.
    pub(super) fn problem(&self, status: u16, code: &str) -> Value {
        let problem = self.json();
        assert_eq!((self.status, &problem["code"]), (status, &Value::from(code)), "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/problem+json"));
        problem
    }
}

impl Served {
    /// Starts a daemon that serves HTTP at a free port.
    pub(super) fn start(project: TestProject) -> Self {
        let daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0")]);
        Self::by(project, daemon)
    }

    /// By a daemon that has been started.
    pub(super) fn by(project: TestProject, mut daemon: Daemon) -> Self {
        let ready = daemon.await_line("dashboard at http://");
        let address = ready.rsplit("http://").next().unwrap().trim().parse().unwrap();
        Self { project, daemon, address }
    }

    /// With the plugins of the tests as types of the same names.
    pub(super) fn with(settings: &str, plugins: &[&str]) -> Self {
        let project = TestProject::new(settings);
        plugins.iter().for_each(|name| _ = project.plugin(name, name));
        let served = Self::start(project);
        plugins.iter().for_each(|name| _ = served.project.await_plugin(name, "serving"));
        served
    }

    /// What `jobq health` says about the daemon.
    pub(super) fn health(&self) -> CommandOutput {
        health(&self.project, &self.address.to_string())
    }

    pub(super) fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
    }

    /// Sends a request with these headers besides `Host`, which can be replaced.
    pub(super) fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Response {
        let mut stream = self.connect();
        let mut head = format!("{method} {path} HTTP/1.1\r\nConnection: close\r\n");
        if !headers.iter().any(|(name, _)| *name == "Host") {
            head += &format!("Host: {}\r\n", self.address);
        }
        if !body.is_empty() {
            head += &format!("Content-Length: {}\r\n", body.len());
        }
        headers.iter().for_each(|(name, value)| head += &format!("{name}: {value}\r\n"));
        // A server that refuses a request doesn't read all of it.
        _ = stream.write_all(format!("{head}\r\n{body}").as_bytes());
        let mut response = Vec::new();
        _ = stream.read_to_end(&mut response);
        let response = String::from_utf8(response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no answer: {response:?}"));
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, head: head.to_ascii_lowercase(), body: body.to_owned() }
    }

    /// The JSON at `path`.
    pub(super) fn get(&self, path: &str) -> Value {
        let response = self.send("GET", path, &[], "");
        assert_eq!(response.status, 200, "{path}: {response:?}");
        response.json()
    }

    pub(super) fn with_json(&self, method: &str, path: &str, body: &str) -> Response {
        self.send(method, path, &[("Content-Type", "application/json")], body)
    }

    pub(super) fn post(&self, path: &str, body: &str) -> Response {
        self.with_json("POST", path, body)
    }

    /// Opens a stream of events.
    pub(super) fn follow(&self, path: &str, headers: &str) -> Events {
        let mut stream = self.connect();
        let address = self.address;
        let head = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nAccept: text/event-stream\r\n{headers}\r\n");
        stream.write_all(head.as_bytes()).unwrap();
        let mut events = Events(BufReader::new(stream));
        let head = events.read_until(|line| line.is_empty());
        assert!(head[0].contains("200"), "{head:?}");
        events
    }
}

/// What `jobq health` says about a daemon of the project that listens at `address`.
pub(super) fn health(project: &TestProject, address: &str) -> CommandOutput {
    let asked = project.command(&["health"]).env("JOBQ_SERVER__LISTEN", address).output().unwrap();
    CommandOutput::from(asked)
}

/// A stream of events.
pub(super) struct Events(BufReader<TcpStream>);

impl Events {
    fn read_until(&mut self, is_last: impl Fn(&str) -> bool) -> Vec<String> {
        let mut lines = Vec::new();
        loop {
            let mut line = String::new();
            assert!(self.0.read_line(&mut line).unwrap() > 0, "the stream ended after {lines:?}");
            let line = line.trim_end().to_owned();
            let is_last = is_last(&line);
            lines.push(line);
            if is_last {
                return lines;
            }
        }
    }

    /// Reads up to the next event of this name that fits, and returns its data and its id.
    pub(super) fn next(&mut self, name: &str, fits: impl Fn(&Value) -> bool) -> (Value, Option<String>) {
        loop {
            self.read_until(|line| line == format!("event: {name}"));
            let rest = self.read_until(|line| line.is_empty());
            let find = |start: &str| rest.iter().find_map(|line| line.strip_prefix(start)).map(str::to_owned);
            let data = serde_json::from_str(&find("data: ").unwrap()).unwrap();
            if fits(&data) {
                return (data, find("id: "));
            }
        }
    }

    /// Whether the server has closed the stream.
    pub(super) fn await_end(mut self) {
        let mut rest = Vec::new();
        _ = self.0.read_to_end(&mut rest);
    }
}
