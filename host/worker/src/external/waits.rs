//! Sleeps and waits for external workers.
//!
//! The daemon can't stop a handler that runs in another process, so the request that suspends a job also ends the
//! attempt. Even a handler that ignores the response then no longer holds its lease.

use std::time::Duration;

use jobq_queue::{Lease, StepWait, WriteContext};
use jobq_sandbox::{FirstWait, OtherWaits, StepError, StepLimits, Wait, WaitFor, WaitMode, Waited};

use super::continuation::{self, WorkerState};
use super::steps::{Checked, Request, StepRequestError, is_suspended};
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
        worker: WorkerState<'_>,
    ) -> Result<Waited<FirstWait>, StepRequestError> {
        match (self.first_over(context, lease, waits, mode, worker).await, mode) {
            (Ok(Waited::Suspend(delay)), WaitMode::Suspend) => {
                if self.report(context, lease, Report::Snoozed(delay)).await? == Reported::Recorded {
                    return Ok(Waited::Suspend(delay));
                }
            }
            (Err(StepRequestError::LeaseEnded(_) | StepRequestError::Continued), WaitMode::Suspend) => {}
            (waited, _) => return waited,
        }
        match self.state(lease).await? {
            // The job continues in a new attempt, or the worker is repeating a request whose response was lost.
            state if is_suspended(&state) => Ok(Waited::Suspend(Duration::ZERO)),
            state => Err(StepRequestError::LeaseEnded(LeaseEndReason::from(&state))),
        }
    }

    async fn first_over(
        &self,
        context: &WriteContext,
        lease: &Lease,
        waits: &[Wait],
        mode: WaitMode,
        worker: WorkerState<'_>,
    ) -> Result<Waited<FirstWait>, StepRequestError> {
        let job = self.held_job(lease).await?;
        let waited = self.try_wait(Request { context, lease, job: &job }, waits, mode, worker).await;
        let decoded = waited.and_then(|waited| Ok(waited.decode(waits, mode)?));
        self.end_if_refused(context, lease, &job, decoded, "wait", &Wait::names(waits)).await
    }

    async fn try_wait(
        &self,
        request: Request<'_>,
        waits: &[Wait],
        mode: WaitMode,
        worker: WorkerState<'_>,
    ) -> Checked<Waited> {
        let Request { context, lease, job } = request;
        StepLimits::check_waits(waits)?;
        if let [only] = waits
            && let Some(stored) = self.stored_step(job, &only.name).await?
            && let Some(value) = stored.value
        {
            return Ok(Waited::Done((0, value)));
        }

        let records = self.step_records(job).await?;
        replay(&records, lease, worker.reached).wait(waits)?;

        let now = self.pool.store.now();
        let reason = continuation::reason(job, lease, &records, worker, now);
        let is_due = |wait: &Wait| !continuation::is_backing_off(&records, &wait.name, now);
        let held_back = |wait: &Wait| if wait.condition == WaitFor::Backoff && is_due(wait) { reason } else { None };
        let others = OtherWaits::select(waits, mode, held_back)?;
        if others.waits.is_empty() {
            return Ok(Waited::Suspend(WaitMode::POLL_INTERVAL));
        }

        let steps = StepCache::without_outcomes(&records);
        let suspends = mode == WaitMode::Suspend;
        let request = StepWait {
            lease: lease.clone(),
            attempt: job.attempt,
            digest: None,
            waits: named_waits(&others.waits, &steps)?,
            readable: JobTypeOptions::of_attempt(job).read_results,
            max_size: steps.room(),
            suspends,
        };
        let waited = others.reply(waited(self.pool.store.wait(context, request).await?)?);
        if suspends && matches!(waited, Waited::Suspend(_)) && worker.follows_enqueue {
            return Err(StepError::UncommittedFollowUp.into());
        }
        Ok(waited)
    }
}
