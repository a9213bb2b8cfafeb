//! [`PostgresStore`]: sends each operation to the writer or to a reader.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use parking_lot::Mutex;

use super::db::session::Session;
use super::db::session_key::SessionKey;
use super::dispatch::{claim, complete};
use super::runtime::readers::Readers;
use super::runtime::thread::Thread;
use super::runtime::watch::ChangeWatcher;
use super::runtime::writer::Writer;
use super::server_clock::ServerClock;
use super::stats::{activity, completed, health, upkeep};
use super::{OpenError, PostgresOptions, prune};
use crate::engine::backend::{BatchOrder, Engine, JobOf, ListOperation, Operation};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::Workers;
use crate::model::retention::PruneCursor;
use crate::ops::lifecycle::enqueue;
use crate::ops::locks;
use crate::ops::query::counts;
use crate::ops::retention::delete;
use crate::sql::{Tx, column};
use crate::{
    Activities, AttemptWrite, ChangeCursor, Claim, Claims, Deleted, Enqueued, JobRef, LongPoll, ManualClock, NewJob,
    OpenMode, Overview, Pruned, Receipt, RetentionByType, Status, Storage, Store, StoreError, Timestamp, WriteContext,
};

/// An enqueue of more jobs than this gets a connection of its own. It then doesn't delay claims and completions, and the
/// server can work on it in parallel with them.
const MAX_BATCHED_JOBS: usize = 200;

/// A queue in PostgreSQL. It can be shared between tasks.
pub struct PostgresStore {
    writer: Writer,
    readers: Readers,
    watch: ChangeWatcher,
    thread: Thread,
    /// The key of the advisory lock that shows that this process is alive. It is `None` behind a connection pooler,
    /// because the lock belongs to a session, and a pooler shares its sessions between clients.
    session_key: Option<SessionKey>,
    workers: Arc<Workers>,
    /// Where the next call of `delete_old_jobs` continues.
    prune: Mutex<PruneCursor>,
    server_clock: ServerClock,
    manual_clock: Option<ManualClock>,
}

impl PostgresStore {
    /// Connects and migrates the tables of the queue. This function blocks.
    ///
    /// # Errors
    ///
    /// See [`OpenError`]; [`OpenError::NoTable`] doesn't occur with [`OpenMode::Create`].
    pub fn open(options: PostgresOptions, mode: OpenMode) -> Result<Self, OpenError> {
        let (writer, inbox) = Writer::new();
        let (readers, calls) = Readers::new();
        let (watch, changes) = ChangeWatcher::new();
        let key = SessionKey::random();
        let workers = Workers::within(options.worker_files.clone().unwrap_or_default(), options.worker_prefix());
        let url = options.url.clone();
        let manual_clock = options.clock.clone();
        let (thread, opened) =
            Thread::start(options, mode, key, inbox, calls, changes).map_err(|error| error.at(&url))?;
        let session_key = if opened.is_pooled { None } else { Some(key) };
        let server_clock = ServerClock::new(opened.now, Instant::now());
        Ok(Self {
            writer,
            readers,
            watch,
            thread,
            session_key,
            workers: Arc::new(workers),
            prune: Mutex::default(),
            server_clock,
            manual_clock,
        })
    }
}

#[async_trait]
impl Engine for PostgresStore {
    async fn read<T: Send + 'static>(&self, operation: impl Operation<T>) -> Result<T, StoreError> {
        let asked = Instant::now();
        let (server_time, result) = self.readers.read(async move |db| Ok((db.now(), operation(db).await?))).await?;
        self.server_clock.correct(server_time, asked, Instant::now());
        Ok(result)
    }

    async fn write_for<T: Send + 'static>(
        &self,
        context: &WriteContext,
        order: BatchOrder,
        operation: impl Operation<T>,
    ) -> Result<T, StoreError> {
        self.writer.write_for(context, order, operation, async |db, operation| Ok(operation(db).await?)).await
    }

    async fn write_without_waiting<I: Clone + Send + Sync + 'static, T: Send + 'static>(
        &self,
        context: &WriteContext,
        items: Vec<I>,
        job_of: JobOf<I>,
        operation: impl ListOperation<I, T>,
    ) -> Result<T, StoreError> {
        let unlocked = async move |tx: &dyn Tx| {
            let locked = locks::try_lock_jobs(tx, &column(&items, job_of)).await?;
            let (later, now): (Vec<I>, Vec<I>) = items.iter().cloned().partition(|item| locked.contains(&job_of(item)));
            Ok((operation(tx, &now).await?, later))
        };
        let (result, later) = self.write_for(context, BatchOrder::First, unlocked).await?;
        for item in later {
            let write = async move |db: &Session, items: &[I; 1]| Ok(operation(db, items).await.map(drop)?);
            self.writer.write_in_background(context, [item], write);
        }
        Ok(result)
    }

    async fn write_unnoticed(&self, operation: impl Operation<()>) -> Result<(), StoreError> {
        self.readers
            .write(async move |db| {
                operation(db).await?;
                activity::write(db).await
            })
            .await
    }

    fn order_to_enqueue(&self, jobs: usize) -> BatchOrder {
        if jobs > MAX_BATCHED_JOBS { BatchOrder::Alone } else { BatchOrder::Enqueue }
    }

    fn read_clock(&self) -> Timestamp {
        match &self.manual_clock {
            Some(clock) => clock.now(),
            None => self.server_clock.time_at(Instant::now()),
        }
    }

    fn workers(&self) -> &Arc<Workers> {
        &self.workers
    }

    fn session_key(&self) -> Option<i64> {
        self.session_key.map(SessionKey::number)
    }

    async fn insert_jobs(&self, _: Option<Instant>, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        let enqueue = async |db: &Session, calls: &[Vec<NewJob>]| Ok(enqueue::enqueue_calls(db, calls).await?);
        self.writer.write_joined(self.order_to_enqueue(jobs.len()), jobs, enqueue).await
    }

    async fn lease_jobs(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.writer.write_for(WriteContext::local(), BatchOrder::Last, claim, claim::claim).await
    }

    fn start_long_poll(&self, claim: LongPoll) {
        self.writer.start_long_poll(claim);
    }

    async fn complete_plain(&self, receipt: Receipt, result: String) -> Result<AttemptWrite, StoreError> {
        let complete = async |db: &Session, calls: &[(Receipt, String)]| Ok(complete::many(db, calls).await?);
        self.writer.write_joined(BatchOrder::Complete, (receipt, result), complete).await
    }

    async fn delete_jobs(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError> {
        let delete = async |db: &Session, (jobs, from): &(Vec<JobRef>, Vec<Status>)| {
            Ok(delete::many(db, jobs, from, async |jobs, deletion| Ok(prune::delete(db, jobs, deletion).await?))
                .await?)
        };
        self.writer.write_for(context, BatchOrder::First, (jobs, from), delete).await
    }

    async fn delete_old_jobs(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError> {
        let from = self.prune.lock().resume(&retention);
        let (pruned, cursor) =
            self.readers.write(async move |db| prune::prune(db, &retention, limit, from).await).await?;
        *self.prune.lock() = cursor;
        if !pruned.more {
            self.readers.write(upkeep::run).await?;
        }
        Ok(pruned)
    }

    /// Does nothing, because the server decides when vacuum reclaims deleted rows.
    async fn erase_deleted(&self) {}

    /// Does nothing, because one GIN index covers all tags.
    async fn set_tag_indexes(&self, _: Vec<String>) -> Result<(), StoreError> {
        Ok(())
    }

    async fn watch(&self, since: ChangeCursor, _: Duration, max_poll: Duration) -> Result<ChangeCursor, StoreError> {
        self.watch.wait_for_change(since, max_poll).await
    }

    async fn count_jobs(&self, by_start: bool) -> Result<Overview, StoreError> {
        let workers = self.workers.clone();
        let count = async move |db: &Session| {
            let completed = completed::completed(db).await?;
            let start_notes = if by_start { Some(StartNotes::of(&workers)) } else { None };
            Ok(counts::overview(db, start_notes.as_ref(), completed).await?)
        };
        self.readers.read(count).await
    }

    async fn read_activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.readers.read(async move |db| activity::read(db, last).await).await
    }

    async fn check_health(&self) -> Result<Option<String>, StoreError> {
        self.readers.read(health::health).await
    }

    async fn measure_storage(&self) -> Result<Storage, StoreError> {
        let writes = self.writer.times();
        let failed_writes = self.writer.failed_writes();
        Ok(Storage { writes, failed_writes, database: self.readers.read(health::size).await?, ..Storage::default() })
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
