//! The writer: runs all waiting commands in one transaction and replies after the commit (group commit).
//!
//! Nothing is delayed to fill a batch: the next batch gathers while the current one runs. Commands for different jobs
//! are pipelined, so a batch takes as many round trips as its longest command.
//!
//! The writer waits only briefly for a lock. A command that needs longer leaves the batch for the [`SideLane`].

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::batch::{AnyCommand, Batch, Command, JoinedCommand};
use super::retries::Retries;
use super::side_lane::SideLane;
use super::transaction::{Transaction, run_isolated, run_together};
use super::watch::Changes;
use crate::engine::backend::BatchOrder;
use crate::postgres::db::error::Result;
use crate::postgres::db::link::Link;
use crate::postgres::db::session::{Session, Shared};
use crate::postgres::dispatch::claim;
use crate::{Claim, LongPoll, StoreError, WriteContext, WriteTimes};

/// The maximum number of commands in one transaction.
const MAX_BATCH: usize = 1024;

/// How long a batch waits for a lock. This is long enough for another daemon's transaction to finish, and short enough
/// to break a deadlock with one quickly.
const LOCK_TIMEOUT: Duration = Duration::from_millis(100);

/// How long each command waits for a lock in [`Mode::Isolated`], which only has to find out which commands are blocked.
const PROBE_LOCK_TIMEOUT: Duration = Duration::from_millis(1);

/// Sends commands to the [`WriterTask`].
pub(crate) struct Writer {
    /// `None` after [`close`](Self::close).
    commands: Mutex<Option<mpsc::UnboundedSender<Box<dyn AnyCommand>>>>,
    shared: Arc<Handle>,
}

/// The state that [`Writer`] and [`WriterTask`] share.
#[derive(Default)]
pub(crate) struct Handle {
    long_poll: Mutex<Option<LongPoll>>,
    times: Mutex<WriteTimes>,
    failed_writes: AtomicU64,
}

impl Writer {
    pub(crate) fn new() -> (Self, Inbox) {
        let (commands, waiting) = mpsc::unbounded_channel();
        let shared = Arc::<Handle>::default();
        (Self { commands: Mutex::new(Some(commands)), shared: shared.clone() }, Inbox { waiting, shared })
    }

    /// Returns how long the writer's transactions have taken, including those that were rolled back.
    pub(crate) fn times(&self) -> WriteTimes {
        self.shared.times.lock().clone()
    }

    /// Returns how many batches have failed as a whole. A command that fails on its own doesn't count.
    pub(crate) fn failed_writes(&self) -> u64 {
        self.shared.failed_writes.load(Ordering::Relaxed)
    }

    /// Runs `claim` in the next transaction that adds jobs.
    pub(crate) fn start_long_poll(&self, claim: LongPoll) {
        *self.shared.long_poll.lock() = Some(claim);
    }

    /// Runs `write` in the next transaction. If that transaction is rolled back and retried, `write` is called again.
    pub(crate) async fn write_for<R, T, W>(
        &self,
        context: &WriteContext,
        order: BatchOrder,
        request: R,
        write: W,
    ) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
        W: AsyncFn(&Session, &R) -> Result<T> + Send + 'static,
    {
        let (reply, received) = oneshot::channel();
        self.send(Box::new(Command::new(context.clone(), order, request, write, reply)))?;
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Runs `write` in a transaction of its own, and returns without waiting for it. A failure is only logged.
    pub(crate) fn write_in_background<R, W>(&self, context: &WriteContext, request: R, write: W)
    where
        R: Send + 'static,
        W: AsyncFn(&Session, &R) -> Result<()> + Send + 'static,
    {
        let (reply, received) = oneshot::channel();
        // Sending fails only if the writer is closed. The write is then skipped, and the task below ends without
        // logging.
        _ = self.send(Box::new(Command::new(context.clone(), BatchOrder::Alone, request, write, reply)));
        tokio::spawn(async {
            if let Ok(Err(error)) = received.await {
                tracing::warn!("cannot update a running job whose row another transaction has locked: {error}");
            }
        });
    }

    /// Runs `write` in the next transaction. Calls of the same operation in that batch are combined, so `write`
    /// receives the requests of several callers, and must return one result for each.
    pub(crate) async fn write_joined<R, T, W>(&self, order: BatchOrder, request: R, write: W) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
        W: AsyncFn(&Session, &[R]) -> Result<Vec<T>> + Copy + Send + 'static,
    {
        let (reply, received) = oneshot::channel();
        self.send(Box::new(JoinedCommand::new(order, request, write, reply)))?;
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    fn send(&self, command: Box<dyn AnyCommand>) -> Result<(), StoreError> {
        match &*self.commands.lock() {
            Some(commands) => commands.send(command).map_err(|_| StoreError::Closed),
            None => Err(StoreError::Closed),
        }
    }

    /// Makes the writer task end once it has finished the queued commands.
    pub(crate) fn close(&self) {
        self.commands.lock().take();
    }
}

/// The receiving end of a [`Writer`].
pub(crate) struct Inbox {
    waiting: mpsc::UnboundedReceiver<Box<dyn AnyCommand>>,
    shared: Arc<Handle>,
}

/// Runs the commands that a [`Writer`] sends, one batch at a time.
pub(crate) struct WriterTask {
    pub(crate) inbox: Inbox,
    pub(crate) link: Link,
    pub(crate) changes: Rc<Changes>,
    pub(crate) shared: Rc<Shared>,
    pub(crate) side_lane: Rc<SideLane>,
    pub(crate) is_read_only: bool,
}

/// How the commands of a batch run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// If one fails, they all fail.
    Together,
    /// Each command runs in a savepoint, to find those that the database refuses or that have to wait for a lock.
    Isolated,
}

impl WriterTask {
    pub(crate) async fn run(mut self) {
        while let Some(first) = self.inbox.waiting.recv().await {
            let mut batch = self.gather(first);
            if batch.is_empty() {
                continue;
            }
            let committed = self.write(&mut batch).await;
            self.inbox.shared.failed_writes.fetch_add(u64::from(committed.is_err()), Ordering::Relaxed);
            for command in batch {
                command.reply(&committed);
            }
        }
        self.side_lane.close().await;
    }

    /// Collects `first` and the other waiting commands into a batch, in the order in which they will run. Neighbouring
    /// calls of the same operation are combined where possible.
    fn gather(&mut self, first: Box<dyn AnyCommand>) -> Batch {
        let mut batch = Batch::new();
        let mut next = Some(first);
        while let Some(command) = next {
            match command.order() {
                _ if command.is_abandoned() => {}
                BatchOrder::Alone => self.side_lane.add(command),
                _ => batch.push(command),
            }
            next = if batch.len() < MAX_BATCH { self.inbox.waiting.try_recv().ok() } else { None };
        }
        let adds_jobs = batch.iter().any(|command| command.order() == BatchOrder::Enqueue);
        if adds_jobs && let Some(long_poll) = self.long_poll() {
            batch.push(long_poll);
        }
        batch.sort_by_key(|command| command.order());

        let mut joined = Batch::new();
        for command in batch {
            let separate = match joined.last_mut() {
                Some(last) => last.join(command),
                None => Some(command),
            };
            if let Some(command) = separate {
                joined.push(command);
            }
        }
        joined
    }

    /// Takes the waiting long poll, if there is one, and turns it into a claim command.
    fn long_poll(&self) -> Option<Box<dyn AnyCommand>> {
        let (request, reply) = self.inbox.shared.long_poll.lock().take()?.take()?;
        let write = async |db: &Session, request: &Claim| claim::claim(db, request).await;
        Some(Box::new(Command::new(WriteContext::local().clone(), BatchOrder::Last, request, write, reply)))
    }

    /// Runs the batch in a transaction, and retries until it commits or fails for good.
    async fn write(&mut self, batch: &mut Batch) -> Result<(), StoreError> {
        let mut mode = Mode::Together;
        let mut retries = Retries::default();
        loop {
            let begun = Instant::now();
            let done = self.transact(batch, mode).await;
            self.inbox.shared.times.lock().add(begun.elapsed());
            match done {
                Ok(()) => return Ok(()),
                Err(error) if mode == Mode::Together && (error.concerns_one_command() || error.is_conflict()) => {
                    mode = Mode::Isolated;
                    *batch = std::mem::take(batch).into_iter().flat_map(AnyCommand::split).collect();
                }
                // Even in `Mode::Isolated`, the transaction as a whole can be blocked, for example by a migration. Pass
                // all commands to the side lane, which retries them on other connections.
                Err(error) if error.is_conflict() => {
                    for command in batch.drain(..) {
                        self.side_lane.add(command);
                    }
                    return Ok(());
                }
                Err(error) => retries.pause(&mut self.link, error).await?,
            }
        }
    }

    async fn transact(&mut self, batch: &mut Batch, mode: Mode) -> Result<()> {
        let Self { link, shared, side_lane, is_read_only, .. } = self;
        let lock_timeout = if mode == Mode::Together { LOCK_TIMEOUT } else { PROBE_LOCK_TIMEOUT };
        let run = async |db: &Session| match mode {
            Mode::Together => run_together(db, batch).await,
            Mode::Isolated => run_isolated(db, batch, |command| side_lane.add(command)).await,
        };
        let has_written = Transaction { link, shared, is_read_only: *is_read_only, lock_timeout }.run(run).await?;
        if has_written && shared.stalled_claims() < batch.len() {
            self.changes.written();
        }
        Ok(())
    }
}
