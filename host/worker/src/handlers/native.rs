//! Handlers that are functions in the embedding application, and run without a sandbox.
//!
//! Retries, leases, timeouts, logs, progress, follow-ups and steps work as they do for plugins. Memory and fuel aren't
//! limited, and a function that never awaits can't be stopped.

use std::collections::HashMap;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use async_trait::async_trait;
use jobq_queue::{Digest, PluginReport, Timestamp};
use jobq_sandbox::{
    AttemptHandle, AttemptReport, AwaitedJob, Call, FirstWait, FollowUp, FollowUpError, FollowUps, Grants,
    GuestOutcome, Limits, Line, Owner, Services, Source, StartedStep, StepError, StepFailure, StepGate, StepOrder,
    Wait, WaitFor, WaitMode, WaitOutcome, Waited,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, watch};

use super::{Handler, Handlers};
use crate::attempt::end::timed_out;

tokio::task_local! {
    /// The step or attempt that the running future belongs to. The jobs that it enqueues are committed when that step
    /// finishes or that attempt completes.
    static OWNER: Owner;
}

/// Why a handler didn't complete its job. The `?` operator converts any error into [`Retry`](Self::Retry).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobError {
    /// The attempt failed. The job is retried after its type's backoff.
    Retry(String),
    /// The attempt failed. The job is retried after this delay.
    RetryAfter(Duration, String),
    /// The job failed permanently, and is dead immediately.
    Fatal(String),
    /// The job runs again after this delay. The attempt doesn't count as a failure or towards the limit.
    Snooze(Duration),
}

impl From<JobError> for GuestOutcome {
    fn from(error: JobError) -> Self {
        match error {
            JobError::Retry(message) => Self::Failed { message, after: None },
            JobError::RetryAfter(delay, message) => Self::Failed { message, after: Some(delay) },
            JobError::Fatal(message) => Self::Fatal(message),
            JobError::Snooze(delay) => Self::Snoozed(delay),
        }
    }
}

impl<E: std::error::Error> From<E> for JobError {
    fn from(error: E) -> Self {
        let mut message = error.to_string();
        let mut source = error.source();
        while let Some(cause) = source {
            message = format!("{message}: {cause}");
            source = cause.source();
        }
        Self::Retry(message)
    }
}

/// The name and the error of each step that has failed in an attempt, in order.
type Failures = parking_lot::Mutex<Vec<(String, JobError)>>;

/// The argument of a handler function, which represents one attempt of one job.
pub struct NativeJob {
    /// The job's id, type, payload and attempt number.
    pub call: Call,
    handle: Arc<AttemptHandle>,
    follow_ups: Arc<dyn FollowUps>,
    steps: Arc<Mutex<StepGate>>,
    failures: Arc<Failures>,
    deadline: Instant,
}

impl NativeJob {
    /// Adds a line to the log of the attempt.
    pub fn log(&self, message: impl Into<String>) {
        let message = message.into();
        self.handle.push(Line { time: SystemTime::now(), source: Source::Log, level: Some("info"), message });
    }

    /// Reports progress as a percentage from 0 to 100, with a short message.
    pub fn progress(&self, percent: u8, message: impl Into<String>) {
        self.handle.report(percent.min(100), message.into());
    }

    /// Returns whether the job has been cancelled.
    pub fn is_cancelled(&self) -> bool {
        self.handle.is_cancelled()
    }

    /// Returns the time left before the attempt is stopped.
    pub fn remaining(&self) -> Duration {
        self.handle.remaining(self.deadline)
    }

    /// Enqueues a job and returns its id.
    ///
    /// Inside a [step](Self::step), the job is committed when that step finishes. Otherwise it is committed when this
    /// attempt completes. A task that the handler has spawned doesn't know its step, so [`Owner::Innermost`] applies.
    ///
    /// # Errors
    ///
    /// Fails if the job is invalid.
    pub async fn enqueue(&self, job: FollowUp) -> Result<String, FollowUpError> {
        self.follow_ups.enqueue(job, OWNER.try_with(Owner::clone).unwrap_or(Owner::Innermost)).await
    }
}

/// Steps: results that outlive the attempt. The names are unique within a job.
impl NativeJob {
    /// Returns the value that an earlier attempt stored under this name, or else calls `run` and stores its result.
    ///
    /// If the process dies after `run` takes effect but before its result is stored, a later attempt calls `run` again.
    /// Send the [`step_key`](Self::step_key) to external services so that they can detect the duplicate.
    ///
    /// If `run` fails and the handler goes on to another step or wait, later attempts get the same error without calling
    /// `run`. If the handler returns that error unchanged, the next attempt calls `run` again.
    ///
    /// # Errors
    ///
    /// Returns any error from `run`. Also fails if the value can't be stored or read as a `T`, or if the attempt no
    /// longer owns its job.
    pub async fn step<T, E, F>(&self, name: &str, run: impl FnOnce() -> F) -> Result<T, JobError>
    where
        T: Serialize + DeserializeOwned,
        E: Into<JobError>,
        F: Future<Output = Result<T, E>>,
    {
        let started = self.steps.lock().await.begin(name.to_owned()).await.map_err(JobError::of_step)?;
        self.finish_step(name, started, run).await
    }

    /// Like [`step`](Self::step), for an effect that must not happen twice. If an earlier attempt began the step but
    /// didn't finish it, the job is dead.
    ///
    /// # Errors
    ///
    /// Fails like [`step`](Self::step), and with [`JobError::Fatal`] if the step was interrupted.
    pub async fn step_once<T, E, F>(&self, name: &str, run: impl FnOnce() -> F) -> Result<T, JobError>
    where
        T: Serialize + DeserializeOwned,
        E: Into<JobError>,
        F: Future<Output = Result<T, E>>,
    {
        let started = self.steps.lock().await.begin(name.to_owned()).await.map_err(JobError::of_step)?;
        if started.interrupted > 0 {
            return Err(JobError::Fatal(format!(
                "step `{name}` was interrupted in an earlier attempt, so its effect may have happened; after checking, run it \
                 again with `jobq retry --from`"
            )));
        }
        self.finish_step(name, started, run).await
    }

    /// Returns an idempotency key for this step. It is the same in every attempt, and unique to this job.
    pub fn step_key(&self, name: &str) -> String {
        format!("{}:{name}", self.call.id)
    }

    /// Sleeps without holding a slot. The wake-up time is stored as a step, and the job snoozes until then.
    ///
    /// # Errors
    ///
    /// Fails like [`wait_for_first`](Self::wait_for_first).
    pub async fn sleep(&self, name: &str, duration: Duration) -> Result<(), JobError> {
        self.wait(name, WaitFor::Sleep(duration)).await.map(drop)
    }

    /// Waits for the signal `name` without holding a slot. Returns its value, or `None` if the wait timed out.
    ///
    /// `timeout` counts from the first attempt that reaches this call. Without one, the job waits indefinitely.
    ///
    /// # Errors
    ///
    /// Returns [`JobError::Snooze`] while the job has to wait; the handler must propagate it. Otherwise fails like
    /// [`step`](Self::step).
    pub async fn wait_for_signal<T: DeserializeOwned>(
        &self,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<Option<T>, JobError> {
        let WaitOutcome::Signal(json) = self.wait(name, WaitFor::Signal { timeout }).await? else { return Ok(None) };
        serde_json::from_str(&json)
            .map(Some)
            .map_err(|error| JobError::Fatal(format!("the value of signal `{name}`: {error}")))
    }

    /// Waits until other jobs have finished, without holding a slot, and returns them in the order of `ids`.
    ///
    /// Each must have been created by a finished step of this job, or be a dependency whose type is in
    /// [`read_results`](crate::JobTypeOptions::read_results).
    ///
    /// # Errors
    ///
    /// Fails like [`wait_for_signal`](Self::wait_for_signal), and with [`JobError::Fatal`] if a job can't be awaited.
    pub async fn wait_for_jobs(&self, name: &str, ids: &[String]) -> Result<Vec<AwaitedJob>, JobError> {
        match self.wait(name, WaitFor::Jobs(ids.to_vec())).await? {
            WaitOutcome::Jobs(jobs) => Ok(jobs),
            _ => Ok(Vec::new()),
        }
    }

    /// Waits until the first of several waits is over, without holding a slot. Later attempts get the same one. The
    /// others keep running, and may be passed to a later call.
    ///
    /// # Errors
    ///
    /// Returns [`JobError::Snooze`] while the job has to wait; the handler must propagate it. Otherwise fails like
    /// [`step`](Self::step).
    pub async fn wait_for_first(&self, waits: &[Wait]) -> Result<FirstWait, JobError> {
        match self.steps.lock().await.wait(waits, WaitMode::Suspend).await.map_err(JobError::of_step)? {
            Waited::Done(first) => Ok(first),
            Waited::Suspend(delay) => Err(JobError::Snooze(delay)),
        }
    }

    async fn wait(&self, name: &str, condition: WaitFor) -> Result<WaitOutcome, JobError> {
        Ok(self.wait_for_first(&[Wait { name: name.to_owned(), condition }]).await?.outcome)
    }

    /// Stores that the step `name` has failed, and returns the error for the handler.
    async fn fail_step(&self, name: &str, error: JobError) -> JobError {
        let message = match &error {
            JobError::Retry(message) | JobError::RetryAfter(_, message) | JobError::Fatal(message) => message.clone(),
            JobError::Snooze(_) => return error,
        };
        let failure = StepFailure { message, details: serde_json::json!(error).to_string() };
        match self.steps.lock().await.fail(name, failure, StepOrder::Unordered).await {
            Ok(()) => self.failed(name, error),
            Err(refusal) => JobError::of_step(refusal),
        }
    }

    fn failed(&self, name: &str, error: JobError) -> JobError {
        self.failures.lock().push((name.to_owned(), error.clone()));
        error
    }

    async fn finish_step<T, E, F>(
        &self,
        name: &str,
        started: StartedStep,
        run: impl FnOnce() -> F,
    ) -> Result<T, JobError>
    where
        T: Serialize + DeserializeOwned,
        E: Into<JobError>,
        F: Future<Output = Result<T, E>>,
    {
        let unfit = |error: serde_json::Error| JobError::Fatal(format!("the value of step `{name}`: {error}"));
        if let Some(caught) = started.failure {
            let StepFailure { message, details } = caught.failure;
            return Err(self.failed(name, serde_json::from_str(&details).unwrap_or(JobError::Retry(message))));
        }
        let json = match started.value {
            Some(json) => json,
            None => {
                let work = async { run().await.map_err(Into::into) };
                let value = match OWNER.scope(Owner::Step(name.to_owned()), work).await {
                    Ok(value) => value,
                    Err(error) => return Err(self.fail_step(name, error).await),
                };
                let json = serde_json::to_vec(&value).map_err(unfit)?;
                let steps = self.steps.lock().await;
                steps.finish(name, json.clone(), StepOrder::Unordered).await.map_err(JobError::of_step)?;
                json
            }
        };
        // Return the value as parsed from its JSON, so that the attempt that ran the step gets the same value as one
        // that replays it.
        serde_json::from_slice(&json).map_err(unfit)
    }
}

/// If `error` is the failure of a step, lets the next attempt run that step again. Of several steps with equal errors,
/// only the last is meant: the handler has moved past the others.
async fn retry_failed_step(steps: &Mutex<StepGate>, failures: &Failures, error: JobError) -> JobError {
    let name = failures.lock().iter().rfind(|(_, failure)| *failure == error).map(|(name, _)| name.clone());
    let Some(name) = name else { return error };
    match steps.lock().await.retry(&name).await {
        Ok(()) => error,
        Err(refusal) => JobError::of_step(refusal),
    }
}

impl JobError {
    fn of_step(error: StepError) -> Self {
        match error {
            StepError::LeaseLost => Self::Retry(error.to_string()),
            error => Self::Fatal(error.to_string()),
        }
    }
}

type FunctionResult = Pin<Box<dyn Future<Output = Result<String, JobError>> + Send>>;
type Function = Arc<dyn Fn(NativeJob) -> FunctionResult + Send + Sync>;

/// A set of handler functions, keyed by job type.
#[derive(Clone, Default)]
pub struct NativeHandlers {
    functions: HashMap<String, Function>,
    /// The channel that announces changes to the set of handlers. Nothing is ever sent on it, because native handlers
    /// aren't reloaded.
    changes: Arc<watch::Sender<u64>>,
}

impl NativeHandlers {
    /// Creates an empty set of handlers.
    pub fn new() -> Self {
        Self::default()
    }

    /// Handles `job_type` with `function`, which returns the result of the job.
    #[must_use]
    pub fn on<F, A>(mut self, job_type: impl Into<String>, function: F) -> Self
    where
        F: Fn(NativeJob) -> A + Send + Sync + 'static,
        A: Future<Output = Result<String, JobError>> + Send + 'static,
    {
        self.functions.insert(job_type.into(), Arc::new(move |job| Box::pin(function(job))));
        self
    }
}

impl fmt::Debug for NativeHandlers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.functions.keys()).finish()
    }
}

impl Handlers for NativeHandlers {
    fn serving(&self) -> Vec<String> {
        self.functions.keys().cloned().collect()
    }

    fn current(&self, job_type: &str) -> Option<Arc<dyn Handler>> {
        let function = self.functions.get(job_type)?.clone();
        Some(Arc::new(Native { function }))
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    fn report(&self) -> Vec<PluginReport> {
        let report = |job_type: &String| PluginReport {
            job_type: job_type.clone(),
            file: "(a function)".into(),
            state: "serving".into(),
            digest: None,
            reason: None,
            since: Timestamp::now(),
            attempts: 0,
        };
        self.functions.keys().map(report).collect()
    }
}

struct Native {
    function: Function,
}

#[async_trait]
impl Handler for Native {
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        let started = Instant::now();
        let deadline = started + limits.timeout;
        let steps = Arc::new(Mutex::new(StepGate::new(services.steps, grants.secrets.clone())));
        let failures = Arc::<Failures>::default();
        let handling = (self.function)(NativeJob {
            call,
            handle: handle.clone(),
            follow_ups: services.follow_ups,
            steps: steps.clone(),
            failures: failures.clone(),
            deadline,
        });
        let attempt = async move {
            match handling.await {
                Ok(result) => Ok(result),
                Err(error) => Err(retry_failed_step(&steps, &failures, error).await),
            }
        };
        // The function runs in its own task, so that a panic ends only the attempt.
        let mut running = tokio::spawn(OWNER.scope(Owner::Attempt, attempt));
        let outcome = tokio::select! {
            ended = &mut running => match ended {
                Ok(Ok(result)) => GuestOutcome::Completed(result),
                Ok(Err(error)) => error.into(),
                Err(panic) => GuestOutcome::Trapped(panic_message(panic)),
            },
            () = tokio::time::sleep_until(deadline.into()) => timed_out(limits.timeout),
            () = handle.wait_for_stop() => GuestOutcome::Stopped,
        };
        running.abort();
        AttemptReport { outcome, duration: started.elapsed(), fuel: None, peak_memory: 0 }
    }

    fn digest(&self) -> Option<Digest> {
        None
    }
}

fn panic_message(error: tokio::task::JoinError) -> String {
    let Ok(panic) = error.try_into_panic() else { return "the handler was aborted".into() };
    let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref::<&str>().copied());
    match text {
        Some(text) => format!("the handler panicked: {text}"),
        None => "the handler panicked".to_owned(),
    }
}
