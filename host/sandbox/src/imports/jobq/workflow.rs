//! The host's side of the `workflow` interface: durable steps, sleeps and waits.

use std::sync::Arc;
use std::time::Duration;

use crate::attempt::outcome::EarlyReturn;
use crate::attempt::state::Host;
use crate::bindings::jobq::handler::types::JobError;
use crate::bindings::jobq::handler::workflow as wit;
use crate::bindings::jobq::handler::workflow::{FinalStatus as WitStatus, FinishedJob};
use crate::services::replay::Change;
use crate::services::steps::{Begin, Refusal, StepFailure, StepRetry, StepState, Wait, WaitFor, WaitMode, Waited};
use crate::services::waits::{AwaitedJob, FinalStatus, FirstWait, WaitOutcome};

impl wit::Host for Host {
    async fn begin(&mut self, name: String, parent: Option<String>, once: bool) -> wasmtime::Result<wit::StepState> {
        let step = Begin { name: &name, parent: parent.as_deref(), is_once: once };
        let standing = self.standing();
        let state = self.attempt.steps.begin(step, standing).await?;
        if let StepState::Open { .. } = state {
            self.files().begin_step(&name).await;
            return Ok(state.into());
        }
        self.files.emptied.note_outcome();
        if let Some(changes) = self.attempt.steps.file_changes(&name) {
            self.files().replay_step(&name, &changes).await?;
        }
        Ok(state.into())
    }

    async fn finish(&mut self, name: String, value: Vec<u8>) -> wasmtime::Result<()> {
        let output = Arc::clone(&self.attempt.output);
        let file_changes = self.files().finish_step(&name, output.secrets()).await;
        Ok(self.attempt.steps.finish(&name, value, file_changes).await?)
    }

    async fn fail(
        &mut self,
        name: String,
        failure: wit::Failure,
        retry: wit::Retry,
        tries: Option<u32>,
    ) -> wasmtime::Result<Option<wit::Failure>> {
        self.files().fail_step(&name).await;
        let stored = self.attempt.steps.fail(&name, failure.into(), retry.into(), tries).await?;
        Ok(stored.map(wit::Failure::from))
    }

    async fn history(&mut self) -> wasmtime::Result<Vec<String>> {
        Ok(self.attempt.steps.history().await?)
    }

    async fn reach(&mut self, names: Vec<String>) -> wasmtime::Result<()> {
        Ok(self.attempt.steps.reach(&names).await?)
    }

    async fn patched(&mut self, id: String, parent: Option<String>) -> wasmtime::Result<bool> {
        Ok(self.attempt.steps.patched(Change { id: &id, parent: parent.as_deref(), is_retired: false }).await?)
    }

    async fn retire_patch(&mut self, id: String, parent: Option<String>) -> wasmtime::Result<()> {
        self.attempt.steps.patched(Change { id: &id, parent: parent.as_deref(), is_retired: true }).await?;
        Ok(())
    }

    async fn abort(&mut self, message: String) -> wasmtime::Result<()> {
        Err(EarlyReturn(JobError::Fatal(message)).into())
    }

    async fn diverge(&mut self, message: String) -> wasmtime::Result<()> {
        Err(Refusal::Diverged(message).into())
    }

    async fn wait_for_first(&mut self, waits: Vec<wit::Wait>) -> wasmtime::Result<wit::FirstWait> {
        let waits: Vec<Wait> = waits.into_iter().map(Wait::from).collect();
        let delay = match self.attempt.steps.wait(&waits, WaitMode::Suspend).await? {
            Waited::Done(first) => return Ok(first.into()),
            Waited::Suspend(delay) => delay,
        };
        if let Some(index) = shortest_sleep(&waits)
            && self.attempt.steps.skip_sleep(&waits[index].name).await?
        {
            let left = jobq_duration::format(delay);
            self.attempt.output.log("info", format!("skipped the remaining {left} of sleep `{}`", waits[index].name));
            return Ok(FirstWait { index, outcome: WaitOutcome::Elapsed }.into());
        }
        self.attempt.is_suspended = true;
        Err(EarlyReturn(JobError::Snooze(super::millis(delay))).into())
    }

    async fn poll_waits(&mut self, waits: Vec<wit::Wait>) -> wasmtime::Result<wit::Polled> {
        let waits: Vec<Wait> = waits.into_iter().map(Wait::from).collect();
        Ok(match self.attempt.steps.wait(&waits, WaitMode::Poll).await? {
            Waited::Done(first) => {
                self.files.emptied.note_outcome();
                wit::Polled::Over(first.into())
            }
            Waited::Suspend(delay) => wit::Polled::Pending(super::millis(delay)),
        })
    }
}

fn shortest_sleep(waits: &[Wait]) -> Option<usize> {
    let sleep = |(index, wait): (usize, &Wait)| match wait.condition {
        WaitFor::Sleep(duration) => Some((duration, index)),
        WaitFor::Signal { .. } | WaitFor::Jobs(_) | WaitFor::Backoff => None,
    };
    waits.iter().enumerate().filter_map(sleep).min().map(|(_, index)| index)
}

impl From<StepState> for wit::StepState {
    fn from(state: StepState) -> Self {
        match state {
            StepState::Open { earlier_tries } => Self::Open(earlier_tries),
            StepState::Finished(value) => Self::Finished(value),
            StepState::Failed(failure) => Self::Failed(failure.into()),
            StepState::Backoff => Self::Backoff,
        }
    }
}

impl From<StepFailure> for wit::Failure {
    fn from(StepFailure { name, message, code, status }: StepFailure) -> Self {
        Self { name, message, code, status }
    }
}

impl From<wit::Failure> for StepFailure {
    fn from(wit::Failure { name, message, code, status }: wit::Failure) -> Self {
        Self { name, message, code, status }
    }
}

impl From<wit::Retry> for StepRetry {
    fn from(retry: wit::Retry) -> Self {
        match retry {
            wit::Retry::Backoff => Self::Backoff,
            wit::Retry::After(delay_ms) => Self::After(Duration::from_millis(delay_ms)),
            wit::Retry::Snooze(delay_ms) => Self::Snooze(Duration::from_millis(delay_ms)),
            wit::Retry::Never => Self::Never,
        }
    }
}

impl From<wit::Wait> for Wait {
    fn from(wit::Wait { name, condition }: wit::Wait) -> Self {
        let condition = match condition {
            wit::Condition::Sleep(duration_ms) => WaitFor::Sleep(Duration::from_millis(duration_ms)),
            wit::Condition::Signal(timeout_ms) => WaitFor::Signal { timeout: timeout_ms.map(Duration::from_millis) },
            wit::Condition::Jobs(ids) => WaitFor::Jobs(ids),
            wit::Condition::Backoff => WaitFor::Backoff,
        };
        Self { name, condition }
    }
}

impl From<FirstWait> for wit::FirstWait {
    fn from(FirstWait { index, outcome }: FirstWait) -> Self {
        let outcome = match outcome {
            WaitOutcome::Elapsed => wit::WaitOutcome::Elapsed,
            WaitOutcome::Signal(value) => wit::WaitOutcome::Signal(value),
            WaitOutcome::TimedOut => wit::WaitOutcome::TimedOut,
            WaitOutcome::Jobs(jobs) => wit::WaitOutcome::Jobs(jobs.into_iter().map(FinishedJob::from).collect()),
        };
        Self { index: u32::try_from(index).unwrap_or(u32::MAX), outcome }
    }
}

impl From<AwaitedJob> for FinishedJob {
    fn from(AwaitedJob { id, status, result, error }: AwaitedJob) -> Self {
        let status = match status {
            FinalStatus::Completed => WitStatus::Completed,
            FinalStatus::Dead => WitStatus::Dead,
            FinalStatus::Cancelled => WitStatus::Cancelled,
        };
        Self { id, status, result: result.map(|json| json.get().to_owned()), error }
    }
}
