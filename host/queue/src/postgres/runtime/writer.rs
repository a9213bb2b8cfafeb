//! The writer: runs all waiting commands in one transaction and replies after the commit (group commit).
//!
//! Nothing is delayed to fill a batch: the next batch gathers while one is on its way. Commands about different jobs run at the
//! same time, so that a batch takes as many round trips as its longest command.

use std::collections::HashSet;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::batch::{Batch, Command, JoinedCommand, Step};
use super::commit;
use super::retries::Retries;
use super::watch::Changes;
use crate::engine::backend::BatchOrder;
use crate::postgres::db::error::Result;
use crate::postgres::db::link::Link;
use crate::postgres::db::session::{Session, Shared};
use crate::postgres::dispatch::claim;
use crate::postgres::stats::activity;
use crate::{Claim, ParkedClaim, StoreError, WriteTimes};

/// The most commands in one transaction.
const MAX_BATCH: usize = 1024;

/// The handle to the task.
pub(crate) struct Writer {
    /// `None` once it is closed.
    commands: Mutex<Option<mpsc::UnboundedSender<Box<dyn Step>>>>,
    shared: Arc<Handle>,
}

/// What the handle and the task share.
#[derive(Default)]
pub(crate) struct Handle {
    parked: Mutex<Option<ParkedClaim>>,
    times: Mutex<WriteTimes>,
}

impl Writer {
    pub(crate) fn new() -> (Self, Inbox) {
        let (commands, waiting) = mpsc::unbounded_channel();
        let shared = Arc::<Handle>::default();
        (Self { commands: Mutex::new(Some(commands)), shared: shared.clone() }, Inbox { waiting, shared })
    }

    /// How long the transactions took.
    pub(crate) fn times(&self) -> WriteTimes {
        self.shared.times.lock().clone()
    }

    /// Runs `claim` in the next transaction that adds jobs.
    pub(crate) fn park_claim(&self, claim: ParkedClaim) {
        *self.shared.parked.lock() = Some(claim);
    }

    /// Runs `write` in the next transaction. It may run again, after that transaction was rolled back.
    pub(crate) async fn write<R, T, W>(&self, order: BatchOrder, request: R, write: W) -> Result<T, StoreError>
    where
        R: Send + 'static,
        T: Send + 'static,
        W: AsyncFn(&Session, &R) -> Result<T> + Send + 'static,
    {
        let (reply, received) = oneshot::channel();
        self.send(Box::new(Command::new(order, request, write, reply)))?;
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    /// The same for an operation that takes the requests of many callers at once, and returns a result for each.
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

    fn send(&self, step: Box<dyn Step>) -> Result<(), StoreError> {
        match self.commands.lock().as_ref().map(|commands| commands.send(step)) {
            Some(Ok(())) => Ok(()),
            _ => Err(StoreError::Closed),
        }
    }

    /// Ends the task after the commands that wait.
    pub(crate) fn close(&self) {
        self.commands.lock().take();
    }
}

/// The task's end of the handle.
pub(crate) struct Inbox {
    waiting: mpsc::UnboundedReceiver<Box<dyn Step>>,
    shared: Arc<Handle>,
}

/// The task.
pub(crate) struct WriterTask {
    pub(crate) inbox: Inbox,
    pub(crate) link: Link,
    pub(crate) changes: Rc<Changes>,
    pub(crate) shared: Rc<Shared>,
    /// Begins each transaction.
    pub(crate) begin: &'static str,
}

/// How the commands of a batch run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// One that fails fails all.
    Together,
    /// Each on a savepoint, so that only those fail whose rows the table refuses.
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
            batch.into_iter().for_each(|step| step.reply(&committed));
        }
    }

    /// The commands that wait, in the order to run them.
    fn gather(&mut self, first: Box<dyn Step>) -> Batch {
        let mut batch = Batch::new();
        let mut next = Some(first);
        while let Some(step) = next {
            if !step.is_abandoned() {
                batch.push(step);
            }
            next = if batch.len() < MAX_BATCH { self.inbox.waiting.try_recv().ok() } else { None };
        }
        if batch.iter().any(|step| step.order() == BatchOrder::Enqueue) {
            batch.extend(self.parked_claim());
        }
        batch.sort_by_key(|step| step.order());
        batch.into_iter().fold(Batch::new(), |mut joined, step| {
            let step = match joined.last_mut() {
                Some(last) => last.join(step),
                None => Some(step),
            };
            joined.extend(step);
            joined
        })
    }

    /// The parked claim, as a command.
    fn parked_claim(&self) -> Option<Box<dyn Step>> {
        let (request, reply) = self.inbox.shared.parked.lock().take()?.take()?;
        let write = async |db: &Session, request: &Claim| claim::claim(db, request).await;
        Some(Box::new(Command::new(BatchOrder::Last, request, write, reply)))
    }

    /// Repeats the transaction until it is committed or cannot be.
    async fn write(&mut self, batch: &mut Batch) -> Result<(), StoreError> {
        let (mut mode, mut retries) = (Mode::Together, Retries::default());
        loop {
            let begun = Instant::now();
            let done = self.transact(batch, mode).await;
            self.inbox.shared.times.lock().add(begun.elapsed());
            self.shared.take_tally();
            match done {
                Ok(()) => return Ok(()),
                Err(error) if error.is_about_the_rows() && mode == Mode::Together => {
                    mode = Mode::Isolated;
                    *batch = std::mem::take(batch).into_iter().flat_map(Step::split).collect();
                }
                Err(error) => retries.pause(&mut self.link, error).await?,
            }
        }
    }

    async fn transact(&mut self, batch: &mut Batch, mode: Mode) -> Result<()> {
        let connection = self.link.connection().await?;
        let db = Session::begin(connection, self.begin, self.shared.clone(), "".into()).await?;
        let run = async {
            match mode {
                Mode::Together => run_together(&db, batch).await?,
                Mode::Isolated => run_isolated(&db, batch).await?,
            }
            activity::write(&db).await
        };
        if let Err(error) = run.await {
            // If this fails too, the connection is lost, and the transaction with it.
            _ = db.connection().batch("ROLLBACK").await;
            return Err(error);
        }
        if commit::commit(&db, &mut self.link).await? {
            self.changes.written();
        }
        Ok(())
    }
}

async fn run_together(db: &Session, batch: &mut Batch) -> Result<()> {
    let mut steps = batch.iter_mut().peekable();
    while let Some(step) = steps.next() {
        if !matches!(step.order(), BatchOrder::Row(_)) {
            step.write(db).await?;
            continue;
        }
        let mut wave = vec![step];
        while let Some(next) = steps.next_if(|next| matches!(next.order(), BatchOrder::Row(_))) {
            wave.push(next);
        }
        while !wave.is_empty() {
            let mut jobs = HashSet::new();
            let (now, later): (Vec<_>, Vec<_>) = wave.into_iter().partition(|step| jobs.insert(step.order()));
            let done = join_all(now.into_iter().map(|step| step.write(db))).await;
            let errors = done.into_iter().filter_map(Result::err);
            if let Some(error) = errors.reduce(|first, next| if first.is_consequence() { next } else { first }) {
                return Err(error);
            }
            wave = later;
        }
    }
    Ok(())
}

async fn run_isolated(db: &Session, batch: &mut Batch) -> Result<()> {
    for step in batch {
        db.connection().batch("SAVEPOINT one").await?;
        let done = async {
            step.write(db).await?;
            activity::write(db).await?;
            db.connection().batch("SET CONSTRAINTS ALL IMMEDIATE; RELEASE one").await
        };
        match done.await {
            Ok(()) => {}
            Err(error) if error.is_about_the_rows() => {
                db.connection().batch("ROLLBACK TO one; RELEASE one").await?;
                db.take_tally();
                step.refuse(error);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
