//! The follow-up jobs of an attempt without a queue, and the waits for them. The jobs are checked by the daemon's
//! rules, and listed instead of enqueued.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::{Id, JobType, NewJob, NextTry, OnDuplicate, WaitOutcome, snooze_delay};
use jobq_sandbox::{
    AttemptHandle, FollowUp, FollowUpError, FollowUps, Owner, RecordedStep, StepError, StepFailure, StepRetry,
    StepState, Steps, Wait, WaitFor, WaitMode, Waited,
};
use jobq_worker::authorization::{Caller, Facts, Guest, Parent, Totals, authorize};
use jobq_worker::{FailedTry, JobTypes, Uncommitted};
use parking_lot::Mutex;

use super::crash::Crash;
use super::local_job::LocalJob;
use super::outcomes::Outcomes;
use super::steps_file;

/// What the daemon would do with a follow-up job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// The job is enqueued regardless of the attempt's outcome, because the step that created it has finished.
    Committed,
    /// The job is enqueued only if the attempt completes.
    OnCompletion,
    /// The job is discarded, because the step that created it didn't finish.
    Dropped,
}

/// Collects an attempt's follow-up jobs. A job that is enqueued inside a step is committed when that step finishes, so
/// the guest's step calls also pass through the collector, which saves the steps and simulates any requested crash.
pub(super) struct Collector {
    parent: JobType,
    caller: Caller,
    totals: Mutex<Totals>,
    job_types: Arc<JobTypes>,
    job: LocalJob,
    handle: Arc<AttemptHandle>,
    skips_sleeps: bool,
    outcomes: Outcomes,
    /// The job's own limit of attempts, which is also the default for the tries of its steps.
    max_attempts: Option<u32>,
    /// The simulated crash, once it has happened.
    crashed: Mutex<Option<Crash>>,
    /// The wait that suspended the job, if there was one.
    suspended_by: Mutex<Option<Wait>>,
    uncommitted: Mutex<Uncommitted>,
    committed: Mutex<Vec<NewJob>>,
}

impl Collector {
    pub(super) fn new(
        parent: JobType,
        job_types: Arc<JobTypes>,
        job: LocalJob,
        handle: Arc<AttemptHandle>,
        skips_sleeps: bool,
        outcomes: Outcomes,
        max_attempts: Option<u32>,
    ) -> Self {
        Self {
            caller: Caller::Guest(Guest { job: Id::stored(&job.id), job_type: parent.clone() }),
            totals: Mutex::default(),
            parent,
            job_types,
            job,
            handle,
            skips_sleeps,
            outcomes,
            max_attempts,
            crashed: Mutex::default(),
            suspended_by: Mutex::default(),
            uncommitted: Mutex::default(),
            committed: Mutex::default(),
        }
    }

    /// Prepares for an attempt that continues the job. Only the jobs that steps have committed remain.
    pub(super) fn continue_job(&self) {
        *self.totals.lock() = Totals::default();
        *self.uncommitted.lock() = Uncommitted::default();
    }

    /// Returns the wait that suspended the job, if there was one.
    pub(super) fn suspended_by(&self) -> Option<Wait> {
        self.suspended_by.lock().clone()
    }

    /// Returns the simulated crash, if it has happened.
    pub(super) fn crashed(&self) -> Option<Crash> {
        self.crashed.lock().clone()
    }

    /// If the job is to crash at `point`, stops the guest and never returns, so that the guest gets no further.
    async fn crash_at(&self, point: Crash) {
        if self.job.crash.as_ref() == Some(&point) {
            *self.crashed.lock() = Some(point);
            self.handle.stop();
            std::future::pending::<()>().await;
        }
    }

    fn save(&self) -> Result<(), StepError> {
        steps_file::save(&self.job).map_err(StepError::Invalid)
    }

    /// Authorises a follow-up. There is no queue to look up its parents in, so they are assumed to be allowed.
    fn authorize(&self, job: NewJob) -> Result<NewJob, FollowUpError> {
        let mut totals = self.totals.lock();
        let parents = job.after.iter().map(|dependency| (dependency.parent.clone(), Parent::Sibling)).collect();
        let facts = Facts { parents, earlier: totals.clone(), ..Facts::default() };
        authorize(&self.caller, &job, &facts, &self.job_types)?;
        totals.count(&job);
        Ok(job)
    }

    /// Returns whether `wait` is a backoff that ends at once. A step that contains steps needs a new attempt instead.
    fn skips_backoff(&self, Wait { name, condition }: &Wait) -> bool {
        let is_parent = || self.job.steps.steps().iter().any(|step| step.parent.as_ref() == Some(name));
        self.skips_sleeps && *condition == WaitFor::Backoff && !is_parent()
    }

    fn outcome(&self, name: &str, condition: &WaitFor) -> Result<Option<WaitOutcome>, StepError> {
        match condition {
            WaitFor::Sleep(_) | WaitFor::Backoff => Ok(None),
            WaitFor::Signal { timeout } => self.outcomes.of_signal(name, *timeout),
            WaitFor::Jobs(ids) => {
                let ids: Vec<Id> = ids.iter().map(|id| Id::stored(id)).collect();
                self.uncommitted.lock().check_committed(&ids)?;
                let readable = &self.job_types.resolve(self.parent.as_str()).options.read_results;
                self.outcomes.of_jobs(name, &ids, &self.job.children.lock(), readable)
            }
        }
    }

    /// Removes and returns the follow-up jobs, each with what a daemon would do with it. If several jobs have the same
    /// unique key and the same `Fate`, only the last is kept.
    pub(super) fn take(&self) -> Vec<(NewJob, Fate)> {
        let committed = std::mem::take(&mut *self.committed.lock());
        let (on_completion, dropped) = self.uncommitted.lock().take();
        let mut all: Vec<(NewJob, Fate)> = Vec::new();
        for (jobs, fate) in
            [(committed, Fate::Committed), (on_completion, Fate::OnCompletion), (dropped, Fate::Dropped)]
        {
            for job in jobs {
                match all.iter_mut().find(|(other, other_fate)| *other_fate == fate && other.shares_key_with(&job)) {
                    Some((holder, _)) => *holder = job,
                    None => all.push((job, fate)),
                }
            }
        }
        all
    }
}

#[async_trait]
impl FollowUps for Collector {
    async fn enqueue(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        let job = self.job_types.follow_up(job)?;
        let job = self.authorize(job)?;

        let mut jobs = self.uncommitted.lock();
        let commits = jobs.commits(&owner)?;
        let committed =
            || self.committed.lock().iter().find(|other| other.shares_key_with(&job)).map(|other| other.id.clone());
        let id = jobs.share_holder(&job, &commits).or_else(committed).unwrap_or_else(|| job.id.clone());
        if id == job.id || job.on_duplicate != OnDuplicate::Keep {
            jobs.add(id.clone(), job, commits);
        }
        Ok(id.to_string())
    }

    fn spent(&self) -> f64 {
        self.totals.lock().share_of(self.caller.rights())
    }
}

#[async_trait]
impl Steps for Collector {
    async fn recorded(&self) -> Result<Vec<RecordedStep>, StepError> {
        self.job.steps.recorded().await
    }

    async fn begin(&self, name: &str, parent: Option<&str>) -> Result<StepState, StepError> {
        let state = self.job.steps.begin(name, parent).await?;
        if matches!(state, StepState::Open { .. }) {
            self.save()?;
            self.uncommitted.lock().begun(name);
        }
        Ok(state)
    }

    async fn finish(&self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), StepError> {
        let jobs = self.uncommitted.lock().of_step(name)?;
        self.crash_at(Crash::AfterEffect(name.to_owned())).await;

        self.job.steps.finish(name, value, file_changes).await?;
        self.job.children.lock().extend(jobs.iter().map(|job| job.id.clone()));
        self.save()?;
        self.uncommitted.lock().finished(name, &jobs);
        self.committed.lock().extend(jobs);

        self.crash_at(Crash::AfterFinish(name.to_owned())).await;
        Ok(())
    }

    async fn fail(
        &self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<bool, StepError> {
        self.crash_at(Crash::AfterEffect(name.to_owned())).await;

        let earlier_failures = self.job.steps.failures(name);
        let failed = FailedTry { retry, earlier_failures, tries, max_attempts: self.max_attempts };
        let retry = match failed.next(self.job_types.resolve(self.parent.as_str()).options, 0.5) {
            NextTry::After(delay) => StepRetry::After(delay),
            NextTry::Snooze(delay) => StepRetry::Snooze(delay),
            NextTry::Never => StepRetry::Never,
        };
        let is_final = self.job.steps.fail(name, failure, retry, tries).await?;
        self.save()?;
        self.uncommitted.lock().failed(name);

        self.crash_at(Crash::AfterFinish(name.to_owned())).await;
        Ok(is_final)
    }

    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
        let waited = self.job.steps.wait(waits, mode).await?;
        self.save()?;
        let Waited::Suspend(sleep) = waited else { return Ok(waited) };
        for (index, Wait { name, condition }) in waits.iter().enumerate() {
            if let Some(outcome) = self.outcome(name, condition)? {
                let value = outcome.to_value();
                self.finish(name, value.clone(), None).await?;
                return Ok(Waited::Done((index, value)));
            }
        }

        if mode == WaitMode::Suspend
            && let Some(index) = waits.iter().position(|wait| self.skips_backoff(wait))
        {
            return Ok(Waited::Done((index, WaitOutcome::Elapsed(0).to_value())));
        }

        let needs_flag = waits.iter().find(|wait| !matches!(wait.condition, WaitFor::Sleep(_) | WaitFor::Backoff));
        if mode == WaitMode::Suspend {
            *self.suspended_by.lock() = needs_flag.or(waits.first()).cloned();
        }
        Ok(Waited::Suspend(snooze(waits, sleep, mode)))
    }

    fn has_follow_ups_outside_steps(&self) -> bool {
        self.uncommitted.lock().has_any_outside_steps()
    }

    async fn store_patch(&self, marker: &str, parent: Option<&str>) -> Result<(), StepError> {
        self.job.steps.store_patch(marker, parent).await?;
        self.save()?;
        self.crash_at(Crash::AfterFinish(marker.to_owned())).await;
        Ok(())
    }

    fn skips_sleeps(&self) -> bool {
        self.skips_sleeps
    }
}

/// Returns the delay with which a daemon would snooze the job. `sleep` is what is left of its first sleep or backoff.
fn snooze(waits: &[Wait], sleep: Duration, mode: WaitMode) -> Duration {
    if mode == WaitMode::Suspend && matches!(waits, [Wait { condition: WaitFor::Jobs(_), .. }]) {
        return Duration::ZERO;
    }
    let timeout = |wait: &Wait| if let WaitFor::Signal { timeout } = wait.condition { timeout } else { None };
    let earliest = waits.iter().filter_map(timeout).fold(sleep, Duration::min);
    if earliest == Duration::MAX { snooze_delay(earliest) } else { earliest }
}
