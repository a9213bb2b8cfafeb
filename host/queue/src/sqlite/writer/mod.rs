//! The writer thread: runs all waiting commands in one transaction and replies after the commit (group commit).
//!
//! There is one write connection, because SQLite allows one writer anyway and its lock is unfair. Commands share a
//! commit, because a durable commit costs as much as a hundred of them. Commands that arrive during a commit form
//! the next batch.

pub(crate) mod batch;
pub(crate) mod checkpoint;
mod flush;
pub(crate) mod maintenance;
pub(crate) mod pacer;

use std::cell::{Cell, RefCell};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Instant;
use std::{io, thread};

use parking_lot::{Mutex, MutexGuard};
use rusqlite::{Connection, Result, ffi};
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use self::batch::{
    AnyCommand, Batch, BatchError, Command, Operation, Precheck, Replies, Run, Runner, Write, WriteJoined, all_or_none,
    each_on_a_savepoint,
};
use self::checkpoint::Checkpointer;
use self::flush::FlushTimer;
use self::maintenance::Maintenance;
use self::pacer::Pacer;
use super::db::deletions::Deletions;
use super::db::lock_wait::{LockWait, LockWaitError};
use super::db::session::Session;
use super::dispatch::claim;
use super::files::db_files::DbFiles;
use super::files::room::{self, Room};
use super::options::QueueOptions;
use super::stats::{activity, upkeep};
use crate::engine::backend::BatchOrder;
use crate::sql::{Sql, sql};
use crate::{LongPoll, Storage, StoreError, WriteContext, WriteTimes};

/// The maximum number of commands in one transaction.
const MAX_BATCH: usize = 1024;

/// Changes whenever another connection commits.
const DATA_VERSION: Sql = sql!("PRAGMA data_version");

/// Sends commands to the writer thread.
pub(super) struct WriterThread {
    inbox: Sender<Message>,
    thread: Mutex<Option<JoinHandle<()>>>,
    shared: Arc<Shared>,
    checkpointer: Arc<Checkpointer>,
}

/// The state that [`WriterThread`] and the thread itself share.
#[derive(Default)]
struct Shared {
    /// The runtime that sends the replies of large batches. It is taken from the first caller.
    runtime: OnceLock<Handle>,
    long_poll: Mutex<Option<LongPoll>>,
    times: Mutex<WriteTimes>,
    failures: Mutex<WriteFailures>,
    flush: FlushTimer,
}

impl Shared {
    fn long_poll(&self) -> MutexGuard<'_, Option<LongPoll>> {
        self.long_poll.lock()
    }
}

/// Transactions that failed because of the disk or the file.
#[derive(Default)]
struct WriteFailures {
    count: u64,
    /// The error of the last transaction that had something to write, or `None` if it succeeded.
    last: Option<StoreError>,
}

enum Message {
    Do(Box<dyn AnyCommand>),
    /// The [`FlushTimer`] has been started.
    Wake,
    Close,
}

impl WriterThread {
    pub(super) fn start(connection: Connection, options: QueueOptions, files: Arc<DbFiles>) -> io::Result<Self> {
        let (inbox, inbox_end) = mpsc::channel();
        let shared = Arc::<Shared>::default();
        let of_thread = shared.clone();
        let checkpointer = Arc::new(Checkpointer::start(files.clone(), options.table.clone())?);
        let checkpoints = checkpointer.clone();
        let run = move || {
            WriterLoop::new(&connection, &options, inbox_end, of_thread, &files, &checkpoints).run();
            checkpoints.close();
            maintenance::close(connection, &files);
        };
        let thread = thread::Builder::new().name("jobq-writer".to_owned()).spawn(run)?;
        Ok(Self { inbox, thread: Mutex::new(Some(thread)), shared, checkpointer })
    }

    pub(super) fn checkpointer(&self) -> Arc<Checkpointer> {
        self.checkpointer.clone()
    }

    /// Returns a function to call after any connection has committed, so that the commit soon reaches the database file.
    pub(super) fn on_commit(&self) -> impl Fn() + Send + use<> {
        let inbox = self.inbox.clone();
        let shared = self.shared.clone();
        move || {
            if shared.flush.start(Instant::now()) {
                // Fails if the thread has already ended.
                _ = inbox.send(Message::Wake);
            }
        }
    }

    /// Empties the write-ahead log, which may still contain deleted data.
    pub(super) async fn erase_deleted(&self) {
        self.checkpointer.erase_deleted().await;
    }

    /// Returns a histogram of how long the write transactions held the lock.
    pub(super) fn times(&self) -> WriteTimes {
        self.shared.times.lock().clone()
    }

    /// Fails if a transaction has failed because of the disk or the file, and none has written successfully since.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        self.shared.failures.lock().last.clone().map_or(Ok(()), Err)
    }

    /// How many transactions have failed because of the disk or the file.
    pub(super) fn failed_writes(&self) -> u64 {
        self.shared.failures.lock().count
    }

    /// Runs `claim` in the next transaction that adds jobs.
    pub(super) fn start_long_poll(&self, claim: LongPoll) {
        *self.shared.long_poll() = Some(claim);
    }

    /// Runs `write` in the next transaction.
    ///
    /// It may run more than once: a batch in which a command fails is rolled back and repeated, with a savepoint for
    /// each command.
    pub(super) async fn write_for<R, T>(
        &self,
        context: &WriteContext,
        order: BatchOrder,
        request: R,
        write: Write<R, T>,
    ) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
    {
        self.send(context.clone(), order, request, None, Operation::Single(write)).await
    }

    /// Like [`write_for`](Self::write_for), for the store's own upkeep.
    pub(super) async fn write<R, T>(&self, order: BatchOrder, request: R, write: Write<R, T>) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
    {
        self.write_for(WriteContext::local(), order, request, write).await
    }

    /// Runs `write` in the next transaction, where one call of it handles this request and adjacent ones of the same
    /// type. It may run more than once, because a batch in which a command fails is repeated.
    pub(super) async fn write_joined<R, T>(
        &self,
        lock_deadline: Option<Instant>,
        order: BatchOrder,
        request: R,
        write: WriteJoined<R, T>,
    ) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
    {
        let context = WriteContext { lock_deadline, ..WriteContext::local().clone() };
        self.send(context, order, request, None, Operation::Joined(write)).await
    }

    /// Runs `write` in the next transaction, unless the read-only `precheck` can supply the result. The precheck is
    /// tried only if every command in the batch has one, because the write lock is needed otherwise.
    pub(super) async fn precheck_then_write<R, T>(
        &self,
        order: BatchOrder,
        request: R,
        precheck: Precheck<R, T>,
        write: Write<R, T>,
    ) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
    {
        self.send(WriteContext::local().clone(), order, request, Some(precheck), Operation::Single(write)).await
    }

    async fn send<R, T>(
        &self,
        context: WriteContext,
        order: BatchOrder,
        request: R,
        precheck: Option<Precheck<R, T>>,
        operation: Operation<R, T>,
    ) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
    {
        self.shared.runtime.get_or_init(Handle::current);
        let (reply, received) = oneshot::channel();
        let command = Command::new(context, order, request, precheck, operation, reply);
        self.inbox.send(Message::Do(Box::new(command))).map_err(|_| StoreError::Closed)?;
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Finishes the queued commands, checkpoints and ends the thread.
    pub(super) async fn close(&self) {
        // Fails if the thread has already ended.
        let _ = self.inbox.send(Message::Close);
        let thread = self.thread.lock().take();
        let Some(thread) = thread else { return };
        if !matches!(tokio::task::spawn_blocking(|| thread.join()).await, Ok(Ok(()))) {
            tracing::error!("the writer thread panicked");
        }
    }
}

/// The state of the writer thread.
struct WriterLoop<'c> {
    session: Session<'c>,
    inbox: Receiver<Message>,
    lock_wait: LockWait,
    shared: Arc<Shared>,
    files: &'c DbFiles,
    checkpointer: &'c Checkpointer,
    maintenance: Maintenance<'c>,
    pacer: RefCell<Pacer>,
    /// The last value of `PRAGMA data_version`.
    data_version: Cell<Option<i64>>,
    /// The sizes of the files and the free space when the latest transaction began.
    sizes: RefCell<Storage>,
    /// Whether to stop after the current batch.
    is_closing: Cell<bool>,
}

impl<'c> WriterLoop<'c> {
    fn new(
        connection: &'c Connection,
        options: &'c QueueOptions,
        inbox: Receiver<Message>,
        shared: Arc<Shared>,
        files: &'c DbFiles,
        checkpointer: &'c Checkpointer,
    ) -> Self {
        let mut session = Session::with_clock(connection, &options.table, options.clock.clone());
        session.deletions = Deletions::of(files);
        Self {
            session,
            inbox,
            lock_wait: LockWait::to_write(options.busy_timeout),
            shared,
            files,
            checkpointer,
            maintenance: Maintenance::new(files, &options.table, checkpointer),
            pacer: RefCell::default(),
            data_version: Cell::new(None),
            sizes: RefCell::default(),
            is_closing: Cell::new(false),
        }
    }

    fn run(&self) {
        while !self.is_closing.get()
            && let Some(message) = self.next_message()
        {
            let mut batch = Batch::new();
            self.gather(&mut batch, Some(message));
            let mut batch = self.precheck(batch);
            if !batch.is_empty() {
                self.yield_to_other_writers(&mut batch);
                let committed = self.write(&mut batch);
                if matches!(committed, Err(StoreError::Full(_))) || self.is_room_scarce() {
                    self.maintenance.recycle_log(&self.session);
                }
                Replies { batch, committed }.send(self.shared.runtime.get());
            }
            // Skip maintenance when closing. `maintenance::close` then decides whether to checkpoint, and doesn't if
            // the store is read-only.
            if !self.is_closing.get() {
                self.maintenance.run(&self.session);
            }
        }
    }

    /// Waits for a message, and meanwhile checkpoints the log whenever the timer says so.
    fn next_message(&self) -> Option<Message> {
        let timer = &self.shared.flush;
        while let Some(remaining) = timer.remaining(Instant::now()) {
            if remaining.is_zero() {
                timer.stop();
                if !self.maintenance.flush(&self.session) {
                    timer.start(Instant::now());
                }
                continue;
            }
            match self.inbox.recv_timeout(remaining) {
                Err(RecvTimeoutError::Timeout) => {}
                received => return received.ok(),
            }
        }
        self.inbox.recv().ok()
    }

    fn is_room_scarce(&self) -> bool {
        !room::is_plenty(&self.sizes.borrow()) && room::is_scarce(&self.files.sizes())
    }

    /// Leaves the lock free for as long as the pacer says, and adds the commands that arrive meanwhile to the batch.
    fn yield_to_other_writers(&self, batch: &mut Batch) {
        if !self.is_closing.get()
            && let Some(pause) = self.pacer.borrow().pause(Instant::now())
        {
            thread::sleep(pause);
            self.gather(batch, self.inbox.try_recv().ok());
        }
    }

    /// Adds `next` and the other waiting commands to the batch, and sorts it into the order in which they run.
    fn gather(&self, batch: &mut Batch, mut next: Option<Message>) {
        while let Some(message) = next {
            match message {
                Message::Do(command) if !command.is_abandoned() => batch.push(command),
                Message::Do(_) | Message::Wake => {}
                Message::Close => self.is_closing.set(true),
            }
            let has_room = batch.len() < MAX_BATCH && !self.is_closing.get();
            next = if has_room { self.inbox.try_recv().ok() } else { None };
        }

        let adds_jobs = batch.iter().any(|command| command.order() == BatchOrder::Enqueue);
        if adds_jobs && let Some(long_poll) = self.long_poll() {
            batch.push(long_poll);
        }
        batch.sort_by_key(|command| command.order());
    }

    /// Takes the waiting long poll, if there is one, and turns it into a claim command.
    fn long_poll(&self) -> Option<Box<dyn AnyCommand>> {
        let (request, reply) = self.shared.long_poll().take()?.take()?;
        let context = WriteContext::local().clone();
        Some(Box::new(Command::new(context, BatchOrder::Last, request, None, Operation::Single(claim::claim), reply)))
    }

    /// Answers the commands that turn out to need no write, and returns the rest. If any command has no precheck, the
    /// batch needs the write lock anyway, so it is returned unchanged.
    fn precheck(&self, batch: Batch) -> Batch {
        if batch.is_empty() || !batch.iter().all(|command| command.has_precheck()) {
            return batch;
        }
        let begun = self
            .files
            .check()
            .and_then(|()| self.session.execute(sql!("BEGIN"), []).map_err(|error| self.failed(error)));
        if let Err(error) = begun {
            Replies { batch, committed: Err(error) }.send(self.shared.runtime.get());
            return Batch::new();
        }
        self.session.tick();
        let mut rest = Batch::new();
        for mut command in batch {
            if command.precheck(&self.session) {
                command.reply(&Ok(()));
            } else {
                rest.push(command);
            }
        }
        self.session.roll_back();
        rest
    }

    fn write(&self, batch: &mut Batch) -> Result<(), StoreError> {
        let changes = self.changes_if_failing();
        let committed = match self.transact(batch, all_or_none) {
            Err(BatchError::Command(error)) => {
                self.checkpointer.investigate(&error);
                self.isolate_failures(batch)
            }
            ended => ended.map(drop),
        };
        self.session.rollbacks.take();
        let committed = committed.map_err(|error| self.files.record_error(error.into_store_error()));
        match &committed {
            // A transaction that changes nothing needs no disk space, so its success doesn't clear an earlier failure.
            Ok(()) if changes == self.changes_if_failing() => {}
            Ok(()) => self.shared.failures.lock().last = None,
            Err(error) if error.is_transient() && !matches!(error, StoreError::Busy) => {
                let mut failures = self.shared.failures.lock();
                failures.count += 1;
                failures.last = Some(error.clone());
            }
            Err(_) => {}
        }
        committed
    }

    /// Runs a batch again after one of its commands has failed. Each command now gets its own savepoint, so the
    /// commands that succeed are committed. Whenever a trigger rolls back the whole transaction, the batch starts over.
    fn isolate_failures(&self, batch: &mut Batch) -> Result<(), BatchError> {
        let mut ended = Ok(Run::RolledBack);
        while matches!(ended, Ok(Run::RolledBack)) {
            ended = self.transact(batch, each_on_a_savepoint);
        }
        ended.map(drop)
    }

    /// Returns the total number of rows that this connection has changed, but only while a write failure is recorded.
    /// Comparing it before and after a transaction shows whether writes work again.
    fn changes_if_failing(&self) -> Option<u64> {
        let is_failing = self.shared.failures.lock().last.is_some();
        if is_failing { Some(self.session.connection().total_changes()) } else { None }
    }

    fn transact(&self, batch: &mut Batch, run: Runner) -> Result<Run, BatchError> {
        self.begin(batch)?;
        let begun = Instant::now();
        let done = self.run_and_commit(batch, run);
        if done.is_err() {
            self.session.roll_back();
        }
        let now = Instant::now();
        self.pacer.borrow_mut().released(now, now - begun);
        self.shared.times.lock().add(now - begun);
        done
    }

    /// Runs the batch and commits it. A commit to files that have been replaced counts as failed.
    fn run_and_commit(&self, batch: &mut Batch, run: Runner) -> Result<Run, BatchError> {
        self.files.check()?;
        self.detect_external_commits()?;
        let room = Room::measure(&self.session, &self.sizes.borrow())?;
        self.session.deletions.reset(self.session.connection(), room.max_size())?;
        if run(&self.session, batch)? == Run::RolledBack {
            return Ok(Run::RolledBack);
        }
        activity::write(&self.session)?;
        upkeep::run_if_due(&self.session)?;
        if !room::may_commit(&self.session, room, self.files)? {
            return Err(StoreError::Full("the database".to_owned()).into());
        }
        self.session.execute(sql!("COMMIT"), [])?;
        self.files.check()?;
        Ok(Run::Finished)
    }

    fn detect_external_commits(&self) -> Result<()> {
        let version = self.session.first(DATA_VERSION, [], |row| row.get(0))?;
        let seen = self.data_version.replace(version);
        if seen.is_some() && seen != version {
            self.pacer.borrow_mut().external_commit(Instant::now());
        }
        Ok(())
    }

    /// Takes the write lock; waits for other processes up to `busy_timeout`. The caller checks the files afterwards.
    fn begin(&self, batch: &mut Batch) -> Result<(), BatchError> {
        self.files.check_no_fatal_error()?;
        let try_lock = || {
            let locked = self.lock();
            if locked.is_err() {
                self.time_out(batch);
            }
            locked
        };
        self.lock_wait.retry(try_lock).map_err(|error| match error {
            LockWaitError::Busy => BatchError::Database(StoreError::Busy),
            LockWaitError::Sqlite(error) => BatchError::from(error),
        })?;
        self.session.tick();
        Ok(())
    }

    /// Tries once to take the write lock. On a nearly full disk, it also counts as taken while a reader keeps the
    /// database's new pages from being checkpointed.
    fn lock(&self) -> Result<()> {
        let needs_checkpoint = || {
            self.sizes.replace(self.files.sizes());
            room::needs_checkpoint_first(&self.session, &self.sizes.borrow())
        };
        if needs_checkpoint()? {
            self.maintenance.recycle_log(&self.session);
            if needs_checkpoint()? {
                return Err(rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_BUSY), None));
            }
        }
        self.session.execute(sql!("BEGIN IMMEDIATE"), []).map(drop)
    }

    /// Fails the commands whose lock timeout has passed, including those that have arrived during the wait, and drops
    /// those whose caller is gone.
    fn time_out(&self, batch: &mut Batch) {
        if !self.is_closing.get() && batch.len() < MAX_BATCH {
            self.gather(batch, self.inbox.try_recv().ok());
        }
        batch.retain(|command| !command.is_abandoned());
        let now = Instant::now();
        let batch = batch.extract_if(.., |command| command.has_timed_out(now)).collect();
        Replies { batch, committed: Err(StoreError::Busy) }.send(self.shared.runtime.get());
    }

    fn failed(&self, error: rusqlite::Error) -> StoreError {
        self.files.record_error(error.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::lifecycle::enqueue;
    use crate::sqlite::db::open;
    use crate::sqlite::db::tx::block_on;
    use crate::{JobType, NewJob, OpenMode, Payload};

    fn big_job() -> NewJob {
        let payload = Payload::parse(format!("\"{}\"", "x".repeat(100_000)), 1 << 20).unwrap();
        NewJob::new(JobType::parse("work").unwrap(), payload)
    }

    fn fresh(directory: &tempfile::TempDir) -> (Connection, Arc<DbFiles>) {
        let options = QueueOptions::new(directory.path().join("queue.db"));
        let connection = open::writer(&options, OpenMode::Create).unwrap();
        (connection, Arc::new(DbFiles::of(&options.database).unwrap()))
    }

    async fn add(writer: &WriterThread, jobs: Vec<NewJob>) -> Result<(), StoreError> {
        writer.write(BatchOrder::First, jobs, |db, jobs| block_on(enqueue::enqueue(db, jobs)).map(drop)).await
    }

    #[tokio::test]
    async fn a_full_disk_fails_only_what_does_not_fit() {
        let directory = tempfile::tempdir().unwrap();
        let (connection, files) = fresh(&directory);
        let pages: i64 = connection.pragma_query_value(None, "page_count", |row| row.get(0)).unwrap();
        connection.pragma_update(None, "max_page_count", pages + 60).unwrap();
        let writer = WriterThread::start(connection, QueueOptions::new(files.database()), files).unwrap();
        let mut stored = 0;
        let refused = loop {
            match add(&writer, vec![big_job()]).await {
                Ok(()) => stored += 1,
                Err(error) => break error,
            }
        };
        assert!(matches!(refused, StoreError::Full(_)) && refused.is_transient(), "{refused:?}");
        assert!(refused.to_string().contains("queue.db"), "{refused}");
        let count = |db: &Session<'_>, (): &()| db.first(sql!(r#"SELECT count(*) FROM "jobs""#), [], |row| row.get(0));
        let rows: Option<i64> = writer.write(BatchOrder::First, (), count).await.unwrap();
        assert_eq!(rows, Some(stored));
        assert!(matches!(writer.check(), Err(StoreError::Full(_))), "a transaction without a change proves nothing");

        let delete = |db: &Session<'_>, (): &()| db.execute(sql!(r#"DELETE FROM "jobs" WHERE seq = 1"#), []);
        assert_eq!(writer.write(BatchOrder::First, (), delete).await.unwrap(), 1);
        add(&writer, vec![big_job()]).await.unwrap();
        assert!(writer.check().is_ok() && writer.failed_writes() == 1);
        writer.close().await;
    }

    #[tokio::test]
    async fn a_command_whose_receiver_was_dropped_does_not_run() {
        let directory = tempfile::tempdir().unwrap();
        let (connection, files) = fresh(&directory);
        let (inbox, inbox_end) = mpsc::channel();
        let checkpointer = Arc::new(Checkpointer::start(files.clone(), crate::TableName::default()).unwrap());
        let writer = WriterThread {
            inbox,
            thread: Mutex::new(None),
            shared: Arc::default(),
            checkpointer: checkpointer.clone(),
        };
        let mut call = Box::pin(add(&writer, vec![big_job()]));
        std::future::poll_fn(|context| std::task::Poll::Ready(call.as_mut().poll(context).is_pending())).await;
        drop(call);
        drop(writer);
        let options = QueueOptions::new(files.database());
        WriterLoop::new(&connection, &options, inbox_end, Arc::default(), &files, &checkpointer).run();
        let rows: i64 = connection.query_row("SELECT count(*) FROM jobs", [], |row| row.get(0)).unwrap();
        assert_eq!(rows, 0);
    }
}
