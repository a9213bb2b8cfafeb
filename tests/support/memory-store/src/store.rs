//! Implements [`Store`] by wrapping a [`Table`] with a lock and a clock.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::policy::limits::Gate;
use jobq_queue::{
    Activities, Admin, AttemptFailure, AttemptPage, AttemptWrite, BulkResult, Cancelled, Cascade, ChangeCursor, Claim,
    Claims, CodeOwner, Counts, CrashRecorder, Daemon, DaemonRequests, Deleted, Delivery, Dependency, DeployedVersion,
    Deployment, Deployments, Digest, DropSteps, DueSchedules, Edit, Edited, Enqueued, Executor, Expired,
    ExternalAttempt, Filter, Fleet, HookAdvance, Id, Inspector, Job, JobLink, JobRef, JobSummary, JobType,
    KeyedResponse, Lease, LeaseState, Lifetime, LogCursor, LogPage, LongPoll, Maintenance, ManualChange, Monitor,
    NewJob, NewRelease, NewSchedule, NewTenant, Obstacle, Outlook, Overview, Page, Pause, PauseScope, Payload,
    PendingHookEvents, Producer, Progress, Pruned, Quota, Receipt, Recipient, Relatives, Release, ReleaseRefusal,
    RequestKey, Rescued, Resolved, RetentionByType, Retried, RunningAttempt, Schedule, ScheduleChanges,
    ScheduleRefusal, ScheduleSpec, Scheduler, Schedules, Selected, Signal, StaleLease, Status, StepBegin, StepFail,
    StepFinish, StepRecord, StepWait, StepWrite, Store, StoreError, StoredStep, Tenant, TenantChanges, TenantCreation,
    TenantName, TenantUpdate, Tenants, Tick, Ticked, Timestamp, TypeLimits, TypeOverview, TypePattern, TypeSet,
    TypeStates, Usage, VersionRecord, WaitReply, WaitingTypes, Waits, WorkerName, WriteContext,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};

use crate::daemons::Daemons;
use crate::pages::within_page_size;
use crate::requests::Requests;
use crate::rescue::LostAttempts;
use crate::table::Table;

/// An in-memory [`Store`]. The store test suite runs on it as well as on the real backends.
pub struct MemoryStore {
    state: Mutex<State>,
    changes: watch::Sender<ChangeCursor>,
    clock: Box<dyn Fn() -> Timestamp + Send + Sync>,
    slow_progress: Option<SlowProgress>,
}

/// Delays each write of log lines and progress, so that other writes can overtake it.
pub struct SlowProgress {
    /// How long each write takes to reach the queue.
    pub latency: Duration,
    /// Notified when a write sets off.
    pub began: Arc<Notify>,
}

#[derive(Default)]
struct State {
    table: Table,
    daemons: Daemons,
    requests: Requests,
    long_poll: Option<LongPoll>,
    is_closed: bool,
}

impl Default for MemoryStore {
    fn default() -> Self {
        Self::new()
    }
}

impl MemoryStore {
    /// Creates an empty queue that uses the system clock.
    pub fn new() -> Self {
        Self::with_clock(Timestamp::now)
    }

    /// Creates an empty queue that gets the current time from `clock`.
    pub fn with_clock(clock: impl Fn() -> Timestamp + Send + Sync + 'static) -> Self {
        let changes = watch::Sender::new(ChangeCursor::default().next());
        Self { state: Mutex::default(), changes, clock: Box::new(clock), slow_progress: None }
    }

    /// Creates an empty queue that is slow to store log lines and progress.
    pub fn with_slow_progress(slow_progress: SlowProgress) -> Self {
        Self { slow_progress: Some(slow_progress), ..Self::new() }
    }

    /// Adds jobs and dependencies as an application does with plain SQL. See [`Table::insert`].
    pub fn insert(&self, jobs: Vec<NewJob>, dependencies: &[(Id, Dependency)]) {
        _ = self.write(|state, now| state.table.insert(jobs, dependencies, now));
    }

    /// Calls `f` with the locked state and the current time, without waking the callers of `wait_for_change`.
    fn with_state<T>(&self, f: impl FnOnce(&mut State, Timestamp) -> T) -> Result<T, StoreError> {
        let mut state = self.lock();
        if state.is_closed {
            return Err(StoreError::Closed);
        }
        Ok(f(&mut state, (self.clock)()))
    }

    /// Changes the queue, and wakes the callers of `wait_for_change`.
    fn write<T>(&self, write: impl FnOnce(&mut State, Timestamp) -> T) -> Result<T, StoreError> {
        self.write_if(|_| true, write)
    }

    /// Like [`write`](Self::write), but first checks the tenants that `context` requires.
    fn write_for<T>(
        &self,
        context: &WriteContext,
        write: impl FnOnce(&mut State, Timestamp) -> T,
    ) -> Result<T, StoreError> {
        self.lock().table.tenants.require(&context.required_tenants)?;
        self.write(write)
    }

    /// Like [`write`](Self::write), but wakes callers only if `changed` returns `true` for the result.
    fn write_if<T>(
        &self,
        changed: impl FnOnce(&T) -> bool,
        write: impl FnOnce(&mut State, Timestamp) -> T,
    ) -> Result<T, StoreError> {
        let result = self.with_state(write)?;
        if changed(&result) {
            self.changes.send_modify(|newest| *newest = newest.next());
        }
        Ok(result)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl State {
    /// Returns `job` as users should see it: a job that is leased but known not to have started is shown as pending.
    fn shown(&self, job: &Job) -> Job {
        let mut shown = self.table.with_waits(job);
        let worker = job.worker.as_deref().unwrap_or_default();
        let lease = Lease { job: job.reference, token: job.lease, worker: WorkerName::new(worker) };
        if job.status == Status::Running && !self.daemons.may_have_started(&lease) {
            shown.show_as_pending();
        }
        shown
    }

    fn enqueue(&mut self, jobs: Vec<NewJob>, now: Timestamp) -> Result<Vec<Enqueued>, StoreError> {
        let added = self.table.enqueue(jobs, now)?;
        self.run_long_poll(now);
        Ok(added)
    }

    fn tick(&mut self, tick: Tick, now: Timestamp) -> Result<Ticked, StoreError> {
        let ticked = self.table.tick(tick, now)?;
        self.run_long_poll(now);
        Ok(ticked)
    }

    fn forget_lifetime(&mut self, name: &str) {
        if self.table.lifetimes.remove(name).is_some() {
            self.daemons.revise_shared_settings();
        }
    }

    fn forget_override(&mut self, job_type: &JobType) {
        if self.table.lifetimes.get(job_type.as_str()).is_some_and(|lifetime| !lifetime.is_deployed) {
            self.forget_lifetime(job_type.as_str());
        }
    }

    fn run_long_poll(&mut self, now: Timestamp) {
        if let Some(long_poll) = self.long_poll.take()
            && let Some((claim, reply)) = long_poll.take()
        {
            // Sending fails only if the worker has stopped waiting for the reply.
            _ = reply.send(Ok(self.table.claim(&claim, now)));
        }
    }
}

#[async_trait]
impl Producer for MemoryStore {
    async fn enqueue(&self, context: &WriteContext, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        self.write_for(context, |state, now| state.enqueue(jobs, now))?
    }

    async fn enqueue_once(
        &self,
        context: &WriteContext,
        request: RequestKey,
        jobs: Vec<NewJob>,
    ) -> Result<KeyedResponse, StoreError> {
        self.write_for(context, |state, now| {
            if let Some(response) = state.requests.find(request) {
                return Ok(response);
            }
            let results = state.enqueue(jobs, now)?;
            state.requests.add(request, results.clone(), now);
            Ok(KeyedResponse::First(results))
        })?
    }

    async fn replay(&self, request: RequestKey) -> Result<Option<KeyedResponse>, StoreError> {
        self.with_state(|state, _| state.requests.find(request))
    }

    async fn signal(
        &self,
        context: &WriteContext,
        recipient: Recipient,
        signal: Signal,
    ) -> Result<Option<(Id, Delivery)>, StoreError> {
        self.write_for(context, |state, now| state.table.signal(&recipient, &signal, &context.author, now))
    }

    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError> {
        self.with_state(|state, now| state.table.holder(job_type.as_str(), key, except.as_ref(), now).cloned())
    }
}

#[async_trait]
impl Executor for MemoryStore {
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.write_if(|claims: &Claims| !claims.jobs.is_empty(), |state, now| state.table.claim(&claim, now))
    }

    fn start_long_poll(&self, claim: LongPoll) {
        self.lock().long_poll = Some(claim);
    }

    fn started(&self, lease: &Lease) {
        self.lock().daemons.started(lease);
    }

    fn ended(&self, lease: &Lease) {
        self.lock().daemons.ended(lease);
    }

    fn crash_recorder(&self, worker: &WorkerName) -> Option<CrashRecorder> {
        self.lock().daemons.crash_recorder(worker)
    }

    async fn renew(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        self.write(|state, now| state.table.renew(&leases, now))
    }

    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        self.with_state(|state, _| state.table.stale(&leases))
    }

    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError> {
        self.with_state(|state, _| state.table.lease_states(&leases))
    }

    async fn attempts_of_same_worker(&self, claim: WorkerName) -> Result<Vec<ExternalAttempt>, StoreError> {
        self.with_state(|state, now| state.table.attempts_of_same_worker(&claim, now))
    }

    async fn save_progress(&self, context: &WriteContext, progress: Vec<Progress>) -> Result<(), StoreError> {
        if let Some(slow) = &self.slow_progress {
            slow.began.notify_one();
            tokio::time::sleep(slow.latency).await;
        }
        self.write_for(context, |state, _| state.table.save_progress(progress))
    }

    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError> {
        self.with_state(|state, _| state.table.load_steps(&lease))
    }

    async fn begin_step(&self, context: &WriteContext, step: StepBegin) -> Result<StepWrite, StoreError> {
        self.write_for(context, |state, now| state.table.begin_step(step, now))
    }

    async fn finish_step(&self, context: &WriteContext, step: StepFinish) -> Result<StepWrite, StoreError> {
        self.write_for(context, |state, now| state.table.finish_step(step, now))?
    }

    async fn fail_step(&self, context: &WriteContext, step: StepFail) -> Result<StepWrite, StoreError> {
        self.write_for(context, |state, now| state.table.fail_step(step, now))
    }

    async fn store_patch(&self, context: &WriteContext, marker: StepBegin) -> Result<StepWrite, StoreError> {
        self.write_for(context, |state, now| state.table.store_patch(marker, now))
    }

    async fn aliases(&self, job: JobRef) -> Result<HashMap<Id, Id>, StoreError> {
        self.with_state(|state, _| state.table.holders_of_aliases(job))
    }

    async fn wait(&self, context: &WriteContext, wait: StepWait) -> Result<WaitReply, StoreError> {
        self.write_for(context, |state, now| state.table.wait(&wait, now))
    }

    async fn abort_suspended(&self, lease: Lease, error: String) -> Result<AttemptWrite, StoreError> {
        self.write(|state, now| state.table.abort_suspended(&lease, error, now))
    }

    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        self.write(|state, now| state.table.complete(receipt, result, follow_ups, now))?
    }

    async fn complete_without_result(
        &self,
        receipt: Receipt,
        reason: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        self.write(|state, now| state.table.complete_without_result(receipt, reason, follow_ups, now))?
    }

    async fn fail(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        failure: AttemptFailure,
    ) -> Result<AttemptWrite, StoreError> {
        self.write_for(context, |state, now| state.table.fail(receipt, failure, now))
    }

    async fn snooze(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        delay: Duration,
    ) -> Result<AttemptWrite, StoreError> {
        self.write_for(context, |state, now| state.table.snooze(receipt, delay, now))
    }

    async fn continue_later(&self, context: &WriteContext, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        self.write_for(context, |state, now| state.table.continue_later(receipt, now))
    }

    async fn wake_stuck(&self, types: Vec<JobType>) -> Result<(), StoreError> {
        self.write(|state, now| {
            for job_type in &types {
                state.table.wake_stuck(job_type, now);
            }
        })
    }

    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        self.write(|state, now| state.table.requeue(receipt, now))
    }

    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError> {
        self.write(|state, _| state.table.unclaim(&leases))
    }

    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError> {
        self.write(|state, now| state.table.expire_claimed(&lease, now))
    }
}

#[async_trait]
impl Inspector for MemoryStore {
    fn now(&self) -> Timestamp {
        (self.clock)()
    }

    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError> {
        self.with_state(|state, _| state.table.resolve(id))
    }

    async fn resolve_end(&self, end: &Id) -> Result<Resolved, StoreError> {
        self.with_state(|state, _| state.table.resolve_end(end))
    }

    async fn alias(&self, id: &Id) -> Result<Option<Id>, StoreError> {
        self.with_state(|state, _| state.table.alias(id))
    }

    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError> {
        self.with_state(|state, _| state.table.find(id).map(|job| state.shown(job)))
    }

    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError> {
        let page = self.with_state(|state, now| state.table.list(&filter, |job| state.shown(job), now))?;
        Ok(within_page_size(page, filter.order))
    }

    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError> {
        let page = self.with_state(|state, now| state.table.list(&filter, |job| state.shown(job), now))?;
        let Page { mut jobs, next, compared } = page;
        if !filter.previews {
            for job in &mut jobs {
                job.payload.clear();
            }
        }
        Ok(Page { jobs: jobs.into_iter().map(JobSummary::from).collect(), next, compared })
    }

    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError> {
        self.with_state(|state, now| state.table.matching(&filter, |job| state.shown(job), now).len().min(limit))
    }

    async fn select(&self, filter: Filter) -> Result<Selected, StoreError> {
        self.with_state(|state, now| state.table.select(&filter, now))
    }

    async fn attempt_page(&self, id: &Id, after: Option<i64>) -> Result<AttemptPage, StoreError> {
        self.with_state(|state, _| state.table.attempt_page(id, after))
    }

    async fn history(&self, id: &Id) -> Result<Option<(Job, AttemptPage)>, StoreError> {
        self.with_state(|state, _| Some((state.shown(state.table.find(id)?), state.table.attempt_page(id, None))))
    }

    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError> {
        self.with_state(|state, _| state.table.steps(id))
    }

    async fn step_values(&self, id: &Id, names: Vec<String>) -> Result<Vec<StoredStep>, StoreError> {
        self.with_state(|state, _| state.table.step_values(id, &names))
    }

    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError> {
        self.with_state(|state, _| state.table.row(id).map_or_else(Vec::new, |row| row.history.changes.clone()))
    }

    async fn waits(&self, id: &Id) -> Result<Waits, StoreError> {
        self.with_state(|state, now| state.table.waits(id, now))
    }

    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError> {
        self.with_state(|state, _| state.table.relatives(id))
    }

    async fn scheduled_by(&self, schedule: &ScheduleSpec, limit: usize) -> Result<Vec<JobLink>, StoreError> {
        let is_scheduled =
            |job: &Job| job.job_type == schedule.job_type && job.tags.get(ScheduleSpec::TAG) == Some(&schedule.name);
        self.with_state(|state, _| state.table.latest(limit, is_scheduled))
    }

    async fn logs(&self, id: &Id, from: LogCursor) -> Result<LogPage, StoreError> {
        self.with_state(|state, _| state.table.log_page(id, from))
    }

    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError> {
        self.with_state(|state, now| state.table.obstacle(id, now))
    }

    async fn wait_for_change(&self, since: ChangeCursor, _: Duration, _: Duration) -> Result<ChangeCursor, StoreError> {
        let mut changes = self.changes.subscribe();
        let newest = changes.wait_for(|newest| *newest > since).await.map_err(|_| StoreError::Closed)?;
        let newest = *newest;
        self.with_state(|_, _| newest)
    }
}

#[async_trait]
impl Monitor for MemoryStore {
    async fn counts(&self) -> Result<Counts, StoreError> {
        self.with_state(|state, _| state.table.counts())
    }

    async fn overview(&self) -> Result<Overview, StoreError> {
        self.with_state(|state, now| state.table.overview(now, |job| state.shown(job)))
    }

    async fn types(&self) -> Result<TypeStates, StoreError> {
        self.with_state(|state, now| state.table.types(now))
    }

    async fn activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.with_state(|state, now| state.table.activity(last, now))
    }

    async fn usage(&self, day: Timestamp, pattern: TypePattern) -> Result<Vec<Usage>, StoreError> {
        self.with_state(|state, _| state.table.usage_on(day, &pattern))
    }

    async fn waiting_types(&self) -> Result<WaitingTypes, StoreError> {
        self.with_state(|state, now| state.table.waiting_types(now))
    }

    async fn count_waiting(&self, pattern: TypePattern, limit: u64) -> Result<u64, StoreError> {
        self.with_state(|state, _| state.table.count_waiting(&pattern).min(limit))
    }

    async fn types_with_waiting_jobs(&self, pattern: TypePattern) -> Result<BTreeSet<String>, StoreError> {
        self.with_state(|state, _| state.table.types_with_waiting_jobs(&pattern))
    }

    async fn outlook(&self) -> Result<Outlook, StoreError> {
        self.with_state(|state, _| state.table.outlook())
    }

    async fn due_within(&self, within: Duration) -> Result<u64, StoreError> {
        self.with_state(|state, now| state.table.due_within(within, now))
    }

    async fn health(&self) -> Result<Option<String>, StoreError> {
        Ok(None)
    }
}

#[async_trait]
impl Admin for MemoryStore {
    async fn cancel_with(&self, context: &WriteContext, id: &Id, cascade: Cascade) -> Result<Cancelled, StoreError> {
        self.write_for(context, |state, now| state.table.cancel(id, cascade, &context.author, now))
    }

    async fn retry(&self, context: &WriteContext, id: &Id, steps: DropSteps) -> Result<Retried, StoreError> {
        self.write_for(context, |state, now| state.table.retry(id, &steps, &context.author, now))
    }

    async fn retry_each(
        &self,
        context: &WriteContext,
        ids: Vec<Id>,
        steps: DropSteps,
    ) -> Result<Vec<Retried>, StoreError> {
        self.write_for(context, |state, now| {
            ids.iter().map(|id| state.table.retry(id, &steps, &context.author, now)).collect()
        })
    }

    async fn retry_with(
        &self,
        context: &WriteContext,
        id: &Id,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError> {
        self.write_for(context, |state, now| state.table.retry_with(id, &steps, payload, &context.author, now))
    }

    async fn edit(&self, context: &WriteContext, id: &Id, edit: Edit) -> Result<Edited, StoreError> {
        self.write_for(context, |state, now| state.table.edit(id, edit, &context.author, now))
    }

    async fn cancel_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        cascade: Cascade,
    ) -> Result<BulkResult, StoreError> {
        self.write_for(context, |state, now| state.table.cancel_many(&jobs, &from, cascade, &context.author, now))
    }

    async fn retry_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError> {
        self.write_for(context, |state, now| state.table.retry_many(&jobs, &from, &steps, &context.author, now))
    }

    async fn delete_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError> {
        self.write_for(context, |state, _| state.table.delete_many(&jobs, &from))
    }

    /// Does nothing, because this store has no files in which deleted data could remain.
    async fn erase_deleted(&self) {}

    async fn pause(
        &self,
        context: &WriteContext,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError> {
        self.write_for(context, |state, now| state.table.pause(&scope, length, reason.as_deref(), now))
    }

    async fn resume(&self, context: &WriteContext, scope: PauseScope) -> Result<Option<Pause>, StoreError> {
        self.write_for(context, |state, now| state.table.resume(&scope, now))
    }
}

#[async_trait]
impl Scheduler for MemoryStore {
    async fn schedules(&self) -> Result<Schedules, StoreError> {
        self.with_state(|state, now| state.table.schedules(now))
    }

    async fn due_schedules(&self) -> Result<DueSchedules, StoreError> {
        self.with_state(|state, now| state.table.due_schedules(now))
    }

    async fn set_schedules(
        &self,
        specs: Vec<ScheduleSpec>,
        remove: Vec<String>,
    ) -> Result<ScheduleChanges, StoreError> {
        let changed = |changes: &ScheduleChanges| !changes.is_empty();
        self.write_if(changed, |state, _| {
            let changes = state.table.set_schedules(specs, &remove);
            if !changes.is_empty() {
                state.daemons.revise_shared_settings();
            }
            changes
        })
    }

    async fn schedule(&self, name: &str) -> Result<Option<Schedule>, StoreError> {
        self.with_state(|state, _| state.table.schedules.get(name).cloned())
    }

    async fn put_schedule(
        &self,
        context: &WriteContext,
        schedule: NewSchedule,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError> {
        self.write_for(context, |state, now| state.table.put_schedule(schedule, &state.daemons.running(now)))
    }

    async fn delete_schedule(
        &self,
        name: &str,
        types: Option<TypeSet>,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError> {
        self.write(|state, now| state.table.delete_schedule(name, types.as_ref(), &state.daemons.running(now)))
    }

    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError> {
        self.write(|state, now| state.tick(tick, now))?
    }

    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError> {
        self.write(|state, _| state.table.record_schedule_error(name, error))
    }

    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.write(|state, now| state.table.pause_schedule(name, now))
    }

    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.write(|state, _| state.table.resume_schedule(name))
    }
}

#[async_trait]
impl Maintenance for MemoryStore {
    /// Rescues only jobs with expired leases. This store lives in its workers' process, so it never sees a worker die.
    async fn rescue(&self, expired_by: Option<Timestamp>, limit: usize) -> Result<Vec<Rescued>, StoreError> {
        let changed = |rescued: &Vec<Rescued>| !rescued.is_empty();
        self.write_if(changed, |State { table, daemons, .. }, now| {
            let lost = LostAttempts { dead: &[], crashes: &daemons.crashes(), expired_by, limit };
            table.rescue(lost, |lease| daemons.may_have_started(lease), fastrand::f64, now)
        })
    }

    async fn running_attempts(&self) -> Result<Vec<RunningAttempt>, StoreError> {
        self.with_state(|state, now| state.table.running_attempts(now))
    }

    async fn expire(
        &self,
        start_within: BTreeMap<JobType, Duration>,
        limit: usize,
    ) -> Result<Vec<Expired>, StoreError> {
        let changed = |expired: &Vec<Expired>| !expired.is_empty();
        self.write_if(changed, |state, now| state.table.expire(&start_within, limit, now))
    }

    async fn prune(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError> {
        self.write_if(
            |pruned: &Pruned| pruned.deleted > 0,
            |state, now| {
                state.requests.prune(now);
                state.table.prune(&retention, limit, now)
            },
        )
    }

    async fn prunable(&self, retention: RetentionByType) -> Result<Selected, StoreError> {
        self.with_state(|state, now| state.table.prunable(&retention, now))
    }

    async fn set_limits(&self, context: &WriteContext, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError> {
        self.write_for(context, |state, now| {
            state.table.set_limits(&limits, now);
            state.daemons.revise_shared_settings();
        })
    }

    async fn lifetimes(&self) -> Result<BTreeMap<TypePattern, Lifetime>, StoreError> {
        self.with_state(|state, _| state.table.lifetimes.clone())
    }

    async fn set_lifetimes(&self, lifetimes: BTreeMap<TypePattern, Lifetime>) -> Result<(), StoreError> {
        self.write(|state, _| {
            state.table.lifetimes.extend(lifetimes);
            state.daemons.revise_shared_settings();
        })
    }

    async fn forget_lifetime(&self, types: TypePattern) -> Result<(), StoreError> {
        self.write(|state, _| state.forget_lifetime(types.as_str()))
    }

    async fn record_backlog(&self, backlog: Vec<TypeOverview>) -> Result<(), StoreError> {
        self.write(|state, now| state.table.activity.record_backlog(&backlog, now))
    }

    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError> {
        self.with_state(|state, now| state.table.pending_hook_events(hook, now))
    }

    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError> {
        self.write(|state, now| state.table.advance_hook(advance, now))?
    }
}

#[async_trait]
impl Fleet for MemoryStore {
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        self.with_state(|state, _| state.daemons.register(worker))
    }

    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError> {
        self.write(|state, now| state.daemons.announce(daemon, now))
    }

    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError> {
        self.write(|state, _| state.daemons.retire(worker))
    }

    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError> {
        self.with_state(|state, _| state.daemons.announced())
    }

    async fn set_daemon_paused(&self, worker: &WorkerName, paused: bool) -> Result<bool, StoreError> {
        self.write(|state, now| state.daemons.set_daemon_paused(worker, paused, now))
    }

    async fn request_reload(&self, worker: &WorkerName) -> Result<Option<u64>, StoreError> {
        self.write(|state, _| state.daemons.request_reload(worker))
    }

    async fn daemon_requests(&self, worker: &WorkerName) -> Result<DaemonRequests, StoreError> {
        self.with_state(|state, _| state.daemons.requests(worker))
    }

    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError> {
        self.with_state(|state, _| state.table.versions())
    }

    async fn activate_versions(&self, versions: Vec<(JobType, Digest)>) -> Result<(), StoreError> {
        self.write(|state, now| {
            for (job_type, digest) in versions {
                state.table.activate_version(&job_type, digest, now);
            }
        })
    }
}

#[async_trait]
impl Deployments for MemoryStore {
    async fn release(
        &self,
        context: &WriteContext,
        release: NewRelease,
    ) -> Result<Result<u64, ReleaseRefusal>, StoreError> {
        self.write_for(context, |state, now| {
            state.table.check_release(&release, &state.daemons.running(now))?;
            for version in &release.versions {
                state.forget_override(&version.job_type);
            }
            Ok(state.table.release(release, &context.author, now))
        })
    }

    async fn check_release(&self, release: NewRelease) -> Result<Result<(), ReleaseRefusal>, StoreError> {
        self.with_state(|state, now| state.table.check_release(&release, &state.daemons.running(now)))
    }

    async fn releases(&self, owner: CodeOwner, before: u64) -> Result<Vec<Release>, StoreError> {
        self.with_state(|state, _| state.table.releases(&owner, before, Release::KEPT as usize))
    }

    async fn versions_with_code(&self, owner: CodeOwner, code: Digest) -> Result<Vec<DeployedVersion>, StoreError> {
        self.with_state(|state, _| {
            state.table.with_code(&owner, code).map(|it| it.deployment.version.clone()).collect()
        })
    }

    async fn undeploy(&self, context: &WriteContext, job_type: JobType, newest: Digest) -> Result<bool, StoreError> {
        self.write_for(context, |state, now| state.table.undeploy(&job_type, newest, now))
    }

    async fn deployments(&self, job_type: JobType) -> Result<Vec<Deployment>, StoreError> {
        self.with_state(|state, _| state.table.deployments(&job_type))
    }

    async fn deployed_versions(&self, job_type: JobType) -> Result<Vec<DeployedVersion>, StoreError> {
        Ok(self.deployments(job_type).await?.into_iter().map(|deployment| deployment.version).collect())
    }

    async fn deployed_types(&self, pattern: TypePattern) -> Result<Vec<DeployedVersion>, StoreError> {
        self.with_state(|state, _| state.table.deployed_types(&pattern))
    }

    async fn newest_secrets(&self) -> Result<Option<(JobType, Vec<u8>)>, StoreError> {
        self.with_state(|state, _| state.table.newest_secrets())
    }

    async fn deployed_code(&self, job_type: JobType, digest: Digest) -> Result<Option<Vec<u8>>, StoreError> {
        self.with_state(|state, _| state.table.deployed_code(&job_type, digest))
    }
}

#[async_trait]
impl Tenants for MemoryStore {
    async fn create_tenant(&self, tenant: NewTenant) -> Result<TenantCreation, StoreError> {
        self.write(|state, now| state.table.create_tenant(tenant, now))
    }

    async fn update_tenant(&self, name: TenantName, update: TenantUpdate) -> Result<Option<Tenant>, StoreError> {
        self.write(|state, _| state.table.tenants.update(&name, update))
    }

    async fn tenant_changes(&self, revision: u64) -> Result<TenantChanges, StoreError> {
        self.with_state(|state, _| state.table.tenants.changes(revision))
    }

    async fn tenant_gates(
        &self,
        quotas: BTreeMap<TenantName, Quota>,
    ) -> Result<BTreeMap<TenantName, Gate>, StoreError> {
        self.with_state(|state, now| {
            quotas.iter().map(|(name, quota)| (name.clone(), state.table.tenant_gate(name, *quota, now))).collect()
        })
    }

    async fn finish_erasure(&self, name: TenantName) -> Result<(), StoreError> {
        self.write(|state, now| state.table.finish_erasure(&name, now))
    }
}

#[async_trait]
impl Store for MemoryStore {
    async fn close(&self) {
        self.lock().is_closed = true;
        self.changes.send_modify(|newest| *newest = newest.next());
    }
}
