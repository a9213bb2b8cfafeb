//! Steps for external workers. No state is kept in memory, so any daemon can handle a request.

use jobq_queue::{HeldJob, Lease, LeaseState, NewJob, StepBegin, StepFinish, StepWrite, StoreError};
use jobq_sandbox::{StartedStep, StepError, StepLimits};

use super::workers::{ExternalWorkers, LeaseEndReason, in_trace_of};
use crate::attempt::record::with_follow_ups;
use crate::machine::steps::{Begin, StepCache, StepReuse};

/// The response to a request about a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepResponse<T> {
    /// The write succeeded, now or in an earlier request.
    Done(T),
    /// Nothing was written: the lease is over.
    LeaseEnded(LeaseEndReason),
    /// Nothing was written, for this reason.
    Refused(StepError),
}

impl ExternalWorkers {
    /// Begins a step, or returns what an earlier attempt stored.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn begin_step(&self, lease: &Lease, name: &str) -> Result<StepResponse<StartedStep>, StoreError> {
        if let Err(error) = StepLimits::check_name(name) {
            return Ok(StepResponse::Refused(error));
        }
        let (job, mut cache) = match self.steps_of(lease).await? {
            Ok(found) => found,
            Err(reason) => return Ok(StepResponse::LeaseEnded(reason)),
        };

        let stored = if job.has_steps { self.pool.store.steps(&job.id).await? } else { Vec::new() };
        let stored = stored.iter().find(|step| step.name == name);
        let (position, mut started) = match cache.begin(name) {
            // The step was finished by this attempt, not by an earlier one. A worker never resends `begin` for a step
            // that it has finished, so this request must be for a second step with the same name.
            Ok(Begin::Replay(_)) if stored.is_some_and(|step| step.lease == lease.token) => {
                return Ok(StepResponse::Refused(StepError::Duplicate));
            }
            Ok(Begin::Replay(value)) => {
                return Ok(StepResponse::Done(StartedStep { value: Some(value), interrupted: 0 }));
            }
            Ok(Begin::Write { position, started }) => (position, started),
            Err(error) => return Ok(StepResponse::Refused(error)),
        };

        // `interrupted` is the number of earlier attempts that began the step without finishing it, so leave out the
        // current attempt. It may have begun the step already, if the worker is repeating a request whose response was
        // lost.
        started.interrupted = stored.map_or(0, |step| step.interrupted(Some(lease.token)));
        let lease = lease.clone();
        let attempt = job.attempt;
        let name = name.to_owned();
        let begin = StepBegin { lease, attempt, digest: None, name, position };
        Ok(to_response(self.pool.store.begin_step(begin).await?, started))
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease. Does nothing if the step already has a
    /// value.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn finish_step(
        &self,
        lease: &Lease,
        name: &str,
        value: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<StepResponse<()>, StoreError> {
        if let Err(error) = StepLimits::check_value(value.as_bytes()) {
            return Ok(StepResponse::Refused(error));
        }
        let (job, cache) = match self.steps_of(lease).await? {
            Ok(found) => found,
            Err(reason) => return Ok(StepResponse::LeaseEnded(reason)),
        };

        match cache.finish(name, value.len()) {
            Ok(true) => {}
            Ok(false) => return Ok(StepResponse::Done(())),
            Err(error) => return Ok(StepResponse::Refused(error)),
        }
        let lease = lease.clone();
        let name = name.to_owned();
        let follow_ups = in_trace_of(&job, follow_ups);
        let finish = StepFinish { lease, name, value: value.into_bytes(), follow_ups: follow_ups.clone() };
        let written = with_follow_ups(&self.pool, &follow_ups, self.pool.store.finish_step(finish)).await?;
        Ok(to_response(written, ()))
    }

    /// Returns whether the attempt has ended or, if `step` is given, that step has finished.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn has_ended(&self, lease: &Lease, step: Option<&str>) -> Result<bool, StoreError> {
        let Ok((_, cache)) = self.steps_of(lease).await? else { return Ok(true) };
        Ok(step.is_some_and(|name| cache.finish(name, 0) == Ok(false)))
    }

    /// Loads the job of a lease and its steps, or returns why the lease is over.
    pub(super) async fn steps_of(
        &self,
        lease: &Lease,
    ) -> Result<Result<(HeldJob, StepCache), LeaseEndReason>, StoreError> {
        let job = match self.state(lease).await? {
            LeaseState::Held(job) => *job,
            state => return Ok(Err(LeaseEndReason::from(&state))),
        };
        let stored = if job.has_steps { self.pool.store.load_steps(lease.clone()).await? } else { Some(Vec::new()) };
        let Some(stored) = stored else { return Ok(Err(LeaseEndReason::Lost)) };
        // An external handler has no version, so every attempt may reuse what earlier attempts have stored.
        let (cache, _) = StepCache::load(stored, None, StepReuse::AnyVersion);
        Ok(Ok((job, cache)))
    }
}

fn to_response<T>(write: StepWrite, value: T) -> StepResponse<T> {
    match write {
        StepWrite::Done => StepResponse::Done(value),
        StepWrite::LeaseLost => StepResponse::LeaseEnded(LeaseEndReason::Lost),
        StepWrite::NotBegun => StepResponse::Refused(StepError::Invalid("the step was not begun".to_owned())),
    }
}
