//! Steps for external workers. No state is kept in memory, so any daemon can handle a request.
//!
//! The worker therefore says which steps its handler has reached. A request to replay a step reads only that step, so
//! that a replay takes linear time. Any other request reads the job's list of steps, in order to check the history and the limits.

use jobq_queue::{
    AttemptWrite, HeldJob, Id, Lease, LeaseState, NewJob, NextTry, Outcome, StepBegin, StepFinish, StepRecord,
    StepWrite, StoreError, StoredStep, WriteContext,
};
use jobq_sandbox::{Begin, Change, Patch, Refusal, StepError, StepFailure, StepLimits, StepRetry, StepState, Verdict};

use super::attempts::{end, note_error};
use super::continuation::{self, WorkerState};
use super::workers::{ExternalWorkers, LeaseEndReason, Report, Reported, cut, follow_ups_of};
use crate::JobTypeOptions;
use crate::attempt::record::with_follow_ups;
use crate::attempt::room;
use crate::attempt::steps::FailedTry;
use crate::attempt::steps::written;
use crate::machine::steps::{StepCache, outcome, replay};

/// Why a request about a step wrote nothing.
#[derive(Debug, thiserror::Error)]
pub enum StepRequestError {
    /// The lease is over.
    #[error("the lease is over")]
    LeaseEnded(LeaseEndReason),
    /// The request is refused, and the attempt has ended with this error.
    #[error("{0}")]
    Refused(String),
    /// The attempt has ended, and the job continues in the next.
    #[error("the job continues in a new attempt")]
    Continued,
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The result of a request that may be refused, before the refusal has ended the attempt.
pub(super) type Checked<T> = Result<T, Obstacle>;

/// Why a request can't proceed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Obstacle {
    #[error(transparent)]
    Step(#[from] StepError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The attempt that a request is about, and who makes the request.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub(super) context: &'a WriteContext,
    pub(super) lease: &'a Lease,
    pub(super) job: &'a HeldJob,
}

/// The calls that an external worker makes for its handler's steps. It can safely repeat any of them.
///
/// `reached` lists the names of the steps and waits that the handler has reached in this attempt.
///
/// # Errors
///
/// Each call fails if the lease is over or the store fails. If the handler has left its history, a name or value is
/// invalid, or a limit is exceeded, the call also ends the attempt, so that the handler can't ignore the error.
#[expect(clippy::missing_errors_doc, reason = "the errors are documented once, above")]
impl ExternalWorkers {
    /// Begins a try of a step, or returns its outcome.
    pub async fn begin_step(
        &self,
        context: &WriteContext,
        lease: &Lease,
        step: Begin<'_>,
        worker: WorkerState<'_>,
    ) -> Result<StepState, StepRequestError> {
        let job = self.held_job(lease).await?;
        let begun = self.try_begin(Request { context, lease, job: &job }, step, worker).await;
        self.end_if_refused(context, lease, &job, begun, "step", step.name).await
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease. Does nothing if the try has already ended.
    pub async fn finish_step(
        &self,
        context: &WriteContext,
        lease: &Lease,
        name: &str,
        value: String,
        follow_ups: Vec<NewJob>,
        reached: &[String],
    ) -> Result<(), StepRequestError> {
        let job = self.held_job(lease).await?;
        let finished = self.try_finish(Request { context, lease, job: &job }, name, value, follow_ups, reached).await;
        self.end_if_refused(context, lease, &job, finished, "step", name).await
    }

    /// Stores that a try of a step has failed. If the failure is final, returns it as it was stored. `tries` is how
    /// many tries may fail, and defaults to the job's maximum number of attempts.
    pub async fn fail_step(
        &self,
        context: &WriteContext,
        lease: &Lease,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<Option<StepFailure>, StepRequestError> {
        let job = self.held_job(lease).await?;
        let failure = failure.redacted(&self.secrets_of(&job)).within_limits();
        let failed = self.try_fail(Request { context, lease, job: &job }, name, failure, retry, tries).await;
        self.end_if_refused(context, lease, &job, failed, "step", name).await
    }

    /// Returns the id of the job, and its settled steps and waits in the order in which they ended.
    pub async fn step_history(&self, lease: &Lease) -> Result<(Id, Vec<StepRecord>), StepRequestError> {
        let job = self.held_job(lease).await?;
        let mut steps = self.step_records(&job).await?;
        steps.retain(StepRecord::is_settled);
        steps.sort_by_key(|step| step.turn);
        Ok((job.id, steps))
    }

    /// Returns whether the job takes the new branch of a change.
    pub async fn patched(
        &self,
        context: &WriteContext,
        lease: &Lease,
        change: Change<'_>,
        reached: &[String],
    ) -> Result<bool, StepRequestError> {
        let job = self.held_job(lease).await?;
        let patched = self.try_patched(Request { context, lease, job: &job }, change, reached).await;
        self.end_if_refused(context, lease, &job, patched, "patch", change.id).await
    }

    /// Makes the job dead, even if this attempt has just suspended it.
    ///
    /// A worker may learn that a rule was broken only after the suspension, because it can't see that its handler is
    /// waiting for I/O until that I/O resumes the handler.
    pub async fn abort(&self, context: &WriteContext, lease: &Lease, error: String) -> Result<Reported, StoreError> {
        // Report before checking the lease. Otherwise a suspension could commit between the check and the report.
        let reported = self.report(context, lease, Report::Fatal(error.clone())).await?;
        if !is_suspended(&self.state(lease).await?) {
            return Ok(reported);
        }
        let error = cut(error, StepLimits::MESSAGE * 4);
        Ok(match self.pool.store.abort_suspended(lease.clone(), error).await? {
            AttemptWrite::Done => Reported::Recorded,
            AttemptWrite::LeaseLost => Reported::LeaseEnded(LeaseEndReason::Lost),
        })
    }

    /// Returns whether the attempt has ended or, if `step` is given, that step has finished.
    pub async fn has_ended(&self, lease: &Lease, step: Option<&str>) -> Result<bool, StoreError> {
        let LeaseState::Held(job) = self.state(lease).await? else { return Ok(true) };
        let Some(name) = step else { return Ok(false) };
        Ok(self.stored_step(&job, name).await?.is_some_and(|step| step.value.is_some()))
    }
}

impl ExternalWorkers {
    async fn try_begin(&self, request: Request<'_>, step: Begin<'_>, worker: WorkerState<'_>) -> Checked<StepState> {
        let Request { lease, job, .. } = request;
        StepLimits::check_name(step.name)?;
        let mut earlier_tries = 0;
        if let Some(stored) = self.stored_step(job, step.name).await?.filter(|stored| !stored.record.is_wait()) {
            let record = &stored.record;
            let is_of_this_attempt = record.lease == lease.token;
            // The try has already begun if the worker is repeating a request whose response was lost.
            earlier_tries = record.begun.saturating_sub(u32::from(is_of_this_attempt && record.is_open()));
            if let Some(outcome) = outcome(stored) {
                // A worker never resends `begin` for a step that it has ended, so this is a second step with that name.
                let is_duplicate = is_of_this_attempt && !is_given_up(&outcome);
                return if is_duplicate { Err(StepError::Duplicate.into()) } else { Ok(outcome) };
            }
        }

        let records = self.step_records(job).await?;
        check_parent(&records, lease, step.parent)?;
        let verdict = replay(&records, lease, worker.reached).begin(step)?;
        let is_repeated = is_running(&records, lease, step.name);
        if !is_repeated && continuation::reason(job, lease, &records, worker, self.pool.store.now()).is_some() {
            return Ok(StepState::Backoff);
        }

        let begin = begin_request(request, &records, step.name, step.parent)?;
        match self.pool.store.begin_step(request.context, begin).await? {
            StepWrite::NotDue => return Ok(StepState::Backoff),
            write => written(write)?,
        }
        let Verdict::GiveUp(failure) = verdict else { return Ok(StepState::Open { earlier_tries }) };
        self.try_fail(request, step.name, failure.clone(), StepRetry::Never, None).await?;
        Ok(StepState::Failed(failure))
    }

    async fn try_finish(
        &self,
        request: Request<'_>,
        name: &str,
        value: String,
        follow_ups: Vec<NewJob>,
        reached: &[String],
    ) -> Checked<()> {
        let Request { context, lease, job } = request;
        StepLimits::check_value(value.as_bytes())?;
        let records = self.step_records(job).await?;
        let is_repeated = records.iter().any(|step| step.name == name && step.is_settled());
        if !is_repeated {
            replay(&records, lease, reached).finish(name)?;
            if value.len() > StepCache::without_outcomes(&records).room() {
                return Err(StepError::TotalTooLarge.into());
            }
            room::require(&self.pool, &follow_ups).await?;
        }
        let follow_ups = follow_ups_of(job, follow_ups);
        let value = value.into_bytes();
        let finish = StepFinish {
            lease: lease.clone(),
            name: name.to_owned(),
            value,
            file_changes: None,
            follow_ups: follow_ups.clone(),
            holders: Vec::new(),
        };
        Ok(written(with_follow_ups(&self.pool, &follow_ups, self.pool.store.finish_step(context, finish)).await?)?)
    }

    async fn try_fail(
        &self,
        request: Request<'_>,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Checked<Option<StepFailure>> {
        let Request { context, lease, job } = request;
        let stored = self.stored_step(job, name).await?.ok_or(StepError::NotOpen)?;
        if !stored.record.is_open() {
            // The worker is repeating a request whose response was lost.
            return match outcome(stored) {
                None => Ok(None),
                Some(StepState::Failed(failure)) => Ok(Some(failure)),
                Some(_) => Err(StepError::NotOpen.into()),
            };
        }
        let failed =
            FailedTry { retry, earlier_failures: stored.record.failures, tries, max_attempts: job.max_attempts };
        let fail = failed.request(lease, name, &failure, &JobTypeOptions::of_attempt(job));
        written(self.pool.store.fail_step(context, fail.clone()).await?)?;
        self.pool.events.step_failed(&job.id, &job.job_type, &fail);
        Ok(if fail.next == NextTry::Never { Some(failure) } else { None })
    }

    async fn try_patched(&self, request: Request<'_>, change: Change<'_>, reached: &[String]) -> Checked<bool> {
        let Request { context, lease, job } = request;
        StepLimits::check_name(&change.marker())?;
        let records = self.step_records(job).await?;
        let (Patch::Recorded(marker) | Patch::New(marker)) = replay(&records, lease, reached).patch(change) else {
            return Ok(false);
        };
        // A marker that exists is stored again, which tells later requests that this attempt has reached it.
        let marker = begin_request(request, &records, &marker, change.parent)?;
        written(self.pool.store.store_patch(context, marker).await?)?;
        Ok(true)
    }

    /// Ends the attempt if `result` is a refusal of the step, wait or patch `name`. `kind` says which it is.
    pub(super) async fn end_if_refused<T>(
        &self,
        context: &WriteContext,
        lease: &Lease,
        job: &HeldJob,
        result: Checked<T>,
        kind: &str,
        name: &str,
    ) -> Result<T, StepRequestError> {
        let error = match result {
            Ok(value) => return Ok(value),
            Err(Obstacle::Store(error)) => {
                note_error(&self.pool, lease, job, &error);
                return Err(error.into());
            }
            Err(Obstacle::Step(StepError::LeaseLost)) => {
                return Err(StepRequestError::LeaseEnded(LeaseEndReason::Lost));
            }
            Err(Obstacle::Step(error)) => error,
        };
        let refusal = error.of(kind, &cut(name.to_owned(), StepLimits::NAME));
        let continues = matches!(refusal, Refusal::Continue(_));
        let message = self.refuse(context, lease, job, refusal).await?;
        Err(if continues { StepRequestError::Continued } else { StepRequestError::Refused(message) })
    }

    /// Ends the attempt with a refusal, and returns its message.
    pub(super) async fn refuse(
        &self,
        context: &WriteContext,
        lease: &Lease,
        job: &HeldJob,
        refusal: Refusal,
    ) -> Result<String, StoreError> {
        let message = refusal.to_string();
        end(&self.pool, context, lease, job, refusal.into(), &[]).await?;
        Ok(message)
    }

    pub(super) async fn held_job(&self, lease: &Lease) -> Result<HeldJob, StepRequestError> {
        match self.state(lease).await? {
            LeaseState::Held(job) => Ok(*job),
            state => Err(StepRequestError::LeaseEnded(LeaseEndReason::from(&state))),
        }
    }

    pub(super) async fn stored_step(&self, job: &HeldJob, name: &str) -> Result<Option<StoredStep>, StoreError> {
        if job.has_steps {
            Ok(self.pool.store.step_values(&job.id, vec![name.to_owned()]).await?.pop())
        } else {
            Ok(None)
        }
    }

    pub(super) async fn step_records(&self, job: &HeldJob) -> Result<Vec<StepRecord>, StoreError> {
        if job.has_steps { self.pool.store.steps(&job.id).await } else { Ok(Vec::new()) }
    }
}

/// Returns whether a wait has ended the attempt.
pub(super) const fn is_suspended(state: &LeaseState) -> bool {
    matches!(state, LeaseState::Ended(Outcome::Snoozed | Outcome::Continued))
}

fn begin_request(
    Request { lease, job, .. }: Request<'_>,
    records: &[StepRecord],
    name: &str,
    parent: Option<&str>,
) -> Result<StepBegin, StepError> {
    Ok(StepBegin {
        lease: lease.clone(),
        attempt: job.attempt,
        digest: None,
        name: name.to_owned(),
        parent: parent.map(str::to_owned),
        position: StepCache::without_outcomes(records).positions([name].into_iter())?[0],
    })
}

/// Returns whether `begin` itself has stored this outcome, so that a worker may be repeating that request.
fn is_given_up(outcome: &StepState) -> bool {
    matches!(outcome, StepState::Failed(failure) if failure.name == StepFailure::INTERRUPTED)
}

fn is_running(records: &[StepRecord], lease: &Lease, name: &str) -> bool {
    records.iter().any(|step| step.name == name && step.is_open() && step.lease == lease.token)
}

fn check_parent(records: &[StepRecord], lease: &Lease, parent: Option<&str>) -> Result<(), StepError> {
    if parent.is_none_or(|parent| is_running(records, lease, parent)) { Ok(()) } else { Err(StepError::ParentNotOpen) }
}
