//! Steps for external workers. No state is kept in memory, so any daemon can handle a request.

use jobq_queue::{HeldJob, Lease, LeaseState, StepBegin, StepFinish, StepWrite, StoreError};
use jobq_sandbox::{StartedStep, StepError, StepLimits};

use super::workers::{ExternalWorkers, LeaseEndReason};
use crate::machine::steps::{Begin, StepCache};

/// The response to a call about a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepResponse<T> {
    /// It is written, or was before.
    Done(T),
    /// Nothing was written: the lease is over.
    LeaseEnded(LeaseEndReason),
    /// Nothing was written, for this reason.
    Refused(String),
}

impl ExternalWorkers {
    /// Begins a step, or returns what an earlier attempt stored.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn begin_step(&self, lease: &Lease, name: &str) -> Result<StepResponse<StartedStep>, StoreError> {
        if !(1..=StepLimits::NAME).contains(&name.len()) {
            let reason = format!("the name of a step has {} bytes: expected 1 to {}", name.len(), StepLimits::NAME);
            return Ok(StepResponse::Refused(reason));
        }
        let (job, mut cache) = match self.steps_of(lease).await? {
            Ok(found) => found,
            Err(reason) => return Ok(StepResponse::LeaseEnded(reason)),
        };
        let (position, mut started) = match cache.begin(name) {
            Ok(Begin::Replay(value)) => {
                return Ok(StepResponse::Done(StartedStep { value: Some(value), interrupted: 0 }));
            }
            Ok(Begin::Write { position, started }) => (position, started),
            Err(error) => return Ok(StepResponse::Refused(reason(&error))),
        };
        if started.interrupted > 0 {
            // This attempt may have begun it before, and repeat the call because the response was lost.
            let steps = self.pool.store.steps(&job.id).await?;
            let step = steps.iter().find(|step| step.name == name);
            started.interrupted = step.map_or(0, |step| step.interrupted(Some(lease.token)));
        }
        let (lease, attempt, name) = (lease.clone(), job.attempt, name.to_owned());
        let begin = StepBegin { lease, attempt, digest: None, name, position };
        Ok(to_response(self.pool.store.begin_step(begin).await?, started))
    }

    /// Stores the value of a step and extends the lease. If the step has a value, that one stays.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn finish_step(&self, lease: &Lease, name: &str, value: String) -> Result<StepResponse<()>, StoreError> {
        if value.len() > StepLimits::VALUE {
            return Ok(StepResponse::Refused(reason(&StepError::TooLarge(StepLimits::VALUE as u64))));
        }
        let (_, cache) = match self.steps_of(lease).await? {
            Ok(found) => found,
            Err(reason) => return Ok(StepResponse::LeaseEnded(reason)),
        };
        match cache.finish(name, value.len()) {
            Ok(true) => {}
            Ok(false) => return Ok(StepResponse::Done(())),
            Err(error) => return Ok(StepResponse::Refused(reason(&error))),
        }
        let (lease, name, hold) = (lease.clone(), name.to_owned(), self.lease());
        let finish = StepFinish { lease, name, value: value.into_bytes(), hold };
        Ok(to_response(self.pool.store.finish_step(finish).await?, ()))
    }

    /// The job of a lease and its steps, or why the lease is over.
    async fn steps_of(&self, lease: &Lease) -> Result<Result<(HeldJob, StepCache), LeaseEndReason>, StoreError> {
        let job = match self.state(lease).await? {
            LeaseState::Held(job) => *job,
            state => return Ok(Err(LeaseEndReason::from(&state))),
        };
        let stored = if job.has_steps { self.pool.store.load_steps(lease.clone()).await? } else { Some(Vec::new()) };
        let Some(stored) = stored else { return Ok(Err(LeaseEndReason::Lost)) };
        // Such a job has no version, so that every attempt may use what earlier ones have stored.
        let (cache, _) = StepCache::load(stored, None, crate::machine::steps::StepReuse::AnyVersion);
        Ok(Ok((job, cache)))
    }
}

fn to_response<T>(write: StepWrite, value: T) -> StepResponse<T> {
    match write {
        StepWrite::Done => StepResponse::Done(value),
        StepWrite::LeaseLost => StepResponse::LeaseEnded(LeaseEndReason::Lost),
        StepWrite::NotBegun => StepResponse::Refused("the step was not begun".to_owned()),
    }
}

fn reason(error: &StepError) -> String {
    match error {
        StepError::TooLarge(limit) => format!("the value, or all values of the job together, exceed {limit} bytes"),
        StepError::TooMany(limit) => format!("the job has {limit} steps, which is the maximum"),
        StepError::Duplicate => "this attempt has begun the step before".to_owned(),
        StepError::LeaseLost => "the lease is over".to_owned(),
        StepError::Invalid(reason) => reason.clone(),
    }
}
