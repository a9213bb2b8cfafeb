//! The steps and waits of a running job, and when a failed step is tried again.
//!
//! The steps are loaded on first use, and each write completes before the guest continues.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use async_trait::async_trait;
use jobq_queue::{
    Claimed, Digest, Id, JobType, Lease, NamedWait, NextTry, Outcome, Resumed, StepBegin, StepFail, StepFinish,
    StepWait, StepWrite, StoreError, Tries, WaitCondition, WaitReply, WriteContext,
};
use jobq_sandbox::{
    RecordedStep, StepError, StepFailure, StepRetry, StepState, Steps, Wait, WaitFor, WaitMode, Waited,
};
use tokio::sync::Mutex;

use super::database_waits::DatabaseWaits;
use super::outbox::Outbox;
use super::record::{Past, with_follow_ups};
use super::room;
use crate::machine::steps::{Next, StepCache, recorded};
use crate::retry::retry_transient;
use crate::state::PoolState;
use crate::{JobTypeOptions, JobTypes};

/// The steps of one attempt.
pub(crate) struct JobSteps {
    pool: Arc<PoolState>,
    outbox: Arc<Outbox>,
    database_waits: DatabaseWaits,
    id: Id,
    job_type: JobType,
    lease: Lease,
    attempt: u32,
    /// The job's own maximum number of attempts.
    max_attempts: Option<u32>,
    /// The most tries that a step may ask for.
    max_tries: u32,
    resumed: Resumed,
    digest: Option<Digest>,
    type_options: Arc<JobTypeOptions>,
    /// Whether earlier attempts have stored steps.
    has_stored: bool,
    /// Whether any of those was written by another version of the handler.
    has_other_version: AtomicBool,
    cache: Mutex<StepCache>,
}

impl JobSteps {
    pub(crate) fn new(
        pool: Arc<PoolState>,
        outbox: Arc<Outbox>,
        job: &Claimed,
        digest: Option<Digest>,
        job_types: &JobTypes,
        database_waits: DatabaseWaits,
    ) -> Self {
        let resolved = job_types.resolve(job.job_type.as_str());
        Self {
            pool,
            outbox,
            database_waits,
            id: job.id.clone(),
            job_type: job.job_type.clone(),
            lease: job.lease.clone(),
            attempt: job.attempt,
            max_attempts: job.max_attempts,
            max_tries: resolved.ceiling().map_or(u32::MAX, |(_, ceiling)| ceiling.options.policy.max_attempts),
            resumed: job.resumed,
            digest,
            type_options: resolved.options.clone(),
            has_stored: job.has_steps,
            has_other_version: AtomicBool::new(false),
            cache: Mutex::default(),
        }
    }

    /// Returns whether this attempt or an earlier one has stored a step.
    pub(crate) async fn has_any(&self) -> bool {
        self.has_stored || !self.cache.lock().await.is_empty()
    }

    /// Returns what decides the job's fate, once the handler has ended.
    pub(crate) async fn past(&self, may_have_acted: bool) -> Past {
        let mut resumed = self.resumed;
        if self.cache.lock().await.has_progressed() {
            resumed.forgiven = self.attempt.saturating_sub(1);
        }
        let is_own_history = self.digest.is_some() && !self.has_other_version.load(Ordering::Relaxed);
        Past { max_attempts: self.max_attempts, resumed, is_own_history, may_have_acted }
    }

    /// Repeats a call to the store while it fails transiently, because a locked database or a full disk must not end
    /// the attempt. If the lease is lost meanwhile, the guest is stopped, which drops this future.
    async fn retried<T, F>(&self, what: &str, call: impl Fn() -> F) -> Result<T, StepError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let mut waiting = None;
        let report = |error: &StoreError| {
            // A refusal is the guest's mistake, and says nothing about the health of the store.
            if !matches!(error, StoreError::Refused(_)) {
                self.pool.health.store_failed(format_args!("{what} of job {}", self.id), error);
            }
            if matches!(error, StoreError::Full(_)) {
                waiting
                    .get_or_insert_with(|| (self.pool.attempts.wait_for_room(), self.database_waits.pause_for_room()));
            }
        };
        self.database_waits.wait_for(retry_transient(call, report)).await.map_err(step_error)
    }

    fn begin_request(&self, name: &str, parent: Option<&str>, position: u32) -> StepBegin {
        StepBegin {
            lease: self.lease.clone(),
            attempt: self.attempt,
            digest: self.digest,
            name: name.to_owned(),
            parent: parent.map(str::to_owned),
            position,
        }
    }
}

#[async_trait]
impl Steps for JobSteps {
    async fn recorded(&self) -> Result<Vec<RecordedStep>, StepError> {
        if !self.has_stored {
            return Ok(Vec::new());
        }
        let load = || self.pool.store.load_steps(self.lease.clone());
        let stored = self.retried("load the steps", load).await?.ok_or(StepError::LeaseLost)?;
        let records: Vec<_> = stored.iter().map(|step| step.record.clone()).collect();
        let mut steps = recorded(&records, None);
        for (step, stored) in steps.iter_mut().zip(&stored) {
            step.file_changes.clone_from(&stored.file_changes);
        }
        self.has_other_version.store(stored.iter().any(|step| step.record.digest != self.digest), Ordering::Relaxed);
        *self.cache.lock().await = StepCache::load(stored);
        Ok(steps)
    }

    async fn begin(&self, name: &str, parent: Option<&str>) -> Result<StepState, StepError> {
        let mut cache = self.cache.lock().await;
        let (position, earlier_tries) = match cache.begin(name)? {
            Next::Replay(outcome) => return Ok(outcome),
            Next::Write { position, earlier_tries } => (position, earlier_tries),
        };

        let request = self.begin_request(name, parent, position);
        let write =
            self.retried("begin a step", || self.pool.store.begin_step(WriteContext::local(), request.clone())).await?;
        if write == StepWrite::NotDue {
            return Ok(StepState::Backoff);
        }
        written(write)?;
        cache.begun(name, position);
        self.outbox.jobs().begun(name);
        Ok(StepState::Open { earlier_tries })
    }

    async fn finish(&self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), StepError> {
        let mut cache = self.cache.lock().await;
        if value.len() > cache.room() {
            return Err(StepError::TotalTooLarge);
        }

        let follow_ups = self.outbox.jobs().of_step(name)?;
        if room::require(&self.pool, &follow_ups).await.is_err() {
            let _pause = self.database_waits.pause_for_room();
            room::wait(&self.pool, &self.id, &follow_ups).await;
        }

        let asked = Instant::now();
        let holders = self.outbox.jobs().holders_of_step(name);
        let finish = || {
            let lease = self.lease.clone();
            let name = name.to_owned();
            let finish = StepFinish {
                lease,
                name,
                value: value.clone(),
                file_changes: file_changes.clone(),
                follow_ups: follow_ups.clone(),
                holders: holders.clone(),
            };
            with_follow_ups(&self.pool, &follow_ups, self.pool.store.finish_step(WriteContext::local(), finish))
        };
        written(self.retried("store a step", finish).await?)?;

        cache.finished(value.len());
        self.outbox.jobs().finished(name, &follow_ups);
        self.pool.leases().renewed(std::slice::from_ref(&self.lease), asked);
        Ok(())
    }

    async fn fail(
        &self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<bool, StepError> {
        let mut cache = self.cache.lock().await;
        let tries = tries.map(|tries| tries.min(self.max_tries));
        let failed =
            FailedTry { retry, earlier_failures: cache.failures(name), tries, max_attempts: self.max_attempts };
        let request = failed.request(&self.lease, name, &failure, &self.type_options);
        written(
            self.retried("store a step", || self.pool.store.fail_step(WriteContext::local(), request.clone())).await?,
        )?;
        self.pool.events.step_failed(&self.id, &self.job_type, &request);
        cache.failed(name, request.next);
        self.outbox.jobs().failed(name);
        Ok(request.next == NextTry::Never)
    }

    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
        let mut cache = self.cache.lock().await;
        if let Some(first) = cache.replay_wait(waits) {
            return Ok(Waited::Done(first));
        }

        let request = StepWait {
            lease: self.lease.clone(),
            attempt: self.attempt,
            digest: self.digest,
            waits: named_waits(waits, &cache)?,
            readable: self.type_options.read_results.clone(),
            max_size: cache.room(),
            suspends: mode == WaitMode::Suspend,
        };
        for wait in &request.waits {
            if let WaitCondition::Jobs(ids) = &wait.condition {
                self.outbox.jobs().check_committed(ids)?;
            }
        }
        let reply =
            self.retried("store a wait", || self.pool.store.wait(WriteContext::local(), request.clone())).await?;
        let waited = waited(reply)?;
        for wait in &request.waits {
            cache.waiting(&wait.name, wait.position);
        }
        if let Waited::Done((index, value)) = &waited
            && waits[*index].condition != WaitFor::Backoff
        {
            cache.finished(value.len());
        }
        Ok(waited)
    }

    async fn store_patch(&self, marker: &str, parent: Option<&str>) -> Result<(), StepError> {
        let mut cache = self.cache.lock().await;
        let position = cache.positions([marker].into_iter())?[0];
        let request = self.begin_request(marker, parent, position);
        let store = || self.pool.store.store_patch(WriteContext::local(), request.clone());
        written(self.retried("store a patch", store).await?)?;
        cache.waiting(marker, position);
        cache.finished("true".len());
        Ok(())
    }

    fn has_follow_ups_outside_steps(&self) -> bool {
        self.outbox.jobs().has_any_outside_steps()
    }

    fn waits_for_room(&self) -> u32 {
        self.database_waits.waits_for_room()
    }

    fn is_stopping(&self) -> bool {
        self.pool.lifecycle.stopping.is_cancelled()
    }
}

/// Converts the store's reply to a step's write into what the handler receives.
pub(crate) fn written(write: StepWrite) -> Result<(), StepError> {
    match write {
        StepWrite::Done => Ok(()),
        StepWrite::LeaseLost => Err(StepError::LeaseLost),
        StepWrite::NotDue | StepWrite::NotBegun => Err(StepError::NotOpen),
    }
}

/// Converts an error that no retry can cure into what the handler receives.
fn step_error(error: StoreError) -> StepError {
    match error {
        StoreError::Refused(reason) => StepError::Invalid(reason),
        error => StepError::Store(error.to_string()),
    }
}

/// A try of a step that has ended without a value.
#[derive(Clone, Copy, Debug)]
pub struct FailedTry {
    /// When the handler wants the step to be tried again.
    pub retry: StepRetry,
    /// How many earlier tries have failed.
    pub earlier_failures: u32,
    /// How many tries may fail, if the step says so. No limit for the job's attempts applies then.
    pub tries: Option<u32>,
    /// The job's own limit of attempts, if it overrides its type's.
    pub max_attempts: Option<u32>,
}

impl FailedTry {
    /// Applies the type's retry policy to the step, as if it were a job. `chance` sets the jitter of the delay, and
    /// must be uniformly random between 0 and 1.
    pub fn next(self, type_options: &JobTypeOptions, chance: f64) -> NextTry {
        let asked = match self.retry {
            StepRetry::Never => return NextTry::Never,
            StepRetry::Snooze(delay) => return NextTry::Snooze(delay),
            StepRetry::After(delay) => type_options.retry_after(Some(delay)),
            StepRetry::Backoff => None,
        };
        let earlier = vec![Outcome::Failed; self.earlier_failures as usize];
        let attempt = self.earlier_failures + 1;
        let so_far = Tries { attempt, forgiven: 0, max_attempts: self.max_attempts, earlier: &earlier, warm: false };
        let policy = &type_options.policy;
        let is_final = match self.tries {
            Some(tries) => attempt >= tries,
            None => policy.after_failure(Outcome::Failed, so_far, asked, chance) == jobq_queue::Next::Dead,
        };
        if is_final {
            return NextTry::Never;
        }
        NextTry::After(asked.unwrap_or_else(|| policy.delay(Outcome::Failed, so_far, chance)))
    }

    /// Returns the request that stores this try of the step `name`.
    pub(crate) fn request(
        self,
        lease: &Lease,
        name: &str,
        failure: &StepFailure,
        type_options: &JobTypeOptions,
    ) -> StepFail {
        let asked = if let StepRetry::After(delay) = self.retry { Some(delay) } else { None };
        StepFail {
            lease: lease.clone(),
            name: name.to_owned(),
            error: failure.to_string(),
            details: serde_json::json!(failure).to_string(),
            next: self.next(type_options, fastrand::f64()),
            group_hold: type_options.group_hold(asked),
        }
    }
}

/// Converts a handler's waits to the store's form. Fails if an id is invalid, or the job would have too many steps.
pub(crate) fn named_waits(waits: &[Wait], cache: &StepCache) -> Result<Vec<NamedWait>, StepError> {
    let positions = cache.positions(waits.iter().map(|wait| wait.name.as_str()))?;
    let mut named = Vec::new();
    for (wait, position) in waits.iter().zip(positions) {
        named.push(NamedWait { name: wait.name.clone(), position, condition: condition(&wait.condition)? });
    }
    Ok(named)
}

fn condition(wait_for: &WaitFor) -> Result<WaitCondition, StepError> {
    Ok(match wait_for {
        WaitFor::Sleep(duration) => WaitCondition::Sleep(*duration),
        WaitFor::Signal { timeout } => WaitCondition::Signal { timeout: *timeout },
        WaitFor::Backoff => WaitCondition::Backoff,
        WaitFor::Jobs(ids) => {
            let parsed: Result<_, _> = ids.iter().map(|id| Id::parse(id)).collect();
            WaitCondition::Jobs(parsed.map_err(|error| StepError::Invalid(error.to_string()))?)
        }
    })
}

/// Converts the store's reply to a wait into what the handler receives.
pub(crate) fn waited(reply: WaitReply) -> Result<Waited, StepError> {
    match reply {
        WaitReply::Done(index, value) => Ok(Waited::Done((index, value))),
        WaitReply::Suspend(delay) => Ok(Waited::Suspend(delay)),
        WaitReply::TooLarge => Err(StepError::TotalTooLarge),
        WaitReply::Refused(reason) => Err(StepError::Invalid(reason)),
        WaitReply::LeaseLost => Err(StepError::LeaseLost),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_database_is_named_and_does_not_kill_the_job() {
        let refusal = step_error(StoreError::Corrupt("page 7".to_owned())).of("step", "charge");
        let jobq_sandbox::Refusal::Failed(message) = refusal else { panic!("{refusal:?}") };
        assert!(message.contains("the database is damaged: page 7"), "{message}");
    }

    use std::time::Duration;

    fn next(retry: StepRetry, earlier_failures: u32, tries: Option<u32>) -> NextTry {
        FailedTry { retry, earlier_failures, tries, max_attempts: None }.next(&JobTypeOptions::default(), 0.5)
    }

    #[test]
    fn a_step_backs_off_until_it_has_used_its_tries() {
        assert_eq!(next(StepRetry::Backoff, 0, None), NextTry::After(Duration::from_secs(5)));
        assert_eq!(next(StepRetry::Backoff, 1, None), NextTry::After(Duration::from_secs(10)));
        assert_eq!(next(StepRetry::Backoff, 2, None), NextTry::Never);
        assert_eq!(next(StepRetry::Backoff, 0, Some(1)), NextTry::Never);
        assert_eq!(next(StepRetry::Never, 0, None), NextTry::Never);
    }

    #[test]
    fn a_delay_uses_a_try_and_a_snooze_does_not() {
        let delay = Duration::from_secs(7);
        assert_eq!(next(StepRetry::After(delay), 0, None), NextTry::After(delay));
        assert_eq!(next(StepRetry::After(delay), 0, Some(1)), NextTry::Never);
        assert_eq!(next(StepRetry::Snooze(delay), 0, Some(1)), NextTry::Snooze(delay));
    }
}
