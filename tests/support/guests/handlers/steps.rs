//! Proves the interface `workflow`: does the operations of the payload one after another. Each gives a string.

use std::cell::Cell;
use std::fs::OpenOptions;
use std::io::Write;
use std::iter::repeat_n;
use std::thread::sleep;
use std::time::Duration;

use guests::http::{self, Request};
use guests::queue::{self, NewJob};
use guests::workflow::{
    self, Condition, Failure, FinalStatus, FinishedJob, Polled, Retry, StepState, Wait, WaitOutcome,
};
use guests::{Job, JobError, context, log};
use serde_json::{Value, json};

guests::handler!(operate);

#[derive(serde::Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
enum Operation {
    /// Calls `begin`: `new`, `interrupted N`, `backoff`, the stored value, or `failed: ` and the failure as JSON.
    Begin {
        name: Text,
        parent: Option<String>,
        #[serde(default)]
        once: bool,
    },
    /// Calls `finish`.
    Finish {
        name: Text,
        value: Text,
    },
    /// Calls `fail`: `backoff`, or `failed: ` and the failure as JSON.
    Reject {
        name: Text,
        #[serde(default)]
        error: Thrown,
        tries: Option<u32>,
    },
    /// Calls `history`, and gives the names, separated by spaces.
    History,
    /// Calls `reach`.
    Reach {
        names: Vec<String>,
    },
    /// Calls `patched`: `true` or `false`. Then performs the operations of that branch, and gives their last result.
    Patched {
        id: String,
        parent: Option<String>,
        #[serde(default)]
        then: Vec<Operation>,
        #[serde(default)]
        r#else: Vec<Operation>,
    },
    /// Calls `retire-patch`.
    Retire {
        id: String,
    },
    /// Calls `withhold-result` of the interface `context`.
    Withhold {
        reason: String,
    },
    /// Opens a file for appending, and never closes it.
    Hold {
        path: String,
    },
    /// Calls `abort`.
    Abort {
        message: String,
    },
    /// Calls `diverge`.
    Diverge {
        message: String,
    },
    /// Calls `returned` of the interface `context`.
    Returned {
        result: String,
    },
    /// Calls `wait-for-first` or `poll-waits`: the name of the winner, `: ` and its outcome, or `pending MS`.
    Race {
        waits: Vec<Racer>,
        #[serde(default)]
        poll: bool,
    },
    /// Begins `count` steps.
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
    /// Fails the attempt if it has this number. A step around it stays open.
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
    /// A whole step, with its tries and backoffs: performs the operations and stores the last result.
    Step {
        name: String,
        ops: Vec<Operation>,
        #[serde(default)]
        once: bool,
        tries: Option<u32>,
    },
    /// Fails the try of the step around it, unless `times` tries of that step have already failed or been interrupted.
    Throw {
        #[serde(default)]
        error: Thrown,
        times: Option<u32>,
    },
    /// Performs `ops`. If a step among them fails, performs `catch` after the result `failed: ` and the failure as JSON.
    Try {
        ops: Vec<Operation>,
        #[serde(default)]
        catch: Vec<Operation>,
        #[serde(default)]
        rethrow: bool,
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

/// How a try fails.
#[derive(Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Thrown {
    name: Option<Text>,
    message: Option<Text>,
    /// JSON text.
    code: Option<Text>,
    status: Option<u16>,
    fatal: bool,
    after_ms: Option<u64>,
    snooze_ms: Option<u64>,
}

impl Thrown {
    fn failure(&self) -> Failure {
        Failure {
            name: self.name.as_ref().map_or("Error".to_owned(), Text::get),
            message: self.message.as_ref().map_or("as it was asked to".to_owned(), Text::get),
            code: self.code.as_ref().map(Text::get),
            status: self.status,
        }
    }

    fn retry(&self) -> Retry {
        if self.fatal {
            Retry::Never
        } else if let Some(ms) = self.after_ms {
            Retry::After(ms)
        } else if let Some(ms) = self.snooze_ms {
            Retry::Snooze(ms)
        } else {
            Retry::Backoff
        }
    }
}

/// One wait of a race. Without `sleep_ms`, `jobs` and `backoff`, it waits for a signal.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Racer {
    name: String,
    sleep_ms: Option<u64>,
    jobs: Option<Vec<String>>,
    #[serde(default)]
    backoff: bool,
    timeout_ms: Option<u64>,
}

impl Racer {
    fn wait(&self) -> Wait {
        let condition = if let Some(ms) = self.sleep_ms {
            Condition::Sleep(ms)
        } else if let Some(ids) = &self.jobs {
            Condition::Jobs(ids.clone())
        } else if self.backoff {
            Condition::Backoff
        } else {
            Condition::Signal(self.timeout_ms)
        };
        Wait { name: self.name.clone(), condition }
    }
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

/// Where an operation is performed.
#[derive(Clone, Copy)]
struct Scope<'a> {
    job: &'a Job,
    /// The innermost step around the operation.
    step: Option<&'a str>,
    /// How many tries of that step have failed or been interrupted.
    earlier_tries: u32,
}

/// Why the following operations are skipped.
enum Stop {
    /// The attempt ends at once, and its steps stay open.
    Attempt(JobError),
    /// The try of the innermost step has failed.
    Try(Failure, Retry),
    /// The step with this name has failed, and won't be tried again.
    Step(String, Failure),
}

fn operate(job: Job) -> Result<String, JobError> {
    let operations: Vec<Operation> = guests::payload(&job)?;
    let scope = Scope { job: &job, step: None, earlier_tries: 0 };
    let mut results: Vec<String> = Vec::new();
    for operation in &operations {
        let previous = results.last().map_or("", String::as_str);
        match perform(scope, operation, previous) {
            Ok(result) => results.push(result),
            Err(Stop::Attempt(error)) => return Err(error),
            Err(Stop::Try(..)) => return Err(JobError::Fatal("bad payload: `throw` is outside a step".to_owned())),
            Err(Stop::Step(step, Failure { name, message, .. })) => {
                return Err(JobError::Fatal(format!("step `{step}` failed: {name}: {message}")));
            }
        }
    }
    guests::result(&results)
}

/// Returns the last result, or `previous` if there are no operations.
fn perform_all(scope: Scope<'_>, operations: &[Operation], previous: &str) -> Result<String, Stop> {
    let mut result = previous.to_owned();
    for operation in operations {
        result = perform(scope, operation, &result)?;
    }
    Ok(result)
}

fn perform(scope: Scope<'_>, operation: &Operation, previous: &str) -> Result<String, Stop> {
    let attempt_number = scope.job.attempt;
    Ok(match operation {
        Operation::Begin { name, parent, once } => begin(&name.get(), parent.as_deref().or(scope.step), *once),
        Operation::Finish { name, value } => {
            workflow::finish(&name.get(), value.get().as_bytes());
            "ok".to_owned()
        }
        Operation::Reject { name, error, tries } => {
            match workflow::fail(&name.get(), &error.failure(), error.retry(), *tries) {
                Some(failure) => describe_failure(&failure),
                None => "backoff".to_owned(),
            }
        }
        Operation::History => workflow::history().join(" "),
        Operation::Reach { names } => {
            workflow::reach(names);
            "ok".to_owned()
        }
        Operation::Patched { id, parent, then, r#else } => {
            let is_patched = workflow::patched(id, parent.as_deref().or(scope.step));
            let branch = if is_patched { then } else { r#else };
            perform_all(scope, branch, &is_patched.to_string())?
        }
        Operation::Retire { id } => {
            workflow::retire_patch(id, scope.step);
            "ok".to_owned()
        }
        Operation::Withhold { reason } => {
            context::withhold_result(reason);
            "ok".to_owned()
        }
        Operation::Hold { path } => {
            let opened = OpenOptions::new().append(true).create(true).open(path);
            opened.map(std::mem::forget).map_or_else(|error| error.to_string(), |()| "ok".to_owned())
        }
        Operation::Abort { message } => {
            workflow::abort(message);
            "not aborted".to_owned()
        }
        Operation::Diverge { message } => {
            workflow::diverge(message);
            "not diverged".to_owned()
        }
        Operation::Returned { result } => {
            context::returned(result);
            "ok".to_owned()
        }
        Operation::Race { waits, poll } => race(waits, *poll),
        Operation::Many { count } => {
            for number in 1..=*count {
                workflow::begin(&number.to_string(), scope.step, false);
            }
            "ok".to_owned()
        }
        Operation::Run { name, to, ms } => run(scope, name, to, *ms)?,
        Operation::Sleep { ms } => {
            sleep(Duration::from_millis(*ms));
            "slept".to_owned()
        }
        Operation::Wait { name, ms } => wait(name, Condition::Sleep(*ms)),
        Operation::Fail { attempt } if *attempt == attempt_number => {
            return Err(Stop::Attempt(JobError::Retry("as it was asked to".to_owned())));
        }
        Operation::Trap { attempt } if *attempt == attempt_number => panic!("as it was asked to"),
        Operation::Fail { .. } | Operation::Trap { .. } => "not this attempt".to_owned(),
        Operation::Snooze { name } => {
            if let StepState::Open(_) = workflow::begin(name, scope.step, false) {
                workflow::finish(name, b"");
                return Err(Stop::Attempt(JobError::Snooze(100)));
            }
            "awake".to_owned()
        }
        Operation::Step { name, ops, once, tries } => {
            step(scope, name, *once, *tries, |inner| perform_all(inner, ops, previous))?
        }
        Operation::Throw { error, times } => {
            if times.is_none_or(|times| scope.earlier_tries < times) {
                return Err(Stop::Try(error.failure(), error.retry()));
            }
            format!("after {} tries", scope.earlier_tries)
        }
        Operation::Try { ops, catch, rethrow } => match perform_all(scope, ops, previous) {
            Err(Stop::Step(name, failure)) => {
                let result = perform_all(scope, catch, &describe_failure(&failure))?;
                if *rethrow {
                    return Err(Stop::Step(name, failure));
                }
                result
            }
            outcome => outcome?,
        },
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
        Operation::Signal { name, timeout_ms } => wait(&name.get(), Condition::Signal(*timeout_ms)),
        Operation::Spawn { name, r#type, payloads, count } => step(scope, name, false, None, |_| {
            let payloads = payloads.iter().flat_map(|payload| repeat_n(payload, count.unwrap_or(1)));
            let ids: Result<Vec<_>, _> = payloads.map(|payload| queue::enqueue(&new_job(r#type, payload))).collect();
            Ok(ids.map_err(|error| Stop::Attempt(JobError::Fatal(format!("{error:?}"))))?.join(" "))
        })?,
        Operation::Join { name, ids } => {
            let ids = ids.clone().unwrap_or_else(|| previous.split_whitespace().map(str::to_owned).collect());
            wait(&name.get(), Condition::Jobs(ids))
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

fn wait(name: &str, condition: Condition) -> String {
    let first = workflow::wait_for_first(&[Wait { name: name.to_owned(), condition }]);
    describe_outcome(first.outcome)
}

fn race(racers: &[Racer], is_poll: bool) -> String {
    let waits: Vec<Wait> = racers.iter().map(Racer::wait).collect();
    let polled = if is_poll { workflow::poll_waits(&waits) } else { Polled::Over(workflow::wait_for_first(&waits)) };
    match polled {
        Polled::Over(first) => format!("{}: {}", waits[first.index as usize].name, describe_outcome(first.outcome)),
        Polled::Pending(ms) => format!("pending {ms}"),
    }
}

fn describe_outcome(outcome: WaitOutcome) -> String {
    match outcome {
        WaitOutcome::Elapsed => "awake".to_owned(),
        WaitOutcome::Signal(value) => value,
        WaitOutcome::TimedOut => "timed out".to_owned(),
        WaitOutcome::Jobs(jobs) => jobs.iter().map(describe_job).collect::<Value>().to_string(),
    }
}

fn describe_failure(Failure { name, message, code, status }: &Failure) -> String {
    format!("failed: {}", json!({ "name": name, "message": message, "code": code, "status": status }))
}

fn describe_job(job: &FinishedJob) -> Value {
    let status = match job.status {
        FinalStatus::Completed => "completed",
        FinalStatus::Dead => "dead",
        FinalStatus::Cancelled => "cancelled",
    };
    json!({ "id": job.id, "status": status, "result": job.result, "error": job.error })
}

/// Tries `work` until the step has an outcome, as an SDK does.
fn step(
    scope: Scope<'_>,
    name: &str,
    once: bool,
    tries: Option<u32>,
    work: impl Fn(Scope<'_>) -> Result<String, Stop>,
) -> Result<String, Stop> {
    loop {
        let earlier_tries = match workflow::begin(name, scope.step, once) {
            StepState::Open(earlier_tries) => earlier_tries,
            StepState::Finished(value) => return Ok(String::from_utf8_lossy(&value).into_owned()),
            StepState::Failed(failure) => return Err(Stop::Step(name.to_owned(), failure)),
            StepState::Backoff => {
                wait(name, Condition::Backoff);
                continue;
            }
        };
        let (failure, retry) = match work(Scope { job: scope.job, step: Some(name), earlier_tries }) {
            Ok(value) => {
                workflow::finish(name, value.as_bytes());
                return Ok(value);
            }
            Err(Stop::Attempt(error)) => return Err(Stop::Attempt(error)),
            Err(Stop::Try(failure, retry)) => (failure, retry),
            Err(Stop::Step(_, failure)) => (failure, Retry::Never),
        };
        if let Some(stored) = workflow::fail(name, &failure, retry, tries) {
            return Err(Stop::Step(name.to_owned(), stored));
        }
        wait(name, Condition::Backoff);
    }
}

fn begin(name: &str, parent: Option<&str>, once: bool) -> String {
    match workflow::begin(name, parent, once) {
        StepState::Open(0) => "new".to_owned(),
        StepState::Open(earlier_tries) => format!("interrupted {earlier_tries}"),
        StepState::Finished(value) => String::from_utf8_lossy(&value).into_owned(),
        StepState::Failed(failure) => describe_failure(&failure),
        StepState::Backoff => "backoff".to_owned(),
    }
}

fn run(scope: Scope<'_>, name: &str, to: &str, ms: u64) -> Result<String, Stop> {
    let has_run = Cell::new(false);
    let value = step(scope, name, false, None, |inner| {
        let key = format!("{}:{name}", scope.job.id);
        let line = format!("{key} {} {}\n", scope.job.attempt, inner.earlier_tries);
        let done = if to.starts_with("http://") { post(to, key, line) } else { append(to, &line) };
        done.map_err(|error| Stop::Attempt(JobError::Retry(error)))?;
        sleep(Duration::from_millis(ms));
        has_run.set(true);
        Ok(name.to_owned())
    })?;
    // This pause lets a test kill the daemon between two steps.
    if has_run.get() {
        sleep(Duration::from_millis(ms));
    }
    Ok(value)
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
