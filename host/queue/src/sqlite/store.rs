//! [`SqliteStore`]: sends each operation to the writer or to a reader.

use std::path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;

use super::db::session::Session;
use super::db::session::read_clock;
use super::db::tx::block_on;
use super::db::{open, tag_indexes};
use super::dispatch::claim;
use super::files::db_files::DbFiles;
use super::files::room;
use super::readers::Readers;
use super::retention::foreign_keys::Referrers;
use super::retention::prune::{CleanerState, Prune};
use super::retention::{orphans, prune, vacuum};
use super::stats::{activity, completed, upkeep};
use super::watch::ChangeWatcher;
use super::watch::poll_timer::PollIntervals;
use super::writer::WriterThread;
use super::{OpenError, OpenMode, QueueOptions};
use crate::engine::backend::{BatchOrder, Engine, JobOf, ListOperation, Operation};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::Workers;
use crate::ops::lifecycle::{end_attempt, enqueue, rescue};
use crate::ops::query::counts;
use crate::ops::retention::delete;
use crate::{
    Activities, AttemptWrite, ChangeCursor, Claim, Claims, Deleted, Enqueued, JobRef, LongPoll, ManualClock, NewJob,
    Overview, Pruned, Receipt, RetentionByType, Status, Storage, Store, StoreError, Timestamp, WriteContext,
};

/// A queue in a SQLite file. It can be shared between tasks, and must be used inside a tokio runtime.
pub struct SqliteStore {
    writer: WriterThread,
    readers: Readers,
    watch: ChangeWatcher,
    files: Arc<DbFiles>,
    workers: Arc<Workers>,
    cleaner: CleanerState,
    manual_clock: Option<ManualClock>,
}

impl SqliteStore {
    /// Opens the queue and migrates its tables. This function blocks.
    ///
    /// # Errors
    ///
    /// See [`OpenError`]; [`OpenError::NoDatabase`] and [`OpenError::NoTable`] only occur with [`OpenMode::Existing`].
    pub fn open(options: QueueOptions, mode: OpenMode) -> Result<Self, OpenError> {
        let options = QueueOptions { database: path::absolute(&options.database)?, ..options };
        let connection = open::writer(&options, mode)?;
        let files = Arc::new(DbFiles::of(&options.database)?);
        let workers = Arc::new(Workers::of(files.database(), &options.table)?);
        let writer = WriterThread::start(connection, options.clone(), files.clone())?;
        Ok(Self {
            readers: Readers::start(files.clone(), writer.checkpointer(), &options)?,
            watch: ChangeWatcher::start(files.clone(), writer.on_commit())?,
            writer,
            files,
            workers,
            cleaner: CleanerState::default(),
            manual_clock: options.clock,
        })
    }

    /// Scans the next part of the tables that belong to jobs for rows whose job is gone, and deletes those rows.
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

    /// Gives some free pages back to the file system, if there are too many. Returns `true` if it did, in which case
    /// there may be more.
    async fn return_free_pages(&self) -> Result<bool, StoreError> {
        let returns_all = self.must_return_free_pages();
        let is_needed = self.readers.read(move |db| vacuum::is_needed(db, returns_all)).await?;
        if is_needed {
            self.writer.write(BatchOrder::Last, (), |db, ()| vacuum::vacuum(db)).await?;
        }
        Ok(is_needed)
    }

    /// Returns whether no free page should stay in the file, because the log needs the room or they hold deleted data.
    fn must_return_free_pages(&self) -> bool {
        self.files.has_deleted_data() || room::is_scarce(&self.files.sizes())
    }

    /// Updates the statistics tables for a few milliseconds, and returns whether there is more to do. The writer
    /// updates them only as part of other writes, so an idle queue depends on this call.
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

    /// Fills a new tag index, or empties a removed one, by one batch. Returns whether there may be more to do.
    async fn keep_tag_indexes(&self) -> Result<bool, StoreError> {
        let precheck = |db: &Session<'_>, (): &()| tag_indexes::precheck_advance(db);
        self.writer.precheck_then_write(BatchOrder::Last, (), precheck, |db, ()| tag_indexes::advance(db)).await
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

    /// Removes the lock file of each of this store's workers that holds no job. A worker that still holds jobs keeps
    /// its lock file, so that another daemon can later detect that the worker is dead and rescue those jobs.
    async fn retire_idle_workers(&self) {
        for worker in self.workers.registered() {
            let holds_jobs = self
                .writer
                .precheck_then_write(
                    BatchOrder::Last,
                    worker.clone(),
                    |db, worker| block_on(rescue::holds_jobs(db, worker)).map(Some),
                    |db, worker| block_on(rescue::holds_jobs(db, worker)),
                )
                .await;
            if matches!(holds_jobs, Ok(false)) {
                self.workers.retire(&worker);
            }
        }
    }
}

#[async_trait]
impl Engine for SqliteStore {
    async fn read<T: Send + 'static>(&self, operation: impl Operation<T>) -> Result<T, StoreError> {
        self.readers.read(move |db| block_on(operation(db))).await
    }

    async fn write_for<T: Send + 'static>(
        &self,
        context: &WriteContext,
        order: BatchOrder,
        operation: impl Operation<T>,
    ) -> Result<T, StoreError> {
        self.writer.write_for(context, order, operation, |db, operation| block_on(operation(db))).await
    }

    /// SQLite has no row locks, so all items are written at once.
    async fn write_without_waiting<I: Clone + Send + Sync + 'static, T: Send + 'static>(
        &self,
        context: &WriteContext,
        items: Vec<I>,
        _: JobOf<I>,
        operation: impl ListOperation<I, T>,
    ) -> Result<T, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| operation(tx, &items).await).await
    }

    fn order_to_enqueue(&self, _: usize) -> BatchOrder {
        BatchOrder::Enqueue
    }

    fn read_clock(&self) -> Timestamp {
        read_clock(self.manual_clock.as_ref())
    }

    fn workers(&self) -> &Arc<Workers> {
        &self.workers
    }

    fn session_key(&self) -> Option<i64> {
        None
    }

    async fn insert_jobs(
        &self,
        lock_deadline: Option<Instant>,
        jobs: Vec<NewJob>,
    ) -> Result<Vec<Enqueued>, StoreError> {
        self.writer
            .write_joined(lock_deadline, BatchOrder::Enqueue, jobs, |db, calls| {
                block_on(enqueue::enqueue_calls(db, calls))
            })
            .await
    }

    async fn lease_jobs(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.writer.precheck_then_write(BatchOrder::Last, claim, claim::precheck, claim::claim).await
    }

    fn start_long_poll(&self, claim: LongPoll) {
        self.writer.start_long_poll(claim);
    }

    async fn complete_plain(&self, receipt: Receipt, result: String) -> Result<AttemptWrite, StoreError> {
        let call = (receipt, result);
        self.writer
            .write_joined(None, BatchOrder::Complete, call, |db, calls| {
                block_on(end_attempt::complete_calls(db, calls))
            })
            .await
    }

    async fn delete_jobs(
        &self,
        context: &WriteContext,
        mut jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError> {
        let delete = |db: &Session<'_>, (jobs, from): &(Vec<JobRef>, Vec<Status>)| {
            let referrers = Referrers::find(db)?;
            let mut postponed = Vec::new();
            let deleted = block_on(delete::many(db, jobs, from, async |jobs, deletion| {
                postponed = prune::delete(db, &referrers, jobs, deletion)?;
                Ok(())
            }))?;
            Ok((deleted, postponed))
        };
        let mut sum = Deleted::default();
        while !jobs.is_empty() {
            let (deleted, postponed) =
                self.writer.write_for(context, BatchOrder::First, (jobs, from.clone()), delete).await?;
            sum.deleted += deleted.deleted;
            sum.gone += deleted.gone;
            sum.kept += deleted.kept - postponed.len();
            sum.obstacles.extend(deleted.obstacles);
            jobs = postponed;
            self.return_needed_room().await;
        }
        Ok(sum)
    }

    async fn batches_to_change(&self, jobs: Vec<JobRef>) -> Result<Vec<Vec<JobRef>>, StoreError> {
        let files = self.files.clone();
        self.readers.read(move |db| room::batches(db, &jobs, &files)).await
    }

    async fn return_needed_room(&self) {
        // The jobs are gone even if this fails, and the next prune tries again.
        while self.must_return_free_pages() && self.return_free_pages().await.unwrap_or(false) {}
    }

    async fn delete_old_jobs(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError> {
        let request = Prune { from: self.cleaner.prune().resume(&retention), retention, limit };
        let (mut pruned, cursor) =
            self.writer.precheck_then_write(BatchOrder::First, request, prune::precheck, prune::prune).await?;
        self.cleaner.set_prune(cursor);
        if pruned.deleted > 0 {
            self.cleaner.deleted();
            self.return_needed_room().await;
        }
        if !pruned.more {
            self.delete_orphans().await?;
            pruned.more = self.return_free_pages().await?;
        }
        if !pruned.more {
            pruned.more = self.keep_counts().await?;
        }
        if !pruned.more {
            pruned.more = self.keep_tag_indexes().await?;
        }
        if !pruned.more && self.cleaner.take_deleted() {
            self.writer.erase_deleted().await;
        }
        Ok(pruned)
    }

    async fn erase_deleted(&self) {
        self.writer.erase_deleted().await;
    }

    async fn set_tag_indexes(&self, tags: Vec<String>) -> Result<(), StoreError> {
        let precheck = |db: &Session<'_>, tags: &Vec<String>| tag_indexes::precheck(db, tags);
        self.writer.precheck_then_write(BatchOrder::First, tags, precheck, |db, tags| tag_indexes::set(db, tags)).await
    }

    async fn watch(&self, since: ChangeCursor, poll: Duration, max_poll: Duration) -> Result<ChangeCursor, StoreError> {
        self.watch.wait_for_change(since, PollIntervals { polled: poll, watched: max_poll }).await
    }

    async fn count_jobs(&self, by_start: bool) -> Result<Overview, StoreError> {
        let workers = self.workers.clone();
        let count = move |db: &Session<'_>| {
            let start_notes = if by_start { Some(StartNotes::of(&workers)) } else { None };
            let completed = completed::completed(db)?;
            block_on(counts::overview(db, start_notes.as_ref(), completed))
        };
        self.readers.read(count).await
    }

    async fn read_activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.readers.read(move |db| activity::read(db, last)).await
    }

    async fn check_health(&self) -> Result<Option<String>, StoreError> {
        self.files.check()?;
        self.writer.check()?;
        Ok(self.files.warning())
    }

    async fn measure_storage(&self) -> Result<Storage, StoreError> {
        let writes = self.writer.times();
        let failed_writes = self.writer.failed_writes();
        let files = Arc::clone(&self.files);
        let measure = move |db: &Session<'_>| {
            let sizes = files.sizes();
            let used = vacuum::used_bytes(db)?;
            let room = sizes.free.map(|free| free.saturating_add(sizes.database).saturating_sub(used));
            Ok(Storage { writes, failed_writes, room, ..sizes })
        };
        self.readers.read(measure).await
    }
}

#[async_trait]
impl Store for SqliteStore {
    async fn close(&self) {
        SqliteStore::close(self).await;
    }
}
