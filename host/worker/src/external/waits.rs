//! Sleeps and waits for external workers.
//!
//! The daemon can't stop a handler that runs in another process, so the request that begins a wait also ends the
//! attempt. Even a handler that ignores the response then no longer holds its lease.

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_queue::{JobType, Lease, LeaseState, Outcome, StepBegin, StepFinish, StepWait, StoreError, Timestamp};
use jobq_sandbox::{AwaitedJob, StepError, StepLimits, WaitFor, Waited, wake_up_time};

use super::steps::StepResponse;
use super::workers::{ExternalWorkers, LeaseEndReason, Report, Reported};
use crate::JobTypeOptions;
use crate::attempt::steps::written;
use crate::attempt::wait;
use crate::machine::steps::Begin;

/// Why a request to sleep or wait failed.
enum Failure {
    Store(StoreError),
    Step(StepError),
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl From<StepError> for Failure {
    fn from(error: StepError) -> Self {
        Self::Step(error)
    }
}

/// The step that a request names.
enum Found {
    /// The step has finished with this value.
    Finished(Vec<u8>),
    /// The step has no value yet. `room` is how many more bytes of step values the job may store, and
    /// `readable` has the types whose results it may read.
    Open { readable: BTreeSet<JobType>, step: StepBegin, room: usize },
}

/// The calls that an external worker makes when its handler sleeps or waits. It can safely repeat any of them.
///
/// If the sleep or wait isn't over, the method ends the attempt as snoozed and responds with `Done(None)`.
impl ExternalWorkers {
    /// Sleeps for `duration`, counted from the first call.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn sleep(
        &self,
        lease: &Lease,
        name: &str,
        duration: Duration,
    ) -> Result<StepResponse<Option<()>>, StoreError> {
        let waited = async {
            let value = match self.find_step(lease, name).await? {
                Found::Finished(value) => value,
                Found::Open { step, .. } => self.store_sleep(step, duration).await?,
            };
            let wake_up = Timestamp::from_millis(wake_up_time(&value)?.try_into().unwrap_or(i64::MAX));
            Ok(match wake_up.since(self.pool.store.now()) {
                Duration::ZERO => Waited::Done(()),
                left => Waited::Suspend(left),
            })
        };
        self.respond(lease, waited.await).await
    }

    /// Waits for the signal `name`. The outcome is its value as JSON text, or `None` if the wait timed out.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn wait_for_signal(
        &self,
        lease: &Lease,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<StepResponse<Option<Option<String>>>, StoreError> {
        let waited = async { Ok(self.wait(lease, name, &WaitFor::Signal { timeout }).await?.into_signal()?) };
        self.respond(lease, waited.await).await
    }

    /// Waits for other jobs. The outcome lists them in the order of `ids`.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn wait_for_jobs(
        &self,
        lease: &Lease,
        name: &str,
        ids: &[String],
    ) -> Result<StepResponse<Option<Vec<AwaitedJob>>>, StoreError> {
        let waited = async {
            StepLimits::check_awaited(ids)?;
            Ok(self.wait(lease, name, &WaitFor::Jobs(ids.to_vec())).await?.into_jobs(ids)?)
        };
        self.respond(lease, waited.await).await
    }

    async fn find_step(&self, lease: &Lease, name: &str) -> Result<Found, Failure> {
        StepLimits::check_name(name)?;
        let (job, mut cache) = self.steps_of(lease).await?.map_err(|_| StepError::LeaseLost)?;
        Ok(match cache.begin(name)? {
            Begin::Replay(value) => Found::Finished(value),
            Begin::Write { position, .. } => {
                let lease = lease.clone();
                let attempt = job.attempt;
                let name = name.to_owned();
                let step = StepBegin { lease, attempt, digest: None, name, position };
                Found::Open { readable: JobTypeOptions::of_attempt(&job).read_results, step, room: cache.room() }
            }
        })
    }

    async fn store_sleep(&self, step: StepBegin, duration: Duration) -> Result<Vec<u8>, Failure> {
        let value = self.pool.store.now().after(duration).as_millis().to_string().into_bytes();
        let lease = step.lease.clone();
        let name = step.name.clone();
        written(self.pool.store.begin_step(step).await?)?;
        let finish = StepFinish { lease, name, value: value.clone(), follow_ups: Vec::new() };
        written(self.pool.store.finish_step(finish).await?)?;
        Ok(value)
    }

    async fn wait(&self, lease: &Lease, name: &str, wait_for: &WaitFor) -> Result<Waited, Failure> {
        let (readable, step, max_size) = match self.find_step(lease, name).await? {
            Found::Finished(value) => return Ok(Waited::Done(value)),
            Found::Open { readable, step, room } => (readable, step, room),
        };
        let condition = wait::condition(wait_for, &readable)?;
        let reply = self.pool.store.wait(StepWait { step, condition, max_size }).await?;
        Ok(wait::waited(reply)?)
    }

    /// Builds the response to a wait, and snoozes the job if the wait isn't over.
    async fn respond<T>(
        &self,
        lease: &Lease,
        waited: Result<Waited<T>, Failure>,
    ) -> Result<StepResponse<Option<T>>, StoreError> {
        match waited {
            Ok(Waited::Done(outcome)) => return Ok(StepResponse::Done(Some(outcome))),
            Ok(Waited::Suspend(delay)) => {
                if self.report(lease, Report::Snoozed(delay)).await? == Reported::Recorded {
                    return Ok(StepResponse::Done(None));
                }
            }
            Err(Failure::Step(StepError::LeaseLost)) => {}
            Err(Failure::Step(error)) => return Ok(StepResponse::Refused(error)),
            Err(Failure::Store(error)) => return Err(error),
        }
        Ok(match self.state(lease).await? {
            // The worker is repeating a request whose response was lost.
            LeaseState::Ended(Outcome::Snoozed) => StepResponse::Done(None),
            state => StepResponse::LeaseEnded(LeaseEndReason::from(&state)),
        })
    }
}
