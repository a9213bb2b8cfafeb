//! What a native handler can do during an attempt.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use jobq_sandbox::{
    AttemptHandle, AwaitedJob, Call, FirstWait, FollowUp, FollowUpError, FollowUps, Line, Owner, Source, Wait, WaitFor,
    WaitOutcome,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::job_error::JobError;
use super::native_steps::{NativeSteps, OWNER};

/// The argument of a handler function, which represents one attempt of one job.
pub struct NativeJob {
    /// The job's id, type, payload and attempt number.
    pub call: Call,
    pub(super) handle: Arc<AttemptHandle>,
    pub(super) follow_ups: Arc<dyn FollowUps>,
    pub(super) steps: Arc<NativeSteps>,
    pub(super) deadline: Instant,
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
        self.steps.patched(id, false).await
    }

    /// Takes the place of [`patched`](Self::patched) once the handler has only the new branch.
    pub async fn retire_patch(&self, id: &str) {
        self.steps.patched(id, true).await;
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
        self.steps.wait_for_first(waits).await
    }

    async fn wait(&self, name: &str, condition: WaitFor) -> WaitOutcome {
        self.wait_for_first(&[Wait { name: name.to_owned(), condition }]).await.outcome
    }
}
