//! Proves the interface `http`: sends whole requests, and returns the response or the error of each.

use std::time::Duration;

use guests::http::{HttpError, Request, Response, send};
use guests::{Job, JobError};

guests::handler!(handle);

/// Bytes of a body that are returned; the others are counted.
const SHOWN: usize = 1000;

#[derive(serde::Deserialize)]
struct Payload {
    requests: Vec<Planned>,
}

#[derive(serde::Deserialize)]
struct Planned {
    url: String,
    #[serde(default = "get")]
    method: String,
    #[serde(default)]
    headers: Vec<(String, String)>,
    body: Option<String>,
    /// Zeros that follow the body.
    #[serde(default)]
    body_bytes: usize,
    timeout_ms: Option<u32>,
    max_redirects: Option<u32>,
    /// How often, one after the other.
    times: Option<usize>,
    /// A pause before each.
    #[serde(default)]
    pause_ms: u64,
}

fn get() -> String {
    "GET".into()
}

#[derive(serde::Serialize)]
#[serde(untagged)]
enum Answer {
    Response { status: u16, headers: Vec<(String, String)>, body: String, bytes: usize, url: String },
    Error { error: &'static str, text: String },
}

fn handle(job: Job) -> Result<String, JobError> {
    let payload: Payload = guests::payload(&job)?;
    let planned = payload.requests.iter().flat_map(|planned| (0..planned.times.unwrap_or(1)).map(move |_| planned));
    let answers: Vec<Answer> = planned.map(answer).collect();
    guests::result(&answers)
}

fn answer(planned: &Planned) -> Answer {
    std::thread::sleep(Duration::from_millis(planned.pause_ms));
    let body = (planned.body.is_some() || planned.body_bytes > 0).then(|| {
        let mut body = planned.body.clone().unwrap_or_default().into_bytes();
        body.resize(body.len() + planned.body_bytes, 0);
        body
    });
    match send(&Request {
        method: planned.method.clone(),
        url: planned.url.clone(),
        headers: planned.headers.clone(),
        body,
        timeout_ms: planned.timeout_ms,
        max_redirects: planned.max_redirects,
    }) {
        Ok(Response { status, headers, body, url }) => {
            let shown = String::from_utf8_lossy(&body[..body.len().min(SHOWN)]).into_owned();
            Answer::Response { status, headers, body: shown, bytes: body.len(), url }
        }
        Err(error) => failed(error),
    }
}

fn failed(error: HttpError) -> Answer {
    let (error, text) = match error {
        HttpError::Denied(text) => ("denied", text),
        HttpError::Invalid(text) => ("invalid", text),
        HttpError::TimedOut => ("timed-out", String::new()),
        HttpError::TooLarge(limit) => ("too-large", limit.to_string()),
        HttpError::Connect(text) => ("connect", text),
        HttpError::Tls(text) => ("tls", text),
        HttpError::Broken(text) => ("broken", text),
    };
    Answer::Error { error, text }
}
