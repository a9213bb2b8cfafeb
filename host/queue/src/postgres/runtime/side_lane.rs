//! Runs commands that would hold up the writer: those that wait for a lock, and very large ones.
//!
//! Each gets its own transaction on one of a few extra connections. A command that still can't get its lock releases
//! the connection before it tries again, so the commands take turns.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::batch::AnyCommand;
use super::blocked::BlockedCommands;
use super::retries::Retries;
use super::transaction::Transaction;
use super::watch::Changes;
use crate::StoreError;
use crate::postgres::db::link::Link;
use crate::postgres::db::session::Session;

/// The maximum number of extra connections. They are opened on first use.
const CONNECTIONS: usize = 3;

/// How long one try waits for a lock.
const LOCK_TIMEOUT: Duration = Duration::from_millis(250);

/// Replaces `LOCK_TIMEOUT` while other commands are waiting for a connection. It is shorter, so that a blocked command
/// soon frees its connection for them.
const CROWDED_LOCK_TIMEOUT: Duration = Duration::from_millis(10);

/// How long a command can stay blocked before it fails with [`StoreError::Busy`].
const PATIENCE: Duration = Duration::from_secs(30);

/// The maximum delay between retries. The delay is randomized, so that two commands don't deadlock again.
const MAX_PAUSE: Duration = Duration::from_millis(20);

pub(crate) struct SideLane {
    /// One permit for each connection in `idle`.
    permits: Semaphore,
    idle: RefCell<Vec<Link>>,
    blocked: BlockedCommands,
    /// How many commands are waiting for a free connection.
    queued: Cell<usize>,
    changes: Rc<Changes>,
    is_read_only: bool,
    is_closing: Cell<bool>,
    tasks: RefCell<JoinSet<()>>,
}

impl SideLane {
    pub(crate) fn new(link: impl Fn() -> Link, changes: Rc<Changes>, is_read_only: bool) -> Rc<Self> {
        let permits = Semaphore::new(CONNECTIONS);
        let idle = RefCell::new((0..CONNECTIONS).map(|_| link()).collect());
        Rc::new(Self {
            permits,
            idle,
            blocked: BlockedCommands::new(),
            queued: Cell::new(0),
            changes,
            is_read_only,
            is_closing: Cell::new(false),
            tasks: RefCell::default(),
        })
    }

    /// Runs `command` in the background, and replies to its caller.
    pub(super) fn add(self: &Rc<Self>, mut command: Box<dyn AnyCommand>) {
        let lane = self.clone();
        let mut tasks = self.tasks.borrow_mut();
        while tasks.try_join_next().is_some() {}
        tasks.spawn_local(async move {
            let committed = lane.write(&mut *command).await;
            command.reply(&committed);
        });
    }

    /// Waits for the running commands to finish. Blocked commands aren't retried.
    pub(super) async fn close(&self) {
        self.is_closing.set(true);
        self.tasks.take().join_all().await;
    }

    async fn write(&self, command: &mut dyn AnyCommand) -> Result<(), StoreError> {
        let deadline = Instant::now() + PATIENCE;
        let mut permit = None;
        loop {
            let written = self.try_to_write(command).await;
            let is_blocked = matches!(written, Err(StoreError::Busy));
            let gives_up = self.is_closing.get() || command.is_abandoned() || Instant::now() >= deadline;
            if !is_blocked || gives_up || !self.blocked.may_retry(&mut permit) {
                return written;
            }
            sleep(MAX_PAUSE.mul_f64(fastrand::f64())).await;
        }
    }

    async fn try_to_write(&self, command: &mut dyn AnyCommand) -> Result<(), StoreError> {
        self.queued.update(|queued| queued + 1);
        let _permit = self.permits.acquire().await.map_err(|_| StoreError::Closed)?;
        self.queued.update(|queued| queued - 1);
        let lock_timeout = if self.queued.get() == 0 { LOCK_TIMEOUT } else { CROWDED_LOCK_TIMEOUT };
        let mut link = self.idle.borrow_mut().pop().ok_or(StoreError::Closed)?;
        let shared = &Rc::default();
        let is_read_only = self.is_read_only;
        let mut retries = Retries::default();
        let mut is_isolating = false;
        let written = loop {
            let transaction = Transaction { link: &mut link, shared, is_read_only, lock_timeout };
            let write = async |db: &Session| {
                if is_isolating {
                    db.begin_isolating();
                }
                command.write(db).await
            };
            let error = match transaction.run(write).await {
                // As in the writer, a second try with savepoints finds the rows that the database refuses.
                Err(error) if error.concerns_one_command() && !is_isolating => {
                    is_isolating = true;
                    continue;
                }
                Err(error) if error.is_connection_lost() => error,
                written => break written,
            };
            if let Err(error) = retries.pause(&mut link, error).await {
                break Err(error);
            }
        };
        self.idle.borrow_mut().push(link);
        if written? {
            self.changes.written();
        }
        Ok(())
    }
}
