//! [`PostgresStore`]: sends each operation to the writer or to a reader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::db::session::Session;
use super::db::session_key::SessionKey;
use super::dispatch::{claim, gates, types};
use super::fleet::{daemons, incidents, plugin_files, schedules, versions};
use super::lifecycle::rescue::Search;
use super::lifecycle::{cancel, edit, end_attempt, enqueue, expire, heartbeat, lease_state, rescue, retry, steps};
use super::query::{bulk_select, find, history, list, relatives};
use super::retention::{delete, prune};
use super::runtime::batch::BatchOrder;
use super::runtime::readers::Readers;
use super::runtime::thread::Thread;
use super::runtime::watch::ChangeWatcher;
use super::runtime::writer::Writer;
use super::stats::{activity, counts, health, upkeep};
use super::{OpenError, PostgresOptions};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::{StoppedWorker, Workers};
use crate::model::retention::PruneCursor;
use crate::{
    Activities, Admin, AttemptFailure, AttemptRecord, AttemptWrite, BulkResult, Cancelled, ChangeCursor, Claim, Claims,
    Counts, CrashRecorder, Daemon, Deleted, Digest, DropSteps, Edit, Edited, Enqueued, Executor, Expired, Filter,
    Fleet, HookAdvance, Id, Inspector, Job, JobRef, JobSummary, JobType, Lease, LeaseState, LogLine, Maintenance,
    ManualChange, Monitor, NewJob, Obstacle, OpenMode, Overview, Page, ParkedClaim, Pause, PauseScope, Payload,
    PendingHookEvents, Producer, Progress, Pruned, PushedPlugin, Receipt, Refund, Relatives, Rescued, Resolved,
    Retention, Retried, RetryPolicies, ScheduleChanges, ScheduleSpec, Scheduler, Schedules, Selected, StaleLease,
    Status, StepBegin, StepFinish, StepRecord, StepWrite, Storage, Store, StoreError, StoredStep, Tick, Ticked,
    TypeLimits, TypeOverview, TypeStates, VersionRecord, WorkerName,
};

/// A queue in PostgreSQL. Used from any number of tasks.
pub struct PostgresStore {
    writer: Writer,
    readers: Readers,
    watch: ChangeWatcher,
    thread: Thread,
    /// `None` behind a pooler, where no session is its own.
    session_key: Option<SessionKey>,
    workers: Arc<Workers>,
    /// How far the deletion of old jobs has come.
    prune: Mutex<PruneCursor>,
}

impl PostgresStore {
    /// Connects and migrates the tables of the queue. Blocks.
    ///
    /// # Errors
    /// See [`OpenError`]; [`OpenError::NoTable`] doesn't occur with [`OpenMode::Create`].
    pub fn open(options: PostgresOptions, mode: OpenMode) -> Result<Self, OpenError> {
        let (writer, inbox) = Writer::new();
        let (readers, calls) = Readers::new();
        let (watch, changes) = ChangeWatcher::new();
        let key = SessionKey::random();
        let session_key = Some(key).filter(|_| !options.url.is_pooled());
        let workers = Workers::within(options.worker_files.clone().unwrap_or_default(), options.worker_prefix());
        let url = options.url.clone();
        let thread = Thread::start(options, mode, key, inbox, calls, changes).map_err(|error| error.at(&url))?;
        Ok(Self { writer, readers, watch, thread, session_key, workers: Arc::new(workers), prune: Mutex::default() })
    }
}

#[async_trait]
impl Producer for PostgresStore {
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        self.writer.write_joined(BatchOrder::Enqueue, jobs, enqueue::enqueue_calls).await
    }

    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError> {
        let (job_type, key) = (job_type.clone(), key.to_owned());
        self.readers.read(async move |db| find::holder(db, &job_type, &key, except.as_ref()).await).await
    }
}

#[async_trait]
impl Executor for PostgresStore {
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.writer.write(BatchOrder::Last, claim, claim::claim).await
    }

    fn park_claim(&self, claim: ParkedClaim) {
        self.writer.park_claim(claim);
    }

    fn started(&self, lease: &Lease) {
        self.workers.started(lease.worker.as_str(), (lease.job.seq(), lease.token));
    }

    fn ended(&self, lease: &Lease) {
        self.workers.ended(lease.worker.as_str(), (lease.job.seq(), lease.token));
    }

    fn crash_recorder(&self, worker: &WorkerName) -> Option<CrashRecorder> {
        self.workers.crash_recorder(worker.as_str())
    }

    async fn renew(&self, leases: Vec<Lease>, lease: Duration) -> Result<Vec<StaleLease>, StoreError> {
        let renew =
            async |db: &Session, (leases, hold): &(Vec<Lease>, Duration)| heartbeat::renew(db, leases, *hold).await;
        self.writer.write(BatchOrder::First, (leases, lease), renew).await
    }

    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        self.readers.read(async move |db| heartbeat::stale(db, &leases).await).await
    }

    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError> {
        self.readers.read(async move |db| lease_state::states(db, &leases).await).await
    }

    async fn save_progress(&self, progress: Vec<Progress>) -> Result<(), StoreError> {
        self.writer
            .write(BatchOrder::First, progress, async |db, progress| heartbeat::save_progress(db, progress).await)
            .await
    }

    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError> {
        self.readers.read(async move |db| steps::load(db, &lease).await).await
    }

    async fn begin_step(&self, step: StepBegin) -> Result<StepWrite, StoreError> {
        self.writer.write(BatchOrder::Row(step.lease.job.seq()), step, steps::begin).await
    }

    async fn finish_step(&self, step: StepFinish) -> Result<StepWrite, StoreError> {
        self.writer.write(BatchOrder::Row(step.lease.job.seq()), step, steps::finish).await
    }

    async fn forget_steps(&self, lease: Lease, names: Vec<String>) -> Result<StepWrite, StoreError> {
        let order = BatchOrder::Row(lease.job.seq());
        let forget = async |db: &Session, (lease, names): &(Lease, Vec<String>)| steps::forget(db, lease, names).await;
        self.writer.write(order, (lease, names), forget).await
    }

    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        if receipt.trial.is_none() && follow_ups.is_empty() {
            let request = (receipt, result);
            return self.writer.write_joined(BatchOrder::Complete, request, end_attempt::complete_many).await;
        }
        let complete = async |db: &Session, (receipt, result, follow_ups): &(Receipt, String, Vec<NewJob>)| {
            end_attempt::complete(db, receipt, result, follow_ups).await
        };
        // Follow-ups may concern other jobs, by their key or as their parents.
        self.writer.write(BatchOrder::First, (receipt, result, follow_ups), complete).await
    }

    async fn fail(&self, receipt: Receipt, failure: AttemptFailure) -> Result<AttemptWrite, StoreError> {
        let order = order_of(&receipt);
        let fail = async |db: &Session, (receipt, failure): &(Receipt, AttemptFailure)| {
            end_attempt::fail(db, receipt, failure).await
        };
        self.writer.write(order, (receipt, failure), fail).await
    }

    async fn snooze(&self, receipt: Receipt, delay: Duration) -> Result<AttemptWrite, StoreError> {
        let order = order_of(&receipt);
        let snooze =
            async |db: &Session, (receipt, delay): &(Receipt, Duration)| end_attempt::snooze(db, receipt, *delay).await;
        self.writer.write(order, (receipt, delay), snooze).await
    }

    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        self.writer.write(order_of(&receipt), receipt, end_attempt::requeue).await
    }

    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, leases, async |db, leases| end_attempt::unclaim(db, leases).await).await
    }

    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError> {
        self.writer.write(BatchOrder::Row(lease.job.seq()), lease, expire::expire_claimed).await
    }
}

#[async_trait]
impl Inspector for PostgresStore {
    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| find::resolve(db, &id).await).await
    }

    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError> {
        let (id, workers) = (id.clone(), Arc::clone(&self.workers));
        self.readers
            .read(async move |db| Ok(find::find(db, &id).await?.map(|job| StartNotes::of(&workers).show(job))))
            .await
    }

    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(async move |db| list::jobs(db, &StartNotes::of(&workers), &filter).await).await
    }

    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(async move |db| list::summaries(db, &StartNotes::of(&workers), &filter).await).await
    }

    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(async move |db| list::matching(db, &StartNotes::of(&workers), &filter, limit).await).await
    }

    async fn select(&self, filter: Filter) -> Result<Selected, StoreError> {
        self.readers.read(async move |db| bulk_select::select(db, &filter).await).await
    }

    async fn attempts(&self, id: &Id) -> Result<Vec<AttemptRecord>, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| history::attempts(db, &id).await).await
    }

    async fn history(&self, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>, StoreError> {
        let (id, workers) = (id.clone(), Arc::clone(&self.workers));
        let history = async move |db: &Session| {
            let history = history::history(db, &id).await?;
            Ok(history.map(|(job, attempts)| (StartNotes::of(&workers).show(job), attempts)))
        };
        self.readers.read(history).await
    }

    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| history::steps(db, &id).await).await
    }

    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| history::changes(db, &id).await).await
    }

    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| relatives::relatives(db, &id).await).await
    }

    async fn logs(&self, id: &Id, skip: usize) -> Result<Vec<LogLine>, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| history::logs(db, &id, skip).await).await
    }

    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError> {
        let id = id.clone();
        self.readers.read(async move |db| gates::obstacle(db, &id).await).await
    }

    async fn wait_for_change(
        &self,
        since: ChangeCursor,
        _poll: Duration,
        max_poll: Duration,
    ) -> Result<ChangeCursor, StoreError> {
        self.watch.wait_for_change(since, max_poll).await
    }
}

#[async_trait]
impl Monitor for PostgresStore {
    async fn counts(&self) -> Result<Counts, StoreError> {
        self.readers.read(counts::counts).await
    }

    async fn overview(&self) -> Result<Overview, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(async move |db| counts::overview(db, Some(&StartNotes::of(&workers))).await).await
    }

    async fn backlog(&self) -> Result<Vec<TypeOverview>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(async move |db| counts::backlog(db, Some(&StartNotes::of(&workers))).await).await
    }

    async fn types(&self) -> Result<TypeStates, StoreError> {
        self.readers.read(gates::states).await
    }

    async fn activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.readers.read(async move |db| activity::read(db, last).await).await
    }

    async fn has_running(&self) -> Result<bool, StoreError> {
        self.readers.read(counts::has_running).await
    }

    async fn due_within(&self, within: Duration) -> Result<u64, StoreError> {
        self.readers.read(async move |db| counts::due_within(db, within).await).await
    }

    async fn health(&self) -> Result<Option<String>, StoreError> {
        self.readers.read(health::health).await
    }

    async fn storage(&self) -> Result<Storage, StoreError> {
        let writes = self.writer.times();
        self.readers.read(async move |db| health::storage(db, &writes).await).await
    }
}

#[async_trait]
impl Admin for PostgresStore {
    async fn cancel(&self, id: &Id) -> Result<Cancelled, StoreError> {
        self.writer.write(BatchOrder::First, id.clone(), cancel::cancel).await
    }

    async fn retry(&self, id: &Id, policies: Arc<RetryPolicies>, steps: DropSteps) -> Result<Retried, StoreError> {
        let retry = async |db: &Session, (id, policies, steps): &(Id, Arc<RetryPolicies>, DropSteps)| {
            retry::retry(db, id, policies, steps).await
        };
        self.writer.write(BatchOrder::First, (id.clone(), policies, steps), retry).await
    }

    async fn retry_with(
        &self,
        id: &Id,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError> {
        let edit = Edit { payload: Some(payload), ..Edit::default() };
        let retry = async |db: &Session, (id, policies, steps, edit): &(Id, Arc<RetryPolicies>, DropSteps, Edit)| {
            let retried = retry::retry(db, id, policies, steps).await?;
            if matches!(retried, Retried::From(_)) {
                edit::edit(db, id, edit).await?;
            }
            Ok(retried)
        };
        self.writer.write(BatchOrder::First, (id.clone(), policies, steps, edit), retry).await
    }

    async fn edit(&self, id: &Id, edit: Edit) -> Result<Edited, StoreError> {
        let request = (id.clone(), edit);
        self.writer
            .write(BatchOrder::First, request, async |db: &Session, (id, edit): &(Id, Edit)| {
                edit::edit(db, id, edit).await
            })
            .await
    }

    async fn cancel_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<BulkResult, StoreError> {
        let cancel =
            async |db: &Session, (jobs, from): &(Vec<JobRef>, Vec<Status>)| cancel::cancel_many(db, jobs, from).await;
        self.writer.write(BatchOrder::First, (jobs, from), cancel).await
    }

    async fn retry_many(
        &self,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError> {
        type Request = (Vec<JobRef>, Vec<Status>, Arc<RetryPolicies>, DropSteps);
        let retry = async |db: &Session, (jobs, from, policies, steps): &Request| {
            retry::retry_many(db, jobs, from, policies, steps).await
        };
        self.writer.write(BatchOrder::First, (jobs, from, policies, steps), retry).await
    }

    async fn delete_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<Deleted, StoreError> {
        let delete =
            async |db: &Session, (jobs, from): &(Vec<JobRef>, Vec<Status>)| delete::delete_many(db, jobs, from).await;
        self.writer.write(BatchOrder::First, (jobs, from), delete).await
    }

    /// Vacuum overwrites deleted rows; when it runs is up to the server.
    async fn erase_deleted(&self) {}

    async fn pause(
        &self,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError> {
        let pause = async |db: &Session, (scope, length, reason): &(PauseScope, Option<Duration>, Option<String>)| {
            types::pause(db, scope, *length, reason.as_deref()).await
        };
        self.writer.write(BatchOrder::First, (scope, length, reason), pause).await
    }

    async fn resume(&self, scope: PauseScope) -> Result<Option<Pause>, StoreError> {
        self.writer.write(BatchOrder::First, scope, types::resume).await
    }
}

#[async_trait]
impl Scheduler for PostgresStore {
    async fn schedules(&self) -> Result<Schedules, StoreError> {
        self.readers.read(schedules::schedules).await
    }

    async fn set_schedules(&self, specs: Vec<ScheduleSpec>) -> Result<ScheduleChanges, StoreError> {
        self.writer.write(BatchOrder::First, specs, async |db, specs| schedules::set(db, specs).await).await
    }

    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError> {
        let order = if tick.jobs.is_empty() { BatchOrder::First } else { BatchOrder::Enqueue };
        self.writer.write(order, tick, schedules::tick).await
    }

    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError> {
        let note =
            async |db: &Session, (name, error): &(String, String)| schedules::record_error(db, name, error).await;
        self.writer.write(BatchOrder::First, (name.to_owned(), error.to_owned()), note).await
    }

    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name.to_owned(), async |db, name| schedules::pause(db, name).await).await
    }

    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name.to_owned(), async |db, name| schedules::resume(db, name).await).await
    }
}

#[async_trait]
impl Maintenance for PostgresStore {
    async fn rescue(
        &self,
        policies: Arc<RetryPolicies>,
        max_lease: Option<Duration>,
        limit: usize,
    ) -> Result<Vec<Rescued>, StoreError> {
        let (workers, asked) = (Arc::clone(&self.workers), Instant::now());
        let stopped = spawn_blocking(move || workers.stopped()).await.unwrap_or_default();
        if max_lease.is_none() && stopped.is_empty() {
            return Ok(Vec::new());
        }
        let search = Search {
            policies,
            workers: Arc::clone(&self.workers),
            stopped: stopped.iter().map(|worker| (worker.name().to_owned(), worker.is_dead)).collect(),
            max_lease,
            asked,
            limit,
        };
        let rescue = self.writer.write(BatchOrder::First, search, rescue::rescue).await?;
        let is_finished = |worker: &&StoppedWorker| rescue.finished.iter().any(|name| name == worker.name());
        stopped.iter().filter(is_finished).for_each(StoppedWorker::remove_file);
        Ok(rescue.rescued)
    }

    async fn expire(
        &self,
        start_within: BTreeMap<JobType, Duration>,
        limit: usize,
    ) -> Result<Vec<Expired>, StoreError> {
        let expire = async |db: &Session, (start_within, limit): &(BTreeMap<JobType, Duration>, usize)| {
            expire::expire(db, start_within, *limit).await
        };
        self.writer.write(BatchOrder::First, (start_within, limit), expire).await
    }

    async fn prune(&self, retention: Retention, limit: usize) -> Result<Pruned, StoreError> {
        let from = self.prune.lock().resume(retention);
        let prune = async move |db: &Session| prune::prune(db, &retention, limit, from).await;
        let (pruned, cursor) = self.readers.write(prune).await?;
        *self.prune.lock() = cursor;
        if !pruned.more {
            self.readers.write(upkeep::run).await?;
        }
        Ok(pruned)
    }

    async fn prunable(&self, retention: Retention) -> Result<Selected, StoreError> {
        self.readers.read(async move |db| prune::prunable(db, &retention).await).await
    }

    async fn set_limits(&self, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, limits, async |db, limits| types::set_limits(db, limits).await).await
    }

    async fn record_oldest_due(&self, ages: Vec<(String, Duration)>) -> Result<(), StoreError> {
        let note = async |db: &Session, ages: &Vec<(String, Duration)>| {
            activity::record_oldest_due(db, ages);
            Ok(())
        };
        self.writer.write(BatchOrder::Last, ages, note).await
    }

    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError> {
        let hook = hook.to_owned();
        self.readers.read(async move |db| incidents::pending_events(db, &hook).await).await
    }

    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::Enqueue, advance, incidents::advance_hook).await
    }
}

#[async_trait]
impl Fleet for PostgresStore {
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let (workers, name) = (Arc::clone(&self.workers), worker.clone());
        let registered = spawn_blocking(move || workers.register(name.as_str())).await;
        if let Err(error) = registered.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(
                "cannot create the worker file of this daemon: if it is killed, its jobs wait for their leases to expire ({error})"
            );
        }
        Ok(())
    }

    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, (daemon, self.session_key), daemons::announce).await
    }

    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let retire = async |db: &Session, worker: &WorkerName| {
            daemons::retire(db, worker.as_str()).await?;
            rescue::holds_jobs(db, worker.as_str()).await
        };
        // The lock on its file is released when the process ends. Jobs that it still holds are rescued then.
        if !self.writer.write(BatchOrder::First, worker.clone(), retire).await? {
            self.workers.retire(worker.as_str());
        }
        Ok(())
    }

    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError> {
        self.readers.read(daemons::daemons).await
    }

    async fn set_quiet(&self, worker: &WorkerName, quiet: bool) -> Result<bool, StoreError> {
        let set = async |db: &Session, (worker, quiet): &(WorkerName, bool)| {
            daemons::set_quiet(db, worker.as_str(), *quiet).await
        };
        self.writer.write(BatchOrder::First, (worker.clone(), quiet), set).await
    }

    async fn is_quiet(&self, worker: &WorkerName) -> Result<bool, StoreError> {
        let worker = worker.clone();
        self.readers.read(async move |db| daemons::is_quiet(db, worker.as_str()).await).await
    }

    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError> {
        self.readers.read(versions::versions).await
    }

    async fn activate_version(&self, job_type: JobType, digest: Digest) -> Result<(), StoreError> {
        let activate =
            async |db: &Session, (job_type, digest): &(JobType, Digest)| versions::activate(db, job_type, digest).await;
        self.writer.write(BatchOrder::First, (job_type, digest), activate).await
    }

    async fn refund_attempts(&self, job_type: JobType, digest: Digest) -> Result<Refund, StoreError> {
        let requeue = async |db: &Session, (job_type, digest): &(JobType, Digest)| {
            versions::refund_attempts(db, job_type, digest).await
        };
        self.writer.write(BatchOrder::First, (job_type, digest), requeue).await
    }

    async fn release_version(&self, job_type: JobType) -> Result<Option<Digest>, StoreError> {
        self.writer.write(BatchOrder::First, job_type, versions::release).await
    }

    async fn push_plugin(&self, name: JobType, digest: Digest, content: Vec<u8>) -> Result<(), StoreError> {
        let push = async |db: &Session, plugin: &(JobType, Digest, Vec<u8>)| plugin_files::push(db, plugin).await;
        self.writer.write(BatchOrder::First, (name, digest, content), push).await
    }

    async fn remove_plugin(&self, name: JobType) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name, plugin_files::remove).await
    }

    async fn pushed_plugins(&self) -> Result<Vec<PushedPlugin>, StoreError> {
        self.readers.read(plugin_files::all).await
    }

    async fn pushed_content(&self, name: JobType) -> Result<Option<Vec<u8>>, StoreError> {
        self.readers.read(async move |db| plugin_files::content(db, &name).await).await
    }
}

#[async_trait]
impl Store for PostgresStore {
    async fn close(&self) {
        self.writer.close();
        self.readers.close();
        self.thread.join().await;
        self.workers.release_locks();
    }
}

/// The end of an attempt concerns only its job, unless it is counted in the trial of a version.
fn order_of(receipt: &Receipt) -> BatchOrder {
    if receipt.trial.is_some() { BatchOrder::First } else { BatchOrder::Row(receipt.lease.job.seq()) }
}
