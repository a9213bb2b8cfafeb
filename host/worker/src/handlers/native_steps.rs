//! The steps and waits of native handlers.
//!
//! Steps and waits run one at a time. This module can't tell when concurrent futures are all blocked, so a replay
//! couldn't give them their outcomes in the recorded order.

use std::time::Duration;

use jobq_sandbox::{
    Begin, Change, FirstWait, GuestOutcome, Owner, Refusal, Spent, Standing, StepFailure, StepGate, StepRetry,
    StepState, Wait, WaitFor, WaitMode, Waited,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, mpsc};

use super::job_error::JobError;

tokio::task_local! {
    /// The step or attempt that the running future belongs to. The jobs that it enqueues are committed when that step
    /// finishes or that attempt completes.
    pub(super) static OWNER: Owner;
}

/// The steps of one attempt of a native handler.
pub(super) struct NativeSteps {
    gate: Mutex<StepGate>,
    /// The names of the step or wait that is in progress, and of the steps around it. The innermost is last.
    in_progress: parking_lot::Mutex<Vec<String>>,
    /// Ends the attempt, whatever the handler does.
    end: mpsc::Sender<GuestOutcome>,
    /// Returns how much of its time the attempt has used.
    spent: Box<dyn Fn() -> Spent + Send + Sync>,
}

impl NativeSteps {
    pub(super) fn new(
        gate: StepGate,
        end: mpsc::Sender<GuestOutcome>,
        spent: impl Fn() -> Spent + Send + Sync + 'static,
    ) -> Self {
        Self { gate: Mutex::new(gate), in_progress: parking_lot::Mutex::default(), end, spent: Box::new(spent) }
    }

    /// Returns the outcome of an attempt whose handler has returned `result`.
    pub(super) async fn complete(&self, result: String) -> GuestOutcome {
        match self.gate.lock().await.complete().await {
            Ok(()) => GuestOutcome::Completed(result),
            Err(refusal) => refusal.into(),
        }
    }

    pub(super) async fn patched(&self, id: &str, is_retired: bool) -> bool {
        let parent = current_step();
        let patched = self.gate.lock().await.patched(Change { id, parent: parent.as_deref(), is_retired }).await;
        self.or_end(patched).await
    }

    pub(super) async fn wait_for_first(&self, waits: &[Wait]) -> FirstWait {
        self.enter(&Wait::names(waits), None).await;
        let first = self.wait(waits).await;
        self.leave();
        first
    }

    pub(super) async fn step<T: Serialize + DeserializeOwned>(
        &self,
        name: &str,
        is_once: bool,
        work: impl Future<Output = Result<T, JobError>>,
    ) -> Result<T, JobError> {
        let parent = current_step();
        self.enter(name, parent.as_deref()).await;
        let mut has_run = false;
        let work = async {
            has_run = true;
            work.await
        };
        let outcome = self.settle(Begin { name, parent: parent.as_deref(), is_once }, work).await;
        self.leave();

        let json = outcome.map_err(|failure| JobError::Fatal(format!("step `{name}` failed: {failure}")))?;
        // The attempt that ran the step parses the value too, so that it gets the same one as a replay.
        let refusal = if has_run { Refusal::Fatal } else { Refusal::Diverged };
        Ok(self.or_end(serde_json::from_slice(&json).map_err(|error| refusal(unfit(name, &error)))).await)
    }

    /// Returns the value or the final failure of a step, after running `work` if a try is due.
    async fn settle<T: Serialize>(
        &self,
        step: Begin<'_>,
        work: impl Future<Output = Result<T, JobError>>,
    ) -> Result<Vec<u8>, StepFailure> {
        let name = step.name;
        let standing = Standing { spent: (self.spent)(), is_warm: false, would_lose_files: false };
        let begun = self.gate.lock().await.begin(step, standing).await;
        match self.or_end(begun).await {
            StepState::Finished(json) => return Ok(json),
            StepState::Failed(failure) => return Err(failure),
            StepState::Backoff => return self.back_off(name).await,
            StepState::Open { .. } => {}
        }

        let json = match OWNER.scope(Owner::Step(name.to_owned()), work).await {
            Ok(value) => serde_json::to_vec(&value).map_err(|error| Refusal::Fatal(unfit(name, &error))),
            Err(error) => Ok(self.fail(step, error).await?),
        };
        let json = self.or_end(json).await;
        let finished = self.gate.lock().await.finish(name, json.clone(), None).await;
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

fn unfit(name: &str, error: &serde_json::Error) -> String {
    format!("the value of step `{name}`: {error}")
}
