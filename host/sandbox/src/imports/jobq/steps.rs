//! The host's side of the `steps` interface: durable steps, sleeps and waits.

use std::time::Duration;

use crate::attempt::outcome::EarlyReturn;
use crate::attempt::state::Host;
use crate::bindings::jobq::handler::steps::{
    FinalStatus as WitStatus, FinishedJob, Host as StepsHost, Started, StepError as WitError,
};
use crate::bindings::jobq::handler::types::JobError;
use crate::services::steps::{StartedStep, StepError, StepLimits, Waited};
use crate::services::waits::{AwaitedJob, FinalStatus};

impl StepsHost for Host {
    async fn begin(&mut self, name: String) -> wasmtime::Result<Result<Started, WitError>> {
        let started = self.steps.begin(name).await;
        Ok(started.map(|StartedStep { value, interrupted }| Started { value, interrupted }).map_err(WitError::from))
    }

    async fn finish(&mut self, name: String, value: Vec<u8>) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.finish(&name, value).await.map_err(WitError::from))
    }

    async fn forget(&mut self, name: String) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.forget(&name).await.map_err(WitError::from))
    }

    async fn sleep(&mut self, name: String, duration_ms: u64) -> wasmtime::Result<()> {
        let left = self.steps.sleep(&name, duration_ms).await;
        let (name, _) = self.output.secrets().redact_truncated(name, StepLimits::NAME);
        let error = match left.map(super::millis) {
            Ok(0) => return Ok(()),
            Ok(left_ms) if self.steps.skips_sleeps() => {
                let left = jobq_duration::format(Duration::from_millis(left_ms));
                self.output.log("info", format!("skipped the remaining {left} of sleep `{name}`"));
                return Ok(());
            }
            Ok(left_ms) => JobError::Snooze(left_ms),
            Err(error @ StepError::LeaseLost) => JobError::Retry(format!("sleep `{name}` failed: {error}")),
            Err(error) => JobError::Fatal(format!("sleep `{name}` failed: {error}")),
        };
        Err(EarlyReturn(error).into())
    }

    async fn wait_for_signal(
        &mut self,
        name: String,
        timeout_ms: Option<u64>,
    ) -> wasmtime::Result<Result<Option<String>, WitError>> {
        return_or_suspend(self.steps.wait_for_signal(&name, timeout_ms.map(Duration::from_millis)).await)
    }

    async fn wait_for_jobs(
        &mut self,
        name: String,
        ids: Vec<String>,
    ) -> wasmtime::Result<Result<Vec<FinishedJob>, WitError>> {
        let jobs = return_or_suspend(self.steps.wait_for_jobs(&name, &ids).await)?;
        Ok(jobs.map(|jobs| jobs.into_iter().map(FinishedJob::from).collect()))
    }
}

/// Returns the outcome of a wait to the guest. If the wait isn't over, ends the attempt with a snooze instead.
fn return_or_suspend<T>(waited: Result<Waited<T>, StepError>) -> wasmtime::Result<Result<T, WitError>> {
    match waited {
        Ok(Waited::Done(outcome)) => Ok(Ok(outcome)),
        Ok(Waited::Suspend(delay)) => Err(EarlyReturn(JobError::Snooze(super::millis(delay))).into()),
        Err(error) => Ok(Err(error.into())),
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
