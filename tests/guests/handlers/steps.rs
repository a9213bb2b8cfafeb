//! Proves the interface `steps`: does the operations of the payload one after another. Each gives a string.

use std::fs::OpenOptions;
use std::io::Write;
use std::iter::repeat_n;
use std::thread::sleep;
use std::time::Duration;

use guests::http::{self, Request};
use guests::queue::{self, NewJob};
use guests::steps::{self, Condition, FinalStatus, FinishedJob, StepError, StepOutcome, StepState, Wait, WaitOutcome};
use guests::{Job, JobError, log};
use serde_json::{Value, json};

guests::handler!(operate);

#[derive(serde::Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
enum Operation {
    /// Begins a step: `new`, `interrupted N` or the stored value.
    Begin {
        name: Text,
    },
    /// Stores a value.
    Finish {
        name: Text,
        value: Text,
    },
    /// Deletes a step.
    Forget {
        name: Text,
    },
    /// Begins `count` steps, until one is refused.
    Many {
        count: u32,
    },
    /// A whole step: if no value is stored, it adds a line to a file or sends it to a URL, sleeps and stores its name.
    Run {
        name: String,
        to: String,
        ms: u64,
    },
    Sleep {
        ms: u64,
    },
    /// Sleeps durably.
    Wait {
        name: String,
        ms: u64,
    },
    /// Fails the attempt if it has this number.
    Fail {
        attempt: u32,
    },
    /// The same, by a trap.
    Trap {
        attempt: u32,
    },
    /// Snoozes the job if this step is not stored, and stores it.
    Snooze {
        name: String,
    },
    /// A whole step: if no value is stored, it performs the operations and stores the last result.
    Step {
        name: String,
        ops: Vec<Operation>,
    },
    /// Enqueues a job and gives its id. `after` names the job that the previous operation gave, and needs an `owner`.
    Enqueue {
        r#type: String,
        payload: Value,
        key: Option<String>,
        owner: Option<Owner>,
        after: Option<bool>,
    },
    /// Waits for a signal and returns its JSON text, or `timed out`.
    Signal {
        name: Text,
        timeout_ms: Option<u64>,
    },
    /// A whole step: enqueues `count` jobs (default 1) for each payload and returns their ids, separated by spaces.
    Spawn {
        name: String,
        r#type: String,
        payloads: Vec<Value>,
        count: Option<usize>,
    },
    /// Waits for jobs and returns them as a JSON array. `ids` defaults to the result of the previous operation.
    Join {
        name: Text,
        ids: Option<Vec<String>>,
    },
    /// Logs the result of the previous operation and returns it, so that a test can compare attempts.
    Log,
}

/// What `enqueue-in` is told: `{"step": "name"}` or `{"step": null}`. Without it, `enqueue` is called.
#[derive(serde::Deserialize)]
struct Owner {
    step: Option<String>,
}

/// A text, or so many bytes.
#[derive(serde::Deserialize)]
#[serde(untagged)]
enum Text {
    Given(String),
    Long { len: usize },
}

impl Text {
    fn get(&self) -> String {
        match self {
            Self::Given(text) => text.clone(),
            Self::Long { len } => "x".repeat(*len),
        }
    }
}

fn operate(job: Job) -> Result<String, JobError> {
    let operations: Vec<Operation> = guests::payload(&job)?;
    let mut results = Vec::new();
    perform_all(&job, &operations, &mut results)?;
    guests::result(&results)
}

fn perform_all(job: &Job, operations: &[Operation], results: &mut Vec<String>) -> Result<(), JobError> {
    for operation in operations {
        results.push(perform(job, operation, results.last().map_or("", String::as_str))?);
    }
    Ok(())
}

fn perform(job: &Job, operation: &Operation, previous: &str) -> Result<String, JobError> {
    let ok = |done: Result<(), StepError>| done.map_or_else(text, |()| "ok".to_owned());
    Ok(match operation {
        Operation::Begin { name } => begin(&name.get()),
        Operation::Finish { name, value } => ok(finish(&name.get(), &value.get())),
        Operation::Forget { name } => ok(steps::forget(&name.get())),
        Operation::Many { count } => many(*count),
        Operation::Run { name, to, ms } => run(job, name, to, *ms)?,
        Operation::Sleep { ms } => {
            sleep(Duration::from_millis(*ms));
            "slept".to_owned()
        }
        Operation::Wait { name, ms } => {
            steps::sleep(name, *ms);
            "awake".to_owned()
        }
        Operation::Fail { attempt } if *attempt == job.attempt => {
            return Err(JobError::Retry("as it was asked to".to_owned()));
        }
        Operation::Trap { attempt } if *attempt == job.attempt => panic!("as it was asked to"),
        Operation::Fail { .. } | Operation::Trap { .. } => "not this attempt".to_owned(),
        Operation::Snooze { name } => match steps::start(name) {
            Ok(StepState::Open(_)) => {
                finish(name, "").map_err(retry)?;
                return Err(JobError::Snooze(100));
            }
            _ => "awake".to_owned(),
        },
        Operation::Step { name, ops } => step(name, || {
            let mut results = vec![previous.to_owned()];
            perform_all(job, ops, &mut results)?;
            Ok(results.pop().unwrap_or_default())
        })?,
        Operation::Enqueue { r#type, payload, key, owner, after } => {
            let new = NewJob { unique_key: key.clone(), ..new_job(r#type, payload) };
            let options =
                if *after == Some(true) { format!(r#"{{"after": ["{previous}"]}}"#) } else { "{}".to_owned() };
            let enqueued = match owner {
                Some(Owner { step }) => queue::enqueue_in(step.as_deref(), &new, &options),
                None => queue::enqueue(&new),
            };
            enqueued.unwrap_or_else(|error| format!("{error:?}"))
        }
        Operation::Signal { name, timeout_ms } => wait(name, Condition::Signal(*timeout_ms)),
        Operation::Spawn { name, r#type, payloads, count } => step(name, || {
            let payloads = payloads.iter().flat_map(|payload| repeat_n(payload, count.unwrap_or(1)));
            let ids: Result<Vec<_>, _> = payloads.map(|payload| queue::enqueue(&new_job(r#type, payload))).collect();
            Ok(ids.map_err(|error| JobError::Fatal(format!("{error:?}")))?.join(" "))
        })?,
        Operation::Join { name, ids } => {
            let ids = ids.clone().unwrap_or_else(|| previous.split_whitespace().map(str::to_owned).collect());
            wait(name, Condition::Jobs(ids))
        }
        Operation::Log => {
            log::write(log::Level::Info, previous);
            previous.to_owned()
        }
    })
}

fn new_job(job_type: &str, payload: &Value) -> NewJob {
    let job_type = job_type.to_owned();
    let payload = payload.to_string();
    NewJob { job_type, payload, priority: None, delay_ms: None, max_attempts: None, unique_key: None }
}

fn wait(name: &Text, condition: Condition) -> String {
    match steps::wait_for_first(&[Wait { name: name.get(), condition }]).map(|first| first.outcome) {
        Ok(WaitOutcome::Elapsed) => "awake".to_owned(),
        Ok(WaitOutcome::Signal(value)) => value,
        Ok(WaitOutcome::TimedOut) => "timed out".to_owned(),
        Ok(WaitOutcome::Jobs(jobs)) => jobs.iter().map(describe).collect::<Value>().to_string(),
        Err(error) => text(error),
    }
}

fn describe(job: &FinishedJob) -> Value {
    let status = match job.status {
        FinalStatus::Completed => "completed",
        FinalStatus::Dead => "dead",
        FinalStatus::Cancelled => "cancelled",
    };
    json!({ "id": job.id, "status": status, "result": job.result, "error": job.error })
}

fn step(name: &str, work: impl FnOnce() -> Result<String, JobError>) -> Result<String, JobError> {
    if let StepState::Finished(value) = steps::start(name).map_err(retry)? {
        return Ok(String::from_utf8_lossy(&value).into_owned());
    }
    let value = work()?;
    finish(name, &value).map_err(retry)?;
    Ok(value)
}

fn begin(name: &str) -> String {
    match steps::start(name) {
        Ok(StepState::Open(0)) => "new".to_owned(),
        Ok(StepState::Open(interrupted)) => format!("interrupted {interrupted}"),
        Ok(StepState::Finished(value)) => String::from_utf8_lossy(&value).into_owned(),
        Ok(StepState::Failed(caught)) => format!("failed: {}", caught.failure.message),
        Err(error) => text(error),
    }
}

fn finish(name: &str, value: &str) -> Result<(), StepError> {
    let is_ordered = false;
    steps::end(name, &StepOutcome::Finished(value.into()), is_ordered)
}

fn many(count: u32) -> String {
    for number in 1..=count {
        if let Err(error) = steps::start(&number.to_string()) {
            return format!("{number}: {}", text(error));
        }
    }
    "ok".to_owned()
}

fn run(job: &Job, name: &str, to: &str, ms: u64) -> Result<String, JobError> {
    let interrupted = match steps::start(name).map_err(retry)? {
        StepState::Open(interrupted) => interrupted,
        StepState::Finished(value) => return Ok(String::from_utf8_lossy(&value).into_owned()),
        StepState::Failed(caught) => return Err(JobError::Fatal(caught.failure.message)),
    };
    let key = format!("{}:{name}", job.id);
    let line = format!("{key} {} {interrupted}\n", job.attempt);
    let done = if to.starts_with("http://") { post(to, key, line) } else { append(to, &line) };
    done.map_err(JobError::Retry)?;
    sleep(Duration::from_millis(ms));
    finish(name, name).map_err(retry)?;
    sleep(Duration::from_millis(ms));
    Ok(name.to_owned())
}

fn append(path: &str, line: &str) -> Result<(), String> {
    let file = OpenOptions::new().append(true).create(true).open(path);
    file.and_then(|mut file| file.write_all(line.as_bytes())).map_err(|error| error.to_string())
}

fn post(url: &str, key: String, line: String) -> Result<(), String> {
    let request = Request {
        method: "POST".to_owned(),
        url: url.to_owned(),
        headers: vec![("idempotency-key".to_owned(), key)],
        body: Some(line.into_bytes()),
        timeout_ms: None,
        max_redirects: None,
    };
    match http::send(&request) {
        Ok(response) if response.status == 200 => Ok(()),
        other => Err(format!("{other:?}")),
    }
}

fn retry(error: StepError) -> JobError {
    JobError::Retry(text(error))
}

fn text(error: StepError) -> String {
    match error {
        StepError::TooLarge(limit) => format!("too large: {limit}"),
        StepError::TooMany(limit) => format!("too many: {limit}"),
        StepError::Duplicate => "duplicate".to_owned(),
        StepError::LeaseLost => "lease lost".to_owned(),
        StepError::Invalid(reason) => format!("invalid: {reason}"),
    }
}
