//! Sleeps and waits for external workers.
//!
//! The daemon can't stop a handler that runs in another process, so the request that suspends a job also ends the
//! attempt. Even a handler that ignores the response then no longer holds its lease.

use std::time::Duration;

use jobq_queue::{HeldJob, Lease, LeaseState, Outcome, StepWait, WriteContext};
use jobq_sandbox::{FirstWait, StepLimits, Wait, WaitMode, Waited};

use super::steps::{Checked, StepRequestError};
use super::workers::{ExternalWorkers, LeaseEndReason, Report, Reported};
use crate::JobTypeOptions;
use crate::attempt::steps::{named_waits, waited};
use crate::machine::steps::{StepCache, replay};

impl ExternalWorkers {
    /// Returns the first of `waits` that is over. If none is and `mode` says so, ends the attempt as snoozed. The call
    /// can safely be repeated.
    ///
    /// # Errors
    ///
    /// Fails like [`begin_step`](Self::begin_step), which also explains `reached`.
    pub async fn wait(
        &self,
        context: &WriteContext,
        lease: &Lease,
        waits: &[Wait],
        mode: WaitMode,
        reached: &[String],
    ) -> Result<Waited<FirstWait>, StepRequestError> {
        match (self.first_over(context, lease, waits, mode, reached).await, mode) {
            (Ok(Waited::Suspend(delay)), WaitMode::Suspend) => {
                if self.report(context, lease, Report::Snoozed(delay)).await? == Reported::Recorded {
                    return Ok(Waited::Suspend(delay));
                }
            }
            (Err(StepRequestError::LeaseEnded(_)), WaitMode::Suspend) => {}
            (waited, _) => return waited,
        }
        match self.state(lease).await? {
            // The worker is repeating a request whose response was lost.
            LeaseState::Ended(Outcome::Snoozed) => Ok(Waited::Suspend(Duration::ZERO)),
            state => Err(StepRequestError::LeaseEnded(LeaseEndReason::from(&state))),
        }
    }

    async fn first_over(
        &self,
        context: &WriteContext,
        lease: &Lease,
        waits: &[Wait],
        mode: WaitMode,
        reached: &[String],
    ) -> Result<Waited<FirstWait>, StepRequestError> {
        let job = self.held_job(lease).await?;
        let waited = self.try_wait(context, lease, &job, waits, mode, reached).await;
        let decoded = waited.and_then(|waited| Ok(waited.decode(waits, mode)?));
        self.end_if_refused(context, lease, &job, decoded, "wait", &Wait::names(waits)).await
    }

    async fn try_wait(
        &self,
        context: &WriteContext,
        lease: &Lease,
        job: &HeldJob,
        waits: &[Wait],
        mode: WaitMode,
        reached: &[String],
    ) -> Checked<Waited> {
        StepLimits::check_waits(waits)?;
        if let [only] = waits
            && let Some(stored) = self.stored_step(job, &only.name).await?
            && let Some(value) = stored.value
        {
            return Ok(Waited::Done((0, value)));
        }

        let records = self.step_records(job).await?;
        replay(&records, lease, reached).wait(waits)?;
        let steps = StepCache::without_outcomes(&records);
        let request = StepWait {
            lease: lease.clone(),
            attempt: job.attempt,
            digest: None,
            waits: named_waits(waits, &steps)?,
            readable: JobTypeOptions::of_attempt(job).read_results,
            max_size: steps.room(),
            suspends: mode == WaitMode::Suspend,
        };
        Ok(waited(self.pool.store.wait(context, request).await?)?)
    }
}
