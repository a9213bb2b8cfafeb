//! Sleeps and waits for external workers.
//!
//! The daemon can't stop a handler that runs in another process, so the request that suspends a job also ends the
//! attempt. Even a handler that ignores the response then no longer holds its lease.

use std::time::Duration;

use jobq_queue::{Lease, LeaseState, Outcome, StepWait};
use jobq_sandbox::{FirstWait, StepLimits, Wait, WaitMode, Waited};

use super::steps::StepRequestError;
use super::workers::{ExternalWorkers, LeaseEndReason, Report, Reported};
use crate::JobTypeOptions;
use crate::attempt::wait;

impl ExternalWorkers {
    /// Returns the first of `waits` that is over. If none is and `mode` says so, ends the attempt as snoozed. The call
    /// can safely be repeated.
    ///
    /// # Errors
    ///
    /// Fails if the lease is over, a wait is refused, or the store fails.
    pub async fn wait(
        &self,
        lease: &Lease,
        waits: &[Wait],
        mode: WaitMode,
    ) -> Result<Waited<FirstWait>, StepRequestError> {
        StepLimits::check_waits(waits)?;
        match (self.first_over(lease, waits, mode).await, mode) {
            (Ok(Waited::Suspend(delay)), WaitMode::Suspend) => {
                if self.report(lease, Report::Snoozed(delay)).await? == Reported::Recorded {
                    return Ok(Waited::Suspend(delay));
                }
            }
            (Err(StepRequestError::LeaseEnded(_)), WaitMode::Suspend) => {}
            (waited, _) => return Ok(waited?.decode(waits, mode)?),
        }
        match self.state(lease).await? {
            // The worker is repeating a request whose response was lost.
            LeaseState::Ended(Outcome::Snoozed) => Ok(Waited::Suspend(Duration::ZERO)),
            state => Err(StepRequestError::LeaseEnded(LeaseEndReason::from(&state))),
        }
    }

    async fn first_over(&self, lease: &Lease, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepRequestError> {
        let job = self.held_job(lease).await?;
        if let [only] = waits
            && let Some(stored) = self.stored_steps(&job, vec![only.name.clone()]).await?.pop()
            && stored.turn.is_some()
            && let Some(value) = stored.value
        {
            return Ok(Waited::Done((0, value)));
        }

        let steps = self.step_cache(&job, waits.iter().map(|wait| wait.name.clone()).collect()).await?;
        let request = StepWait {
            lease: lease.clone(),
            attempt: job.attempt,
            digest: None,
            waits: wait::named_waits(waits, &steps)?,
            readable: JobTypeOptions::of_attempt(&job).read_results,
            max_size: steps.room(),
            suspends: mode == WaitMode::Suspend,
        };
        Ok(wait::waited(self.pool.store.wait(request).await?)?)
    }
}
