//! The steps and waits of native handlers.
//!
//! Steps and waits run one at a time. This module can't tell when concurrent futures are all blocked, so a replay
//! couldn't give them their outcomes in the recorded order.

use std::time::Duration;

use jobq_sandbox::{
    AwaitedJob, Begin, FirstWait, GuestOutcome, Owner, Refusal, StepFailure, StepGate, StepRetry, StepState, Wait,
    WaitFor, WaitMode, WaitOutcome, Waited,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, mpsc};

use super::native::{JobError, NativeJob, OWNER};

/// Steps and waits, whose outcomes outlive the attempt. Their names are unique within a job.
///
/// Await each step or wait before you begin the next, or the job is dead. A call doesn't return if it suspends the job
/// or if it is refused, for example because the handler has left its history. The attempt then ends, and the handler is
/// dropped.
impl NativeJob {
    /// Returns the value that an earlier attempt stored under this name, or else calls `run` and stores its result.
    ///
    /// If the process dies after `run` takes effect but before its result is stored, a later attempt calls `run` again.
    /// Send the [`step_key`](Self::step_key) to external services so that they can detect the duplicate.
    ///
    /// If `run` fails, the job is suspended for its type's backoff, and the step is tried again. The step has as many
    /// tries as the job has attempts.
    ///
    /// # Errors
    ///
    /// Returns [`JobError::Fatal`] with the stored message once `run` has failed fatally or has used its tries.
    pub async fn step<T, E, F>(&self, name: &str, run: impl FnOnce() -> F) -> Result<T, JobError>
    where
        T: Serialize + DeserializeOwned,
        E: Into<JobError>,
        F: Future<Output = Result<T, E>>,
    {
        self.steps.step(name, false, async { run().await.map_err(Into::into) }).await
    }

    /// Like [`step`](Self::step), but for an effect that must not happen twice. The step has one try, and if that try
    /// is interrupted, the job is dead.
    ///
    /// # Errors
    ///
    /// Fails like [`step`](Self::step).
    pub async fn step_once<T, E, F>(&self, name: &str, run: impl FnOnce() -> F) -> Result<T, JobError>
    where
        T: Serialize + DeserializeOwned,
        E: Into<JobError>,
        F: Future<Output = Result<T, E>>,
    {
        self.steps.step(name, true, async { run().await.map_err(Into::into) }).await
    }

    /// Returns an idempotency key for this step. It is the same in every attempt, and unique to this job.
    pub fn step_key(&self, name: &str) -> String {
        format!("{}:{name}", self.call.id)
    }

    /// Returns whether this job takes the new branch of the change `id` to its workflow. The result is `false` if an
    /// earlier attempt passed this point without making the call.
    pub async fn patched(&self, id: &str) -> bool {
        let parent = current_step();
        let patched = self.steps.gate.lock().await.patched(id, parent.as_deref()).await;
        self.steps.or_end(patched).await
    }

    /// Sleeps without holding a slot. `duration` counts from the first attempt that reaches this call.
    pub async fn sleep(&self, name: &str, duration: Duration) {
        self.wait(name, WaitFor::Sleep(duration)).await;
    }

    /// Waits for the signal `name` without holding a slot. Returns its value, or `None` if the wait timed out.
    ///
    /// `timeout` counts from the first attempt that reaches this call. Without one, the job waits indefinitely.
    ///
    /// # Errors
    ///
    /// Returns [`JobError::Fatal`] if the value isn't a `T`.
    pub async fn wait_for_signal<T: DeserializeOwned>(
        &self,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<Option<T>, JobError> {
        let WaitOutcome::Signal(json) = self.wait(name, WaitFor::Signal { timeout }).await else { return Ok(None) };
        serde_json::from_str(&json)
            .map(Some)
            .map_err(|error| JobError::Fatal(format!("the value of signal `{name}`: {error}")))
    }

    /// Waits until other jobs have finished, without holding a slot, and returns them in the order of `ids`.
    ///
    /// Each job must have been enqueued by a finished step of this job, or be a dependency whose type is in
    /// [`read_results`](crate::JobTypeOptions::read_results). Otherwise, this job is dead.
    pub async fn wait_for_jobs(&self, name: &str, ids: &[String]) -> Vec<AwaitedJob> {
        match self.wait(name, WaitFor::Jobs(ids.to_vec())).await {
            WaitOutcome::Jobs(jobs) => jobs,
            _ => Vec::new(),
        }
    }

    /// Waits until the first of several waits is over, without holding a slot. Later attempts get the same winner. The
    /// other waits keep running, and may be passed to a later call. A wait can't be inside a step.
    pub async fn wait_for_first(&self, waits: &[Wait]) -> FirstWait {
        self.steps.enter(&Wait::names(waits), None).await;
        let first = self.steps.wait(waits).await;
        self.steps.leave();
        first
    }

    async fn wait(&self, name: &str, condition: WaitFor) -> WaitOutcome {
        self.wait_for_first(&[Wait { name: name.to_owned(), condition }]).await.outcome
    }
}

/// The steps of one attempt of a native handler.
pub(super) struct NativeSteps {
    gate: Mutex<StepGate>,
    /// The names of the step or wait that is in progress, and of the steps around it. The innermost is last.
    in_progress: parking_lot::Mutex<Vec<String>>,
    /// Ends the attempt, whatever the handler does.
    end: mpsc::Sender<GuestOutcome>,
}

impl NativeSteps {
    pub(super) fn new(gate: StepGate, end: mpsc::Sender<GuestOutcome>) -> Self {
        Self { gate: Mutex::new(gate), in_progress: parking_lot::Mutex::default(), end }
    }

    /// Returns the outcome of an attempt whose handler has returned `result`.
    pub(super) async fn complete(&self, result: String) -> GuestOutcome {
        match self.gate.lock().await.complete().await {
            Ok(()) => GuestOutcome::Completed(result),
            Err(refusal) => refusal.into(),
        }
    }

    async fn step<T: Serialize + DeserializeOwned>(
        &self,
        name: &str,
        is_once: bool,
        work: impl Future<Output = Result<T, JobError>>,
    ) -> Result<T, JobError> {
        let parent = current_step();
        self.enter(name, parent.as_deref()).await;
        let outcome = self.settle(Begin { name, parent: parent.as_deref(), is_once }, work).await;
        self.leave();

        let json = outcome.map_err(|failure| JobError::Fatal(format!("step `{name}` failed: {failure}")))?;
        // The attempt that ran the step parses the value too, so that it gets the same one as a replay.
        Ok(self.or_end(serde_json::from_slice(&json).map_err(|error| unfit(name, &error))).await)
    }

    /// Returns the value or the final failure of a step, after running `work` if a try is due.
    async fn settle<T: Serialize>(
        &self,
        step: Begin<'_>,
        work: impl Future<Output = Result<T, JobError>>,
    ) -> Result<Vec<u8>, StepFailure> {
        let name = step.name;
        let begun = self.gate.lock().await.begin(step).await;
        match self.or_end(begun).await {
            StepState::Finished(json) => return Ok(json),
            StepState::Failed(failure) => return Err(failure),
            StepState::Backoff => return self.back_off(name).await,
            StepState::Open { .. } => {}
        }

        let json = match OWNER.scope(Owner::Step(name.to_owned()), work).await {
            Ok(value) => serde_json::to_vec(&value).map_err(|error| unfit(name, &error)),
            Err(error) => Ok(self.fail(step, error).await?),
        };
        let json = self.or_end(json).await;
        let finished = self.gate.lock().await.finish(name, json.clone()).await;
        self.or_end(finished).await;
        Ok(json)
    }

    /// Stores that a try has failed. Returns the failure if it is final, and otherwise suspends the job.
    async fn fail<T>(&self, step: Begin<'_>, error: JobError) -> Result<T, StepFailure> {
        let (message, retry) = match error {
            JobError::Retry(message) => (message, StepRetry::Backoff),
            JobError::RetryAfter(delay, message) => (message, StepRetry::After(delay)),
            JobError::Fatal(message) => (message, StepRetry::Never),
            JobError::Snooze(delay) => ("it has snoozed".to_owned(), StepRetry::Snooze(delay)),
        };
        let failure = StepFailure { message, ..StepFailure::default() };
        let tries = if step.is_once { Some(1) } else { None };
        let failed = self.gate.lock().await.fail(step.name, failure, retry, tries).await;
        match self.or_end(failed).await {
            Some(failure) => Err(failure),
            None => self.back_off(step.name).await,
        }
    }

    /// Suspends the job until the next try of a step is due. If it already is, the next attempt follows at once,
    /// because the step's work can be called only once per attempt.
    async fn back_off<T>(&self, name: &str) -> T {
        self.wait(&[Wait { name: name.to_owned(), condition: WaitFor::Backoff }]).await;
        self.end_attempt(GuestOutcome::Snoozed(Duration::ZERO)).await
    }

    async fn wait(&self, waits: &[Wait]) -> FirstWait {
        let waited = self.gate.lock().await.wait(waits, WaitMode::Suspend).await;
        match self.or_end(waited).await {
            Waited::Done(first) => first,
            Waited::Suspend(delay) => self.end_attempt(GuestOutcome::Snoozed(delay)).await,
        }
    }

    /// Notes that the step or wait `name` is in progress. Ends the attempt unless `parent` is the only other one.
    async fn enter(&self, name: &str, parent: Option<&str>) {
        let innermost = {
            let mut in_progress = self.in_progress.lock();
            let innermost = in_progress.last().cloned();
            in_progress.push(name.to_owned());
            innermost
        };
        if innermost.as_deref() != parent {
            let other = innermost.as_deref().or(parent).unwrap_or_default();
            let error = format!(
                "`{name}` overlaps with `{other}`; a native handler must await each step and wait before it begins the \
                 next, and can't wait inside a step"
            );
            self.end_attempt(GuestOutcome::Fatal(error)).await
        }
    }

    fn leave(&self) {
        self.in_progress.lock().pop();
    }

    /// Returns the value of `result`, or else ends the attempt with its error.
    async fn or_end<T>(&self, result: Result<T, Refusal>) -> T {
        match result {
            Ok(value) => value,
            Err(refusal) => self.end_attempt(refusal.into()).await,
        }
    }

    /// Ends the attempt, and never returns.
    async fn end_attempt<T>(&self, outcome: GuestOutcome) -> T {
        // If the channel is full or closed, the attempt is already ending.
        _ = self.end.try_send(outcome);
        std::future::pending().await
    }
}

/// Returns the name of the step that the running future belongs to.
fn current_step() -> Option<String> {
    match OWNER.try_with(Owner::clone) {
        Ok(Owner::Step(name)) => Some(name),
        _ => None,
    }
}

fn unfit(name: &str, error: &serde_json::Error) -> Refusal {
    Refusal::fatal(format!("the value of step `{name}`: {error}"))
}
