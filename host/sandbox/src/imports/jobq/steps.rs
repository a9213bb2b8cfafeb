//! The host's side of the `steps` interface: durable steps, sleeps and waits.

use std::time::Duration;

use crate::attempt::outcome::EarlyReturn;
use crate::attempt::state::Host;
use crate::bindings::jobq::handler::steps as wit;
use crate::bindings::jobq::handler::steps::{
    FinalStatus as WitStatus, FinishedJob, Host as StepsHost, StepError as WitError,
};
use crate::bindings::jobq::handler::types::JobError;
use crate::services::steps::{
    CaughtFailure, StartedStep, StepError, StepFailure, StepLimits, StepOrder, Wait, WaitFor, WaitMode, Waited,
};
use crate::services::waits::{AwaitedJob, FinalStatus, FirstWait, WaitOutcome};

impl StepsHost for Host {
    async fn forget(&mut self, name: String) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.forget(&name).await.map_err(WitError::from))
    }

    async fn sleep(&mut self, name: String, duration_ms: u64) -> wasmtime::Result<()> {
        let wait = Wait { name, condition: WaitFor::Sleep(Duration::from_millis(duration_ms)) };
        let Err(error) = self.first_or_suspend(std::slice::from_ref(&wait)).await? else { return Ok(()) };
        let (name, _) = self.output.secrets().redact_truncated(wait.name, StepLimits::NAME);
        let message = format!("sleep `{name}` failed: {error}");
        let error = if error == StepError::LeaseLost { JobError::Retry(message) } else { JobError::Fatal(message) };
        Err(EarlyReturn(error).into())
    }

    async fn start(&mut self, name: String) -> wasmtime::Result<Result<wit::StepState, WitError>> {
        Ok(self.steps.begin(name).await.map(wit::StepState::from).map_err(WitError::from))
    }

    async fn end(
        &mut self,
        name: String,
        outcome: wit::StepOutcome,
        ordered: bool,
    ) -> wasmtime::Result<Result<(), WitError>> {
        let order = StepOrder::of(ordered);
        let stored = match outcome {
            wit::StepOutcome::Finished(value) => self.steps.finish(&name, value, order).await,
            wit::StepOutcome::Failed(wit::Failure { message, details }) => {
                self.steps.fail(&name, StepFailure { message, details }, order).await
            }
        };
        Ok(stored.map_err(WitError::from))
    }

    async fn retry(&mut self, name: String) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.retry(&name).await.map_err(WitError::from))
    }

    async fn history(&mut self) -> wasmtime::Result<Result<Vec<String>, WitError>> {
        Ok(self.steps.history().await.map_err(WitError::from))
    }

    async fn wait_for_first(&mut self, waits: Vec<wit::Wait>) -> wasmtime::Result<Result<wit::FirstWait, WitError>> {
        let waits: Vec<Wait> = waits.into_iter().map(Wait::from).collect();
        Ok(self.first_or_suspend(&waits).await?.map(wit::FirstWait::from).map_err(WitError::from))
    }

    async fn poll_waits(&mut self, waits: Vec<wit::Wait>) -> wasmtime::Result<Result<wit::Polled, WitError>> {
        let waits: Vec<Wait> = waits.into_iter().map(Wait::from).collect();
        Ok(match self.steps.wait(&waits, WaitMode::Poll).await {
            Ok(Waited::Done(first)) => Ok(wit::Polled::Over(first.into())),
            Ok(Waited::Suspend(delay)) => Ok(wit::Polled::Pending(super::millis(delay))),
            Err(error) => Err(error.into()),
        })
    }
}

impl Host {
    /// Returns the first of `waits` that is over. If none is, ends the attempt with a snooze instead.
    async fn first_or_suspend(&mut self, waits: &[Wait]) -> wasmtime::Result<Result<FirstWait, StepError>> {
        let delay = match self.steps.wait(waits, WaitMode::Suspend).await {
            Ok(Waited::Done(first)) => return Ok(Ok(first)),
            Ok(Waited::Suspend(delay)) => delay,
            Err(error) => return Ok(Err(error)),
        };
        if let Some(index) = shortest_sleep(waits) {
            let name = &waits[index].name;
            match self.steps.skip_sleep(name).await {
                Ok(false) => {}
                Ok(true) => {
                    let left = jobq_duration::format(delay);
                    self.output.log("info", format!("skipped the remaining {left} of sleep `{name}`"));
                    return Ok(Ok(FirstWait { index, outcome: WaitOutcome::Elapsed }));
                }
                Err(error) => return Ok(Err(error)),
            }
        }
        Err(EarlyReturn(JobError::Snooze(super::millis(delay))).into())
    }
}

fn shortest_sleep(waits: &[Wait]) -> Option<usize> {
    let sleep = |(index, wait): (usize, &Wait)| match wait.condition {
        WaitFor::Sleep(duration) => Some((duration, index)),
        WaitFor::Signal { .. } | WaitFor::Jobs(_) => None,
    };
    waits.iter().enumerate().filter_map(sleep).min().map(|(_, index)| index)
}

impl From<StartedStep> for wit::StepState {
    fn from(StartedStep { value, failure, interrupted }: StartedStep) -> Self {
        if let Some(value) = value {
            return Self::Finished(value);
        }
        let Some(CaughtFailure { failure, caught_by }) = failure else { return Self::Open(interrupted) };
        let failure = wit::Failure { message: failure.message, details: failure.details };
        Self::Failed(wit::CaughtFailure { failure, caught_by })
    }
}

impl From<wit::Wait> for Wait {
    fn from(wit::Wait { name, condition }: wit::Wait) -> Self {
        let condition = match condition {
            wit::Condition::Sleep(duration_ms) => WaitFor::Sleep(Duration::from_millis(duration_ms)),
            wit::Condition::Signal(timeout_ms) => WaitFor::Signal { timeout: timeout_ms.map(Duration::from_millis) },
            wit::Condition::Jobs(ids) => WaitFor::Jobs(ids),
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

impl From<StepError> for WitError {
    fn from(error: StepError) -> Self {
        match error {
            StepError::TooLarge(limit) => Self::TooLarge(limit),
            StepError::TooMany(limit) => Self::TooMany(limit),
            StepError::Duplicate => Self::Duplicate,
            StepError::LeaseLost => Self::LeaseLost,
            StepError::Invalid(reason) => Self::Invalid(reason),
        }
    }
}
