//! A daemon that serves HTTP, and a client for it. Each response must fit the daemon's OpenAPI document.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use jobq_harness::needs_linux;
use serde_json::Value;
use sha2::{Digest, Sha256};
use ureq::{Agent, Body, BodyReader, http};

use super::conformance::{self, assert_fits};
use super::proxy::Proxy;
use super::wire::Message;
use crate::project::{CommandOutput, Daemon, TestProject};

/// How long a response may take, including a whole stream of events. This is generous, for slow machines.
const TIMEOUT: Duration = Duration::from_secs(180);

/// Returns the settings for a token whose secret is the same as its name.
pub(crate) fn token(name: &str, roles: &str) -> String {
    let sha256 = hex::encode(Sha256::digest(name));
    format!("[server.tokens.{name}]\nsha256 = \"{sha256}\"\nroles = [{roles}]\n")
}

/// Reads the whole response to `request`, such as `GET /livez`, from a raw socket, and returns its status.
pub(crate) fn finish(stream: &TcpStream, request: &str) -> u16 {
    let response = Message::read(&mut BufReader::new(stream)).unwrap();
    response.assert_answers(request);
    response.status()
}

/// Reads only the status of the response on a raw socket, so the response isn't checked.
pub(crate) fn status(stream: &mut TcpStream) -> u16 {
    let mut line = [0; "HTTP/1.1 200".len()];
    stream.read_exact(&mut line).unwrap();
    str::from_utf8(&line[9..]).unwrap().parse().unwrap()
}

/// A project with a running daemon.
pub(crate) struct Served {
    pub(crate) project: TestProject,
    pub(crate) daemon: Daemon,
    pub(crate) address: SocketAddr,
}

/// An HTTP response with its whole body.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    headers: http::HeaderMap,
    pub(crate) body: String,
}

impl Response {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    /// Asserts that the response is an error with this status and code, and returns its JSON.
    pub(crate) fn problem(&self, status: u16, code: &str) -> Value {
        let problem = self.json();
        assert_eq!((self.status, &problem["code"]), (status, &Value::from(code)), "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/problem+json"));
        problem
    }
}

impl Served {
    /// Starts a daemon that serves HTTP at a free port.
    pub(crate) fn start(project: TestProject) -> Self {
        let daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0")]);
        Self::by(project, daemon)
    }

    /// Waits until an already started daemon listens, and wraps it.
    pub(crate) fn by(project: TestProject, mut daemon: Daemon) -> Self {
        let ready = daemon.await_any_line("dashboard at http://");
        let address = ready.rsplit("http://").next().unwrap().trim().parse().unwrap();
        let served = Self { project, daemon, address };
        conformance::load(|| {
            let mut response = served.request("GET", "/openapi.json", &[], "");
            serde_json::from_str(&response.body_mut().read_to_string().unwrap()).unwrap()
        });
        served
    }

    /// Returns the proxy that checks the daemon's responses to commands.
    pub(crate) fn proxy(&self) -> &Proxy {
        self.daemon.proxy.get_or_init(|| Proxy::start(self.address))
    }

    /// Returns the URL for commands, which is that of the [`proxy`](Self::proxy).
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.proxy().address)
    }

    /// Starts a daemon that serves each of the test guests `plugins` as a job type of the same name.
    pub(crate) fn with(settings: &str, plugins: &[&str]) -> Self {
        let project = TestProject::new(settings);
        plugins.iter().for_each(|name| _ = project.plugin(name, name));
        let served = Self::start(project);
        plugins.iter().for_each(|name| _ = served.project.await_plugin(name, "serving"));
        served
    }

    /// What `jobq health` says about the daemon.
    pub(crate) fn health(&self) -> CommandOutput {
        health(&self.project, &self.address.to_string())
    }

    /// The daemon's peak resident memory in MiB.
    pub(crate) fn peak_memory(&self) -> u64 {
        needs_linux("/proc");
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.daemon.pid())).unwrap();
        status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1).unwrap().parse::<u64>().unwrap() >> 10
    }

    /// A raw socket, for clients that misbehave.
    pub(crate) fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
    }

    /// Sends a request on a new connection, and leaves the body of the response unread.
    fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> http::Response<Body> {
        let config = Agent::config_builder().proxy(None).http_status_as_error(false).max_redirects(0);
        let agent = config.timeout_global(Some(TIMEOUT)).build().new_agent();
        let request = http::Request::builder().method(method).uri(format!("http://{}{path}", self.address));
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let response = match (method, body) {
            ("GET" | "HEAD" | "DELETE", "") => agent.run(request.body(()).unwrap()),
            _ => agent.run(request.body(body).unwrap()),
        };
        response.unwrap_or_else(|error| panic!("{method} {path}: {error}"))
    }

    /// Sends a request and reads the response. `Host` is set automatically unless `headers` has it.
    pub(crate) fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Response {
        let (head, mut body) = self.request(method, path, headers, body).into_parts();
        let body = body.read_to_string().unwrap();
        assert_fits(method, path, head.status.as_u16(), &head.headers, Some(body.as_bytes()));
        Response { status: head.status.as_u16(), headers: head.headers, body }
    }

    /// Sends JSON with a token.
    pub(crate) fn send_as(&self, token: &str, method: &str, path: &str, body: &str) -> Response {
        let authorization = format!("Bearer {token}");
        self.send(method, path, &[("Content-Type", "application/json"), ("Authorization", &authorization)], body)
    }

    /// Starts a request such as `GET /livez`, whose body lacks its last `missing` bytes.
    pub(crate) fn begin(&self, token: &str, request: &str, body: &str, missing: usize) -> TcpStream {
        let mut stream = self.connect();
        let length = body.len() + missing;
        let head = format!("{request} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n");
        let text = format!("{head}Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}");
        _ = stream.write_all(text.as_bytes());
        stream
    }

    /// Replaces the settings, and waits until the daemon has applied them.
    pub(crate) fn reload(&self, settings: &str) {
        self.project.configure(settings);
        let output = self.project.reload();
        assert_eq!(output.code, 0, "{output:?}");
    }

    /// Posts more than the server will accept, and returns the raw response.
    pub(crate) fn post_oversized(&self, path: &str, header_lines: &str, length: usize) -> String {
        let mut stream = self.connect();
        let head = format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{header_lines}");
        _ = stream.write_all(format!("{head}Content-Length: {length}\r\n\r\n{}", " ".repeat(length)).as_bytes());
        let mut response = Vec::new();
        _ = stream.read_to_end(&mut response);
        Message::read(&mut response.as_slice()).unwrap().assert_answers(&head);
        String::from_utf8(response).unwrap()
    }

    /// Asserts that a body of `length` bytes is refused.
    pub(crate) fn assert_too_large(&self, path: &str, length: usize) {
        let response = self.post_oversized(path, "Content-Type: application/json\r\n", length);
        assert!(response.starts_with("HTTP/1.1 413") && response.contains(r#""code":"too_large""#), "{response}");
    }

    /// Sends a `GET`, asserts status 200, and returns the body as JSON.
    pub(crate) fn get(&self, path: &str) -> Value {
        let response = self.send("GET", path, &[], "");
        assert_eq!(response.status, 200, "{path}: {response:?}");
        response.json()
    }

    pub(crate) fn with_json(&self, method: &str, path: &str, body: &str) -> Response {
        self.send(method, path, &[("Content-Type", "application/json")], body)
    }

    pub(crate) fn post(&self, path: &str, body: &str) -> Response {
        self.with_json("POST", path, body)
    }

    /// Opens a stream of events.
    pub(crate) fn follow(&self, path: &str, headers: &[(&str, &str)]) -> Events {
        let response = self.request("GET", path, &[&[("Accept", "text/event-stream")], headers].concat(), "");
        assert_eq!(response.status(), 200, "{response:?}");
        assert_fits("GET", path, 200, response.headers(), None);
        Events(BufReader::new(response.into_body().into_reader()))
    }
}

/// What `jobq health` says about a daemon of the project that listens at `address`.
pub(crate) fn health(project: &TestProject, address: &str) -> CommandOutput {
    let asked = project.command(&["health"]).env("JOBQ_SERVER__LISTEN", address).output().unwrap();
    CommandOutput::from(asked)
}

/// A stream of events.
pub(crate) struct Events(BufReader<BodyReader<'static>>);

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

    /// Skips to the next event called `name` whose data `fits` accepts, and returns its data and its id.
    pub(crate) fn next(&mut self, name: &str, fits: impl Fn(&Value) -> bool) -> (Value, Option<String>) {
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

    /// Waits until the server closes the stream.
    pub(crate) fn await_end(mut self) {
        let mut rest = Vec::new();
        _ = self.0.read_to_end(&mut rest);
    }

    /// Reads the rest of a stream, which the server must end properly.
    pub(crate) fn rest(self) -> String {
        std::io::read_to_string(self.0).unwrap()
    }
}
