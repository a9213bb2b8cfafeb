//! [`SqliteStore`]: sends each operation to the writer or to a reader.

use std::collections::BTreeMap;
use std::path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::db::open;
use super::db::session::Session;
use super::dispatch::{claim, gates, types};
use super::files::db_files::DbFiles;
use super::fleet::{daemons, incidents, plugin_files, schedules, versions};
use super::lifecycle::expire::Overdue;
use super::lifecycle::rescue::Expiry;
use super::lifecycle::{
    attempts, cancel, changes, dependencies, edit, end_attempt, enqueue, expire, heartbeat, lease_state, logs, rescue,
    retry, steps,
};
use super::query::{bulk_select, find, list, tag_indexes};
use super::readers::Readers;
use super::retention::prune::{CleanerState, Prune};
use super::retention::{delete, orphans, prune, vacuum};
use super::stats::{activity, completed, counts, upkeep};
use super::watch::ChangeWatcher;
use super::watch::poll_timer::PollIntervals;
use super::writer::WriterThread;
use super::writer::batch::BatchOrder;
use super::{OpenError, OpenMode, QueueOptions};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::Workers;
use crate::{
    Activities, Admin, AttemptFailure, AttemptRecord, AttemptWrite, BulkResult, Cancelled, ChangeCursor, Claim, Claims,
    Counts, CrashRecorder, Daemon, Deleted, Digest, DropSteps, Edit, Edited, Enqueued, Executor, Expired, Filter,
    Fleet, HookAdvance, Id, Inspector, Job, JobRef, JobSummary, JobType, Lease, LeaseState, LogLine, Maintenance,
    ManualChange, Monitor, NewJob, Obstacle, Overview, Page, ParkedClaim, Pause, PauseScope, Payload,
    PendingHookEvents, Producer, Progress, Pruned, PushedPlugin, Receipt, Refund, Relatives, Rescued, Resolved,
    Retention, Retried, RetryPolicies, ScheduleChanges, ScheduleSpec, Scheduler, Schedules, Selected, StaleLease,
    Status, StepBegin, StepFinish, StepRecord, StepWrite, Storage, Store, StoreError, StoredStep, Tick, Ticked,
    TypeLimits, TypeOverview, TypeStates, VersionRecord, WorkerName,
};

/// A queue in a SQLite file. Used inside a tokio runtime, from any number of tasks.
pub struct SqliteStore {
    writer: WriterThread,
    readers: Readers,
    watch: ChangeWatcher,
    files: Arc<DbFiles>,
    workers: Arc<Workers>,
    cleaner: CleanerState,
}

impl SqliteStore {
    /// Opens the queue and migrates its tables. Blocks.
    ///
    /// # Errors
    /// See [`OpenError`]; [`OpenError::NoDatabase`] and [`OpenError::NoTable`] only occur with [`OpenMode::Existing`].
    pub fn open(options: QueueOptions, mode: OpenMode) -> Result<Self, OpenError> {
        let options = QueueOptions { database: path::absolute(&options.database)?, ..options };
        let connection = open::writer(&options, mode)?;
        let files = Arc::new(DbFiles::of(&options.database)?);
        let workers = Arc::new(Workers::of(files.database(), &options.table)?);
        Ok(Self {
            writer: WriterThread::start(connection, options.clone(), files.clone())?,
            readers: Readers::start(files.clone(), &options)?,
            watch: ChangeWatcher::start(files.clone())?,
            files,
            workers,
            cleaner: CleanerState::default(),
        })
    }

    /// Deletes attempts and log lines of jobs that are gone, one step at a time.
    async fn delete_orphans(&self) -> Result<(), StoreError> {
        let cursor = self.cleaner.orphans();
        let (orphans, cursor) = self.readers.read(move |db| orphans::find(db, cursor)).await?;
        if !orphans.is_empty() {
            self.writer.write(BatchOrder::First, orphans, |db, orphans| orphans::delete(db, orphans)).await?;
            self.cleaner.deleted();
        }
        self.cleaner.set_orphans(cursor);
        Ok(())
    }

    /// Returns a slice of free pages to the file system. Returns whether there are more.
    async fn return_free_pages(&self) -> Result<bool, StoreError> {
        let is_needed = self.readers.read(vacuum::is_needed).await?;
        if is_needed {
            self.writer.write(BatchOrder::Last, (), |db, ()| vacuum::vacuum(db)).await?;
        }
        Ok(is_needed)
    }

    /// Brings the counts up to date, a part at a time: the writer does so only while it has other things to write. Returns
    /// whether there is more to do.
    async fn keep_counts(&self) -> Result<bool, StoreError> {
        if self.cleaner.is_recount_due()
            && let Some(correction) = self.readers.read(completed::recount).await?
        {
            self.writer.write(BatchOrder::Last, correction, completed::correct).await?;
        }
        self.writer
            .precheck_then_write(BatchOrder::Last, (), |db, ()| upkeep::precheck(db), |db, ()| upkeep::run(db))
            .await
    }

    /// Finishes pending calls, checkpoints and closes the file. Later calls fail.
    ///
    /// Waits for other processes' locks like any write.
    pub async fn close(&self) {
        self.retire_idle_workers().await;
        self.readers.close().await;
        self.watch.close().await;
        self.writer.close().await;
        self.workers.release_locks();
    }

    /// Removes the files of workers that were not retired and hold no job. The others will be found dead.
    async fn retire_idle_workers(&self) {
        for worker in self.workers.registered() {
            let holds_jobs = self
                .writer
                .precheck_then_write(
                    BatchOrder::Last,
                    worker.clone(),
                    |db, worker| rescue::holds_jobs(db, worker).map(Some),
                    |db, worker| rescue::holds_jobs(db, worker),
                )
                .await;
            if matches!(holds_jobs, Ok(false)) {
                self.workers.retire(&worker);
            }
        }
    }
}

#[async_trait]
impl Producer for SqliteStore {
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        self.writer.write(BatchOrder::Enqueue, jobs, |db, jobs| enqueue::enqueue(db, jobs)).await
    }

    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError> {
        let (job_type, key) = (job_type.clone(), key.to_owned());
        self.readers.read(move |db| find::holder(db, &job_type, &key, except)).await
    }
}

#[async_trait]
impl Executor for SqliteStore {
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.writer.precheck_then_write(BatchOrder::Last, claim, claim::precheck, claim::claim).await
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
        self.writer
            .write(BatchOrder::First, (leases, lease), |db, (leases, hold)| heartbeat::renew(db, leases, *hold))
            .await
    }

    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        self.readers.read(move |db| heartbeat::stale(db, &leases)).await
    }

    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError> {
        self.readers.read(move |db| lease_state::states(db, &leases)).await
    }

    async fn save_progress(&self, progress: Vec<Progress>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, progress, |db, progress| heartbeat::save_progress(db, progress)).await
    }

    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError> {
        self.readers.read(move |db| steps::load(db, &lease)).await
    }

    async fn begin_step(&self, step: StepBegin) -> Result<StepWrite, StoreError> {
        self.writer.write(BatchOrder::Row(step.lease.job.seq()), step, steps::begin).await
    }

    async fn finish_step(&self, step: StepFinish) -> Result<StepWrite, StoreError> {
        self.writer.write(BatchOrder::Row(step.lease.job.seq()), step, steps::finish).await
    }

    async fn forget_steps(&self, lease: Lease, names: Vec<String>) -> Result<StepWrite, StoreError> {
        let order = BatchOrder::Row(lease.job.seq());
        self.writer.write(order, (lease, names), |db, (lease, names)| steps::forget(db, lease, names)).await
    }

    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job.seq());
        let request = (receipt, result, follow_ups);
        self.writer
            .write(order, request, |db, (receipt, result, jobs)| end_attempt::complete(db, receipt, result, jobs))
            .await
    }

    async fn fail(&self, receipt: Receipt, failure: AttemptFailure) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job.seq());
        self.writer
            .write(order, (receipt, failure), |db, (receipt, failure)| end_attempt::fail(db, receipt, failure))
            .await
    }

    async fn snooze(&self, receipt: Receipt, delay: Duration) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job.seq());
        self.writer
            .write(order, (receipt, delay), |db, (receipt, delay)| end_attempt::snooze(db, receipt, *delay))
            .await
    }

    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        self.writer.write(BatchOrder::Row(receipt.lease.job.seq()), receipt, end_attempt::requeue).await
    }

    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, leases, |db, leases| end_attempt::unclaim(db, leases)).await
    }

    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError> {
        self.writer.write(BatchOrder::Row(lease.job.seq()), lease, expire::expire_claimed).await
    }
}

#[async_trait]
impl Inspector for SqliteStore {
    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| find::resolve(db, &id)).await
    }

    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError> {
        let (id, workers) = (id.clone(), Arc::clone(&self.workers));
        let show = move |job| StartNotes::of(&workers).show(job);
        self.readers.read(move |db| Ok(find::find(db, &id)?.map(show))).await
    }

    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(move |db| list::jobs(db, &workers, &filter)).await
    }

    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(move |db| list::summaries(db, &workers, &filter)).await
    }

    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(move |db| list::matching(db, &workers, &filter, limit)).await
    }

    async fn select(&self, filter: Filter) -> Result<Selected, StoreError> {
        self.readers.read(move |db| bulk_select::select(db, &filter)).await
    }

    async fn attempts(&self, id: &Id) -> Result<Vec<AttemptRecord>, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| attempts::attempts(db, &id)).await
    }

    async fn history(&self, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>, StoreError> {
        let (id, workers) = (id.clone(), Arc::clone(&self.workers));
        let show = move |(job, attempts)| (StartNotes::of(&workers).show(job), attempts);
        self.readers.read(move |db| Ok(attempts::history(db, &id)?.map(show))).await
    }

    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| steps::steps(db, &id)).await
    }

    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| changes::changes(db, &id)).await
    }

    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| dependencies::relatives(db, &id)).await
    }

    async fn logs(&self, id: &Id, skip: usize) -> Result<Vec<LogLine>, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| logs::logs(db, &id, skip)).await
    }

    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError> {
        let id = id.clone();
        self.readers.read(move |db| gates::obstacle(db, &id)).await
    }

    async fn wait_for_change(
        &self,
        since: ChangeCursor,
        poll: Duration,
        max_poll: Duration,
    ) -> Result<ChangeCursor, StoreError> {
        self.watch.wait_for_change(since, PollIntervals { polled: poll, watched: max_poll }).await
    }
}

#[async_trait]
impl Monitor for SqliteStore {
    async fn counts(&self) -> Result<Counts, StoreError> {
        self.readers.read(counts::counts).await
    }

    async fn overview(&self) -> Result<Overview, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(move |db| counts::overview(db, &workers)).await
    }

    async fn backlog(&self) -> Result<Vec<TypeOverview>, StoreError> {
        let workers = self.workers.clone();
        self.readers.read(move |db| counts::backlog(db, &workers)).await
    }

    async fn types(&self) -> Result<TypeStates, StoreError> {
        self.readers.read(gates::states).await
    }

    async fn activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.readers.read(move |db| activity::read(db, last)).await
    }

    async fn has_running(&self) -> Result<bool, StoreError> {
        self.readers.read(counts::has_running).await
    }

    async fn due_within(&self, within: Duration) -> Result<u64, StoreError> {
        self.readers.read(move |db| counts::due_within(db, within)).await
    }

    async fn health(&self) -> Result<Option<String>, StoreError> {
        self.files.check()?;
        self.writer.check()?;
        Ok(self.files.warning())
    }

    async fn storage(&self) -> Result<Storage, StoreError> {
        let (writes, failed_writes, files) =
            (self.writer.times(), self.writer.failed_writes(), Arc::clone(&self.files));
        self.readers.read(move |_| Ok(Storage { writes, failed_writes, ..files.sizes() })).await
    }
}

#[async_trait]
impl Admin for SqliteStore {
    async fn cancel(&self, id: &Id) -> Result<Cancelled, StoreError> {
        self.writer.write(BatchOrder::First, id.clone(), cancel::cancel).await
    }

    async fn retry(&self, id: &Id, policies: Arc<RetryPolicies>, steps: DropSteps) -> Result<Retried, StoreError> {
        self.writer
            .write(BatchOrder::First, (id.clone(), policies, steps), |db, (id, policies, steps)| {
                retry::retry(db, id, policies, steps)
            })
            .await
    }

    async fn retry_with(
        &self,
        id: &Id,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError> {
        let edit = Edit { payload: Some(payload), ..Edit::default() };
        self.writer
            .write(BatchOrder::First, (id.clone(), policies, steps, edit), |db, (id, policies, steps, edit)| {
                let retried = retry::retry(db, id, policies, steps)?;
                if matches!(retried, Retried::From(_)) {
                    edit::edit(db, id, edit)?;
                }
                Ok(retried)
            })
            .await
    }

    async fn edit(&self, id: &Id, edit: Edit) -> Result<Edited, StoreError> {
        self.writer.write(BatchOrder::First, (id.clone(), edit), |db, (id, edit)| edit::edit(db, id, edit)).await
    }

    async fn cancel_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<BulkResult, StoreError> {
        self.writer.write(BatchOrder::First, (jobs, from), |db, (jobs, from)| cancel::cancel_many(db, jobs, from)).await
    }

    async fn retry_many(
        &self,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError> {
        self.writer
            .write(BatchOrder::First, (jobs, from, policies, steps), |db, (jobs, from, policies, steps)| {
                retry::retry_many(db, jobs, from, policies, steps)
            })
            .await
    }

    async fn delete_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<Deleted, StoreError> {
        self.writer.write(BatchOrder::First, (jobs, from), |db, (jobs, from)| delete::delete_many(db, jobs, from)).await
    }

    async fn erase_deleted(&self) {
        self.writer.truncate_log().await;
    }

    async fn pause(
        &self,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError> {
        self.writer
            .write(BatchOrder::First, (scope, length, reason), |db, (scope, length, reason)| {
                types::pause(db, scope, *length, reason.as_deref())
            })
            .await
    }

    async fn resume(&self, scope: PauseScope) -> Result<Option<Pause>, StoreError> {
        self.writer.write(BatchOrder::First, scope, types::resume).await
    }
}

#[async_trait]
impl Scheduler for SqliteStore {
    async fn schedules(&self) -> Result<Schedules, StoreError> {
        self.readers.read(schedules::schedules).await
    }

    async fn set_schedules(&self, specs: Vec<ScheduleSpec>) -> Result<ScheduleChanges, StoreError> {
        let precheck = |db: &Session<'_>, specs: &Vec<ScheduleSpec>| schedules::precheck(db, specs);
        let set = |db: &Session<'_>, specs: &Vec<ScheduleSpec>| schedules::set(db, specs);
        self.writer.precheck_then_write(BatchOrder::First, specs, precheck, set).await
    }

    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError> {
        let order = if tick.jobs.is_empty() { BatchOrder::First } else { BatchOrder::Enqueue };
        self.writer.write(order, tick, schedules::tick).await
    }

    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError> {
        let note = |db: &Session<'_>, (name, error): &(String, String)| schedules::record_error(db, name, error);
        self.writer.write(BatchOrder::First, (name.to_owned(), error.to_owned()), note).await
    }

    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name.to_owned(), |db, name| schedules::pause(db, name)).await
    }

    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name.to_owned(), |db, name| schedules::resume(db, name)).await
    }
}

#[async_trait]
impl Maintenance for SqliteStore {
    async fn rescue(
        &self,
        policies: Arc<RetryPolicies>,
        max_lease: Option<Duration>,
        limit: usize,
    ) -> Result<Vec<Rescued>, StoreError> {
        let workers = Arc::clone(&self.workers);
        let precheck = move |db: &Session<'_>| {
            // Leases that expire while this call waits for the write lock don't count: their workers wait for it too.
            let expiry = max_lease.map(|max_lease| Expiry { horizon: db.now(), max_lease });
            Ok((expiry, rescue::precheck(db, &workers, expiry, limit)?))
        };
        let (expiry, found) = self.readers.read(precheck).await?;
        let Some((evidence, stopped)) = found else { return Ok(Vec::new()) };
        let request = (policies, evidence, expiry, limit);
        let rescue = self
            .writer
            .write(BatchOrder::First, request, |db, (policies, evidence, expiry, limit)| {
                rescue::rescue(db, policies, evidence, *expiry, *limit)
            })
            .await?;
        self.readers.read(move |_| Ok(rescue.finish(stopped))).await
    }

    async fn expire(
        &self,
        start_within: BTreeMap<JobType, Duration>,
        limit: usize,
    ) -> Result<Vec<Expired>, StoreError> {
        let overdue = Overdue { start_within, limit };
        self.writer.precheck_then_write(BatchOrder::First, overdue, expire::precheck, expire::expire).await
    }

    async fn prune(&self, retention: Retention, limit: usize) -> Result<Pruned, StoreError> {
        let request = Prune { retention, limit, from: self.cleaner.prune().resume(retention) };
        let (mut pruned, cursor) =
            self.writer.precheck_then_write(BatchOrder::First, request, prune::precheck, prune::prune).await?;
        self.cleaner.set_prune(cursor);
        if pruned.deleted > 0 {
            self.cleaner.deleted();
        }
        if !pruned.more {
            self.delete_orphans().await?;
            pruned.more = self.return_free_pages().await?;
        }
        if !pruned.more {
            pruned.more = self.keep_counts().await?;
        }
        if !pruned.more && self.cleaner.take_deleted() {
            self.writer.truncate_log().await;
        }
        Ok(pruned)
    }

    async fn prunable(&self, retention: Retention) -> Result<Selected, StoreError> {
        self.readers.read(move |db| prune::prunable(db, &retention)).await
    }

    async fn set_limits(&self, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, limits, |db, limits| types::set_limits(db, limits)).await
    }

    async fn index_tags(&self, tags: Vec<String>) -> Result<(), StoreError> {
        self.writer
            .precheck_then_write(
                BatchOrder::First,
                tags,
                |db, tags| tag_indexes::precheck(db, tags),
                |db, tags| tag_indexes::set(db, tags),
            )
            .await
    }

    async fn record_oldest_due(&self, ages: Vec<(String, Duration)>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::Last, ages, |db, ages| activity::record_oldest_due(db, ages)).await
    }

    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError> {
        let hook = hook.to_owned();
        self.readers.read(move |db| incidents::pending_events(db, &hook)).await
    }

    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::Enqueue, advance, incidents::advance_hook).await
    }
}

#[async_trait]
impl Fleet for SqliteStore {
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let (workers, name) = (Arc::clone(&self.workers), worker.clone());
        if let Err(error) = self.readers.read(move |_| Ok(workers.register(name.as_str()))).await? {
            tracing::warn!(
                "cannot create the worker file of this daemon beside the database: if it is killed, its jobs wait for \
                 their leases to expire ({error})"
            );
        }
        Ok(())
    }

    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, daemon, daemons::announce).await
    }

    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let name = worker.clone();
        let retire = |db: &Session<'_>, worker: &WorkerName| {
            daemons::retire(db, worker.as_str())?;
            rescue::holds_jobs(db, worker.as_str())
        };
        let holds_jobs = self.writer.write(BatchOrder::First, worker.clone(), retire).await?;
        if holds_jobs {
            // The lock on its file is released when the process ends. The jobs are rescued then.
            return Ok(());
        }
        let workers = Arc::clone(&self.workers);
        let remove = move |_: &Session<'_>| {
            workers.retire(name.as_str());
            Ok(())
        };
        self.readers.read(remove).await
    }

    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError> {
        let workers = Arc::clone(&self.workers);
        self.readers.read(move |db| daemons::daemons(db, &workers)).await
    }

    async fn set_quiet(&self, worker: &WorkerName, quiet: bool) -> Result<bool, StoreError> {
        let set =
            |db: &Session<'_>, (worker, quiet): &(WorkerName, bool)| daemons::set_quiet(db, worker.as_str(), *quiet);
        self.writer.write(BatchOrder::First, (worker.clone(), quiet), set).await
    }

    async fn is_quiet(&self, worker: &WorkerName) -> Result<bool, StoreError> {
        let worker = worker.clone();
        self.readers.read(move |db| daemons::is_quiet(db, worker.as_str())).await
    }

    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError> {
        self.readers.read(versions::versions).await
    }

    async fn activate_version(&self, job_type: JobType, digest: Digest) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, (job_type, digest), versions::activate).await
    }

    async fn refund_attempts(&self, job_type: JobType, digest: Digest) -> Result<Refund, StoreError> {
        self.writer
            .precheck_then_write(BatchOrder::First, (job_type, digest), versions::precheck, versions::refund_attempts)
            .await
    }

    async fn release_version(&self, job_type: JobType) -> Result<Option<Digest>, StoreError> {
        self.writer.write(BatchOrder::First, job_type, versions::release).await
    }

    async fn push_plugin(&self, name: JobType, digest: Digest, content: Vec<u8>) -> Result<(), StoreError> {
        self.writer.write(BatchOrder::First, (name, digest, content), plugin_files::push).await
    }

    async fn remove_plugin(&self, name: JobType) -> Result<bool, StoreError> {
        self.writer.write(BatchOrder::First, name, plugin_files::remove).await
    }

    async fn pushed_plugins(&self) -> Result<Vec<PushedPlugin>, StoreError> {
        self.readers.read(plugin_files::all).await
    }

    async fn pushed_content(&self, name: JobType) -> Result<Option<Vec<u8>>, StoreError> {
        self.readers.read(move |db| plugin_files::content(db, &name)).await
    }
}

#[async_trait]
impl Store for SqliteStore {
    async fn close(&self) {
        SqliteStore::close(self).await;
    }
}
