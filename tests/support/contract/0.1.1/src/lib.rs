//! A handler for `jobq:handler@0.1.1` that uses every import and returns every answer. The payload says which: `what` or
//! `{"url": …}`, which sends a request there.

wit_bindgen::generate!({ path: "wit", world: "job-handler" });

use exports::jobq::handler::handler::{Guest, Job};
use jobq::handler::http::{HttpError, Request};
use jobq::handler::log::Level;
use jobq::handler::queue::{EnqueueError, NewJob};
use jobq::handler::steps::StepError;
use jobq::handler::types::{DelayedRetry, JobError};
use jobq::handler::{context, http, log, queue, steps};

struct Handler;

export!(Handler);

impl Guest for Handler {
    fn handle(job: Job) -> Result<String, JobError> {
        match job.payload.trim_matches('"') {
            "imports" => Ok(imports(&job)),
            "context" => Ok(context()),
            "steps" => Ok(steps()),
            "retry" => Err(JobError::Retry("again".into())),
            "retry-after" => Err(JobError::RetryAfter(DelayedRetry { message: "later".into(), after_ms: 1500 })),
            "fatal" => Err(JobError::Fatal("never".into())),
            "snooze" => Err(JobError::Snooze(2500)),
            url if url.starts_with("http") => Ok(send(url)),
            other => Ok(other.to_owned()),
        }
    }
}

/// Calls everything of 0.1.0, and returns what came back.
fn imports(job: &Job) -> String {
    for (level, message) in
        [(Level::Debug, "debug"), (Level::Info, "info"), (Level::Warn, "warn"), (Level::Error, "error")]
    {
        log::write(level, message);
    }
    context::progress(42, "under way");
    let remaining = context::remaining_ms() > 0;
    let cancelled = context::is_cancelled();
    let full = NewJob {
        job_type: "next".into(),
        payload: "{}".into(),
        priority: Some(-3),
        delay_ms: Some(1000),
        max_attempts: Some(7),
        unique_key: Some("key".into()),
    };
    let none = NewJob {
        job_type: "other".into(),
        payload: "1".into(),
        priority: None,
        delay_ms: None,
        max_attempts: None,
        unique_key: None,
    };
    let enqueued = enqueue(&full);
    let denied = enqueue(&none);
    let Job { id, job_type, payload, attempt, max_attempts } = job;
    format!("{id} {job_type} {payload} {attempt}/{max_attempts} remaining={remaining} cancelled={cancelled} {enqueued} {denied}")
}

fn enqueue(job: &NewJob) -> &'static str {
    match queue::enqueue(job) {
        Ok(_) => "enqueued",
        Err(EnqueueError::Invalid(_)) => "invalid",
        Err(EnqueueError::Denied(_)) => "denied",
    }
}

/// Times and limits.
fn context() -> String {
    let started = context::started_at_ms() >= context::scheduled_at_ms();
    format!(
        "enqueued={} scheduled={} started={started} timeout={} memory={} fuel={:?}",
        context::enqueued_at_ms(),
        context::scheduled_at_ms(),
        context::timeout_ms(),
        context::memory_limit(),
        context::fuel_limit(),
    )
}

/// A request with everything that a request can have.
fn send(url: &str) -> String {
    let request = Request {
        method: "POST".into(),
        url: url.into(),
        headers: vec![("x-first".into(), "1".into()), ("x-first".into(), "2".into())],
        body: Some(b"the body".to_vec()),
        timeout_ms: Some(60_000),
        max_redirects: Some(0),
    };
    match http::send(&request) {
        Ok(response) => {
            let cookies: Vec<&str> =
                response.headers.iter().filter(|(name, _)| name == "set-cookie").map(|(_, value)| value.as_str()).collect();
            format!("{} {cookies:?} {} {}", response.status, String::from_utf8_lossy(&response.body), response.url)
        }
        Err(error) => match error {
            HttpError::Denied(_) => "denied".into(),
            HttpError::Invalid(_) => "invalid".into(),
            HttpError::TimedOut => "timed out".into(),
            HttpError::TooLarge(limit) => format!("too large {limit}"),
            HttpError::Connect(_) => "connect".into(),
            HttpError::Tls(_) => "tls".into(),
            HttpError::Broken(_) => "broken".into(),
        },
    }
}

/// Every call of `steps`: each line is a call and what it returned.
fn steps() -> String {
    let mut seen = Vec::new();
    seen.push(begin("kept"));
    seen.push(finish("kept", b"a value"));
    seen.push(begin("kept"));
    seen.push(begin("open"));
    seen.push(begin("forgotten"));
    seen.push(finish("forgotten", b"gone"));
    seen.push(match steps::forget("forgotten") {
        Ok(()) => "forget: ok".into(),
        Err(error) => format!("forget: {}", name(&error)),
    });
    seen.push(begin("forgotten"));
    seen.push(finish("never begun", b""));
    seen.push(begin(""));
    seen.push(finish("open", &vec![b'x'; 300 << 10]));
    seen.join("\n")
}

fn begin(step: &str) -> String {
    match steps::begin(step) {
        Ok(started) => {
            let value = started.value.map(|value| String::from_utf8_lossy(&value).into_owned());
            format!("begin {step}: {value:?} interrupted {}", started.interrupted)
        }
        Err(error) => format!("begin {step}: {}", name(&error)),
    }
}

fn finish(step: &str, value: &[u8]) -> String {
    match steps::finish(step, value) {
        Ok(()) => format!("finish {step}: ok"),
        Err(error) => format!("finish {step}: {}", name(&error)),
    }
}

fn name(error: &StepError) -> String {
    match error {
        StepError::TooLarge(limit) => format!("too large {limit}"),
        StepError::TooMany(limit) => format!("too many {limit}"),
        StepError::Duplicate => "duplicate".into(),
        StepError::LeaseLost => "lease lost".into(),
        StepError::Invalid(_) => "invalid".into(),
    }
}
