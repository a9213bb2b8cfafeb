//! Steps for external workers. No state is kept in memory, so any daemon can handle a request.
//!
//! A request reads only the steps that it names, so that a replay takes linear time. A write also has the database add
//! up the job's steps, in order to enforce their limits.

use jobq_queue::{HeldJob, Lease, LeaseState, NewJob, StepBegin, StepFail, StepFinish, StoreError, StoredStep};
use jobq_sandbox::{StartedStep, StepError, StepFailure, StepLimits, StepOrder};

use super::workers::{ExternalWorkers, LeaseEndReason, in_trace_of};
use crate::attempt::record::with_follow_ups;
use crate::attempt::steps::written;
use crate::machine::steps::{StepCache, caught_failure};

/// Why a request about a step wrote nothing.
#[derive(Debug, thiserror::Error)]
pub enum StepRequestError {
    /// The lease is over.
    #[error("the lease is over")]
    LeaseEnded(LeaseEndReason),
    /// The request is refused, for this reason.
    #[error(transparent)]
    Refused(StepError),
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<StepError> for StepRequestError {
    fn from(error: StepError) -> Self {
        match error {
            StepError::LeaseLost => Self::LeaseEnded(LeaseEndReason::Lost),
            error => Self::Refused(error),
        }
    }
}

/// The calls that an external worker makes for its handler's steps. It can safely repeat any of them.
///
/// # Errors
///
/// Each fails if the lease is over, a name or value is invalid, a limit is exceeded, or the store fails.
#[expect(clippy::missing_errors_doc, reason = "the errors are documented once, above")]
impl ExternalWorkers {
    /// Begins a step, or returns what an earlier attempt stored.
    pub async fn begin_step(&self, lease: &Lease, name: &str) -> Result<StartedStep, StepRequestError> {
        StepLimits::check_name(name)?;
        let job = self.held_job(lease).await?;
        let stored = self.stored_steps(&job, vec![name.to_owned()]).await?.pop().unwrap_or_default();
        let is_of_this_attempt = stored.lease == lease.token;
        if stored.value.is_some() || stored.failure.is_some() {
            // A worker never resends `begin` for a step that it has ended, so this is a second step with the same name.
            if is_of_this_attempt {
                return Err(StepError::Duplicate.into());
            }
            return Ok(StartedStep {
                value: stored.value,
                failure: stored.failure.map(caught_failure),
                interrupted: 0,
            });
        }

        written(self.pool.store.begin_step(self.new_step(lease, &job, name).await?).await?)?;
        // This attempt has already begun the step if the worker is repeating a request whose response was lost.
        let interrupted = stored.begun.saturating_sub(is_of_this_attempt.into());
        Ok(StartedStep { interrupted, ..StartedStep::default() })
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease. Does nothing if the step already has a
    /// value.
    pub async fn finish_step(
        &self,
        lease: &Lease,
        name: &str,
        value: String,
        follow_ups: Vec<NewJob>,
        order: StepOrder,
    ) -> Result<(), StepRequestError> {
        StepLimits::check_value(value.as_bytes())?;
        let job = self.held_job(lease).await?;
        if !self.step_cache(&job, vec![name.to_owned()]).await?.finish(name, value.len())? {
            return Ok(());
        }
        let follow_ups = in_trace_of(&job, follow_ups);
        let finish = StepFinish {
            lease: lease.clone(),
            name: name.to_owned(),
            value: value.into_bytes(),
            follow_ups: follow_ups.clone(),
            is_ordered: order == StepOrder::Ordered,
        };
        Ok(written(with_follow_ups(&self.pool, &follow_ups, self.pool.store.finish_step(finish)).await?)?)
    }

    /// Stores that a step has failed. Does nothing if the step has already ended.
    pub async fn fail_step(
        &self,
        lease: &Lease,
        name: &str,
        failure: StepFailure,
        order: StepOrder,
    ) -> Result<(), StepRequestError> {
        StepLimits::check_name(name)?;
        let job = self.held_job(lease).await?;
        let step = self.new_step(lease, &job, name).await?;
        let StepFailure { message, details } = failure.within_limits();
        let request = StepFail { step, error: message, details, is_ordered: order == StepOrder::Ordered };
        Ok(written(self.pool.store.fail_step(request).await?)?)
    }

    /// Lets the next attempt run a failed step again.
    pub async fn retry_step(&self, lease: &Lease, name: &str) -> Result<(), StepRequestError> {
        StepLimits::check_name(name)?;
        self.held_job(lease).await?;
        Ok(written(self.pool.store.retry_steps(lease.clone(), vec![name.to_owned()]).await?)?)
    }

    /// Returns the names of the waits and the ordered steps whose outcomes are replayed, in the order in which they
    /// ended.
    pub async fn step_history(&self, lease: &Lease) -> Result<Vec<String>, StepRequestError> {
        let job = self.held_job(lease).await?;
        let mut steps = if job.has_steps { self.pool.store.steps(&job.id).await? } else { Vec::new() };
        steps.retain(|step| step.turn.is_some() && step.is_replayed());
        steps.sort_by_key(|step| step.turn);
        Ok(steps.into_iter().map(|step| step.name).collect())
    }
}

impl ExternalWorkers {
    /// Returns whether the attempt has ended or, if `step` is given, that step has finished.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn has_ended(&self, lease: &Lease, step: Option<&str>) -> Result<bool, StoreError> {
        let LeaseState::Held(job) = self.state(lease).await? else { return Ok(true) };
        let stored = self.stored_steps(&job, step.into_iter().map(str::to_owned).collect()).await?;
        Ok(stored.iter().any(|step| step.value.is_some()))
    }

    pub(super) async fn held_job(&self, lease: &Lease) -> Result<HeldJob, StepRequestError> {
        match self.state(lease).await? {
            LeaseState::Held(job) => Ok(*job),
            state => Err(StepRequestError::LeaseEnded(LeaseEndReason::from(&state))),
        }
    }

    pub(super) async fn stored_steps(&self, job: &HeldJob, names: Vec<String>) -> Result<Vec<StoredStep>, StoreError> {
        if job.has_steps { self.pool.store.step_values(&job.id, names).await } else { Ok(Vec::new()) }
    }

    /// Reads the steps with these `names`, and what the job's limits depend on.
    pub(super) async fn step_cache(&self, job: &HeldJob, names: Vec<String>) -> Result<StepCache, StoreError> {
        if !job.has_steps {
            return Ok(StepCache::default());
        }
        let named = self.pool.store.step_values(&job.id, names).await?;
        Ok(StepCache::partial(named, self.pool.store.step_totals(&job.id).await?))
    }

    async fn new_step(&self, lease: &Lease, job: &HeldJob, name: &str) -> Result<StepBegin, StepRequestError> {
        let position = self.step_cache(job, vec![name.to_owned()]).await?.positions([name].into_iter())?[0];
        Ok(StepBegin { lease: lease.clone(), attempt: job.attempt, digest: None, name: name.to_owned(), position })
    }
}
