//! The steps of a running job. They are loaded on first use, and each write completes before the guest continues.

use std::sync::Arc;
use std::time::Instant;

use async_trait::async_trait;
use jobq_queue::{
    Claimed, Digest, Id, Lease, StepBegin, StepFail, StepFinish, StepWait, StepWrite, StoreError, TypeSet,
    WaitCondition,
};
use jobq_sandbox::{StartedStep, StepError, StepFailure, StepOrder, Steps, Wait, WaitMode, Waited};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};

use super::outbox::Outbox;
use super::record::with_follow_ups;
use super::wait;
use crate::JobTypeOptions;
use crate::machine::steps::{Begin, StepCache, StepReuse};
use crate::retry::retry_transient;
use crate::state::PoolState;

/// The steps of one attempt.
pub(crate) struct JobSteps {
    pool: Arc<PoolState>,
    outbox: Arc<Outbox>,
    id: Id,
    lease: Lease,
    attempt: u32,
    digest: Option<Digest>,
    reuse: StepReuse,
    /// The job types whose results this job may read when it waits for other jobs, from the `read_results` setting.
    readable: TypeSet,
    /// Whether earlier attempts have stored steps.
    has_stored: bool,
    /// The job's steps, or `None` until they are first needed.
    cache: Mutex<Option<StepCache>>,
}

impl JobSteps {
    pub(crate) fn new(
        pool: Arc<PoolState>,
        outbox: Arc<Outbox>,
        job: &Claimed,
        digest: Option<Digest>,
        options: &JobTypeOptions,
    ) -> Self {
        let reuse = options.step_reuse;
        let readable = options.read_results.clone();
        let id = job.id.clone();
        let lease = job.lease.clone();
        let attempt = job.attempt;
        let has_stored = job.has_steps;
        Self { pool, outbox, id, lease, attempt, digest, reuse, readable, has_stored, cache: Mutex::default() }
    }

    /// Returns whether this attempt or an earlier one has stored a step.
    pub(crate) async fn has_any(&self) -> bool {
        let cache = self.cache.lock().await;
        self.has_stored || cache.as_ref().is_some_and(|cache| !cache.is_empty())
    }

    /// Returns the names of the steps that earlier attempts have stored and this attempt hasn't begun.
    pub(crate) async fn unreached(&self) -> Vec<String> {
        if !self.has_stored {
            return Vec::new();
        }
        let Ok(cache) = self.cache().await else { return Vec::new() };
        cache.unreached().into_iter().map(str::to_owned).collect()
    }

    /// Locks the cache, and loads the steps if this is its first use.
    async fn cache(&self) -> Result<MappedMutexGuard<'_, StepCache>, StepError> {
        let mut cache = self.cache.lock().await;
        let loaded = match cache.take() {
            Some(loaded) => loaded,
            None if self.has_stored => self.load().await?,
            None => StepCache::default(),
        };
        Ok(MutexGuard::map(cache, |cache| cache.insert(loaded)))
    }

    async fn load(&self) -> Result<StepCache, StepError> {
        let load = || self.pool.store.load_steps(self.lease.clone());
        let stored = self.retried("load the steps", load).await?.ok_or(StepError::LeaseLost)?;
        let (cache, dropped) = StepCache::load(stored, self.digest, self.reuse);
        if !dropped.is_empty() {
            self.forget_all(&dropped).await?;
        }
        Ok(cache)
    }

    fn step(&self, name: &str, position: u32) -> StepBegin {
        let lease = self.lease.clone();
        let attempt = self.attempt;
        let digest = self.digest;
        StepBegin { lease, attempt, digest, name: name.to_owned(), position }
    }

    async fn forget_all(&self, names: &[String]) -> Result<(), StepError> {
        let forget = || self.pool.store.forget_steps(self.lease.clone(), names.to_vec());
        written(self.retried("delete a step", forget).await?)
    }

    /// Repeats a call to the store while it fails transiently, because a locked database or a full disk must not end
    /// the attempt. If the lease is lost meanwhile, the guest is stopped, which drops this future.
    async fn retried<T, F>(&self, what: &str, call: impl Fn() -> F) -> Result<T, StepError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let report = |error: &StoreError| {
            // A refusal is the guest's mistake, and says nothing about the health of the store.
            if !matches!(error, StoreError::Refused(_)) {
                self.pool.health.store_failed(format_args!("{what} of job {}", self.id), error);
            }
        };
        match retry_transient(call, report).await {
            Ok(reply) => Ok(reply),
            Err(StoreError::Refused(reason)) => Err(StepError::Invalid(reason)),
            Err(_) => Err(StepError::LeaseLost),
        }
    }
}

#[async_trait]
impl Steps for JobSteps {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let mut cache = self.cache().await?;
        let (position, started) = match cache.begin(name)? {
            Begin::Replay(value) => return Ok(StartedStep { value: Some(value), ..StartedStep::default() }),
            Begin::ReplayFailure(failure) => {
                return Ok(StartedStep { failure: Some(failure), ..StartedStep::default() });
            }
            Begin::Write { position, started } => (position, started),
        };

        let begin = || self.pool.store.begin_step(self.step(name, position));
        written(self.retried("begin a step", begin).await?)?;
        cache.begun(name, position);
        self.outbox.jobs().begun(name);
        Ok(started)
    }

    async fn finish(&self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError> {
        let mut cache = self.cache().await?;
        if !cache.finish(name, value.len())? {
            return Ok(());
        }

        let asked = Instant::now();
        let follow_ups = self.outbox.jobs().of_step(name)?;
        let finish = || {
            let lease = self.lease.clone();
            let name = name.to_owned();
            let is_ordered = order == StepOrder::Ordered;
            let finish = StepFinish { lease, name, value: value.clone(), follow_ups: follow_ups.clone(), is_ordered };
            with_follow_ups(&self.pool, &follow_ups, self.pool.store.finish_step(finish))
        };
        written(self.retried("store a step", finish).await?)?;

        cache.finished(name, value.len());
        self.outbox.jobs().finished(name, &follow_ups);
        self.pool.leases().renewed(std::slice::from_ref(&self.lease), asked);
        Ok(())
    }

    async fn fail(&self, name: &str, failure: StepFailure, order: StepOrder) -> Result<(), StepError> {
        let mut cache = self.cache().await?;
        let position = cache.positions([name].into_iter())?[0];
        let step = self.step(name, position);
        let is_ordered = order == StepOrder::Ordered;
        let request = StepFail { step, error: failure.message, details: failure.details, is_ordered };
        written(self.retried("store a step", || self.pool.store.fail_step(request.clone())).await?)?;
        cache.begun(name, position);
        self.outbox.jobs().forgotten(name);
        Ok(())
    }

    async fn retry(&self, name: &str) -> Result<(), StepError> {
        let retry = || self.pool.store.retry_steps(self.lease.clone(), vec![name.to_owned()]);
        written(self.retried("store a step", retry).await?)
    }

    async fn history(&self) -> Result<Vec<String>, StepError> {
        Ok(self.cache().await?.history())
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        let mut cache = self.cache().await?;
        self.forget_all(&[name.to_owned()]).await?;
        cache.forgotten(name);
        self.outbox.jobs().forgotten(name);
        Ok(())
    }

    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
        let mut cache = self.cache().await?;
        if let Some(first) = cache.replay_wait(waits) {
            return Ok(Waited::Done(first));
        }

        let request = StepWait {
            lease: self.lease.clone(),
            attempt: self.attempt,
            digest: self.digest,
            waits: wait::named_waits(waits, &cache)?,
            readable: self.readable.clone(),
            max_size: cache.room(),
            suspends: mode == WaitMode::Suspend,
        };
        for wait in &request.waits {
            if let WaitCondition::Jobs(ids) = &wait.condition {
                self.outbox.jobs().check_committed(ids)?;
            }
        }
        let reply = self.retried("store a wait", || self.pool.store.wait(request.clone())).await?;
        let waited = wait::waited(reply)?;
        for wait in &request.waits {
            cache.begun(&wait.name, wait.position);
        }
        if let Waited::Done((index, value)) = &waited {
            cache.finished(&waits[*index].name, value.len());
        }
        Ok(waited)
    }
}

/// Converts the store's reply to a step's write into what the handler receives.
pub(crate) fn written(write: StepWrite) -> Result<(), StepError> {
    match write {
        StepWrite::Done => Ok(()),
        StepWrite::LeaseLost => Err(StepError::LeaseLost),
        StepWrite::NotBegun => Err(StepError::Invalid("the step was deleted from the table".to_owned())),
    }
}
