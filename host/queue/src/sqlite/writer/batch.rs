//! A batch: the commands from several callers that the writer runs in one transaction.

use std::any::Any;
use std::iter;
use std::time::Instant;

use rusqlite::Result;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::engine::backend::BatchOrder;
use crate::ops::tenants::rows;
use crate::sql::sql;
use crate::sqlite::db::error;
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::sqlite::stats::activity;
use crate::{StoreError, WriteContext};

/// The largest batch whose replies the writer thread sends itself. A task on the runtime sends those of a larger batch,
/// because waking a caller from outside the runtime costs several times as much.
const MAX_DIRECT_REPLIES: usize = 4;

/// An operation that runs in a transaction.
pub(crate) type Write<R, T> = fn(&Session<'_>, &R) -> Result<T>;

/// An operation that takes the requests of many callers at once, and returns a result for each.
pub(crate) type WriteJoined<R, T> = fn(&Session<'_>, &[&R]) -> Result<Vec<T>>;

/// A read-only check of whether an operation needs to write. If no write is needed, the check returns the result that
/// the operation would have returned. Otherwise it returns `None`, and the operation must run.
pub(crate) type Precheck<R, T> = fn(&Session<'_>, &R) -> Result<Option<T>>;

pub(crate) enum Operation<R, T> {
    Single(Write<R, T>),
    /// An operation that handles adjacent commands in one call. Commands are matched by their types `R` and `T` alone,
    /// so two different joined operations must not use the same `R`.
    Joined(WriteJoined<R, T>),
}

/// One caller's request to the writer thread: an operation, its arguments, and the channel for the reply.
pub(crate) struct Command<R, T> {
    context: WriteContext,
    order: BatchOrder,
    request: R,
    precheck: Option<Precheck<R, T>>,
    operation: Operation<R, T>,
    result: Option<Result<T>>,
    reply: oneshot::Sender<Result<T, StoreError>>,
}

impl<R, T> Command<R, T> {
    pub(crate) fn new(
        context: WriteContext,
        order: BatchOrder,
        request: R,
        precheck: Option<Precheck<R, T>>,
        operation: Operation<R, T>,
        reply: oneshot::Sender<Result<T, StoreError>>,
    ) -> Self {
        Self { context, order, request, precheck, operation, result: None, reply }
    }
}

/// A [`Command`] with its types erased, so that different commands can share a batch.
pub(crate) trait AnyCommand: Any + Send {
    fn order(&self) -> BatchOrder;
    /// Returns whether the caller has stopped waiting for the reply.
    fn is_abandoned(&self) -> bool;
    /// Returns whether the caller's lock timeout has passed.
    fn has_timed_out(&self, now: Instant) -> bool;
    fn has_precheck(&self) -> bool;
    /// Runs the command's read-only check. Returns `true` if that produced the result, so that no write is needed.
    fn precheck(&mut self, session: &Session<'_>) -> bool;
    /// Runs the command. If its operation handles several requests at once, the commands of the same kind at the start
    /// of `following` run with it. Returns how many of those there were.
    fn write(&mut self, session: &Session<'_>, following: &mut [Box<dyn AnyCommand>]) -> Result<usize>;
    /// Makes the command reply with `error`, even if the batch commits.
    fn refuse(&mut self, error: rusqlite::Error);
    fn is_refused(&self) -> bool;
    fn reply(self: Box<Self>, committed: &Result<(), StoreError>);
}

impl<R: Send + 'static, T: Send + 'static> AnyCommand for Command<R, T> {
    fn order(&self) -> BatchOrder {
        self.order
    }

    fn is_abandoned(&self) -> bool {
        self.reply.is_closed()
    }

    fn has_timed_out(&self, now: Instant) -> bool {
        self.context.lock_deadline.is_some_and(|deadline| deadline <= now)
    }

    fn has_precheck(&self) -> bool {
        self.precheck.is_some()
    }

    fn precheck(&mut self, session: &Session<'_>) -> bool {
        let Some(precheck) = self.precheck else { return false };
        // After an error, the write runs instead. It meets the same error, and the writer then handles that as usual.
        self.result = precheck(session, &self.request).ok().flatten().map(Ok);
        self.result.is_some()
    }

    fn write(&mut self, session: &Session<'_>, following: &mut [Box<dyn AnyCommand>]) -> Result<usize> {
        session.set_author(self.context.author.clone());
        match self.operation {
            Operation::Single(write) => {
                block_on(rows::require(session, &self.context.required_tenants))?;
                self.result = Some(Ok(write(session, &self.request)?));
                Ok(0)
            }
            Operation::Joined(write) => {
                let same =
                    following.iter_mut().map_while(|command| (&mut **command as &mut dyn Any).downcast_mut::<Self>());
                let mut commands: Vec<&mut Self> = iter::once(self).chain(same).collect();
                let results = write(session, &commands.iter().map(|command| &command.request).collect::<Vec<_>>())?;
                for (command, result) in commands.iter_mut().zip(results) {
                    command.result = Some(Ok(result));
                }
                Ok(commands.len() - 1)
            }
        }
    }

    fn refuse(&mut self, error: rusqlite::Error) {
        self.result = Some(Err(error));
    }

    fn is_refused(&self) -> bool {
        matches!(self.result, Some(Err(_)))
    }

    fn reply(self: Box<Self>, committed: &Result<(), StoreError>) {
        let reply = match (committed, self.result) {
            (Err(error), _) => Err(error.clone()),
            (Ok(()), Some(result)) => result.map_err(StoreError::from),
            (Ok(()), None) => Err(StoreError::Closed),
        };
        // Sending fails only if the caller has stopped waiting.
        let _ = self.reply.send(reply);
    }
}

pub(crate) type Batch = Vec<Box<dyn AnyCommand>>;

/// The replies of a finished batch. Dropping it sends them.
pub(crate) struct Replies {
    pub(crate) batch: Batch,
    pub(crate) committed: Result<(), StoreError>,
}

impl Replies {
    /// Sends the replies by dropping `self`: on the runtime if there are many, and otherwise on this thread.
    pub(crate) fn send(self, runtime: Option<&Handle>) {
        if self.batch.len() > MAX_DIRECT_REPLIES
            && let Some(runtime) = runtime
        {
            runtime.spawn(async move { drop(self) });
        }
    }
}

impl Drop for Replies {
    fn drop(&mut self) {
        for command in self.batch.drain(..) {
            command.reply(&self.committed);
        }
    }
}

/// Why a batch was not committed.
pub(crate) enum BatchError {
    /// One command failed. The others may succeed.
    Command(rusqlite::Error),
    /// The database failed; no command can succeed.
    Database(StoreError),
}

impl BatchError {
    pub(crate) fn into_store_error(self) -> StoreError {
        match self {
            Self::Command(error) => error.into(),
            Self::Database(error) => error,
        }
    }
}

impl From<StoreError> for BatchError {
    fn from(error: StoreError) -> Self {
        Self::Database(error)
    }
}

impl From<rusqlite::Error> for BatchError {
    fn from(error: rusqlite::Error) -> Self {
        if error::concerns_one_command(&error) { Self::Command(error) } else { Self::Database(error.into()) }
    }
}

/// How a run of a batch ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Run {
    /// Every command has a result.
    Finished,
    /// A trigger rolled back the whole transaction, so the batch must run again. That run skips the jobs that fired the
    /// trigger or, if they can't be skipped individually, the whole command.
    RolledBack,
}

/// A way to run a batch in the open transaction.
pub(crate) type Runner = fn(&Session<'_>, &mut Batch) -> Result<Run>;

/// Runs the commands until one fails.
pub(crate) fn all_or_none(session: &Session<'_>, batch: &mut Batch) -> Result<Run> {
    let mut rest = batch.as_mut_slice();
    while let Some((command, following)) = rest.split_first_mut() {
        let joined = command.write(session, following)?;
        rest = &mut following[joined..];
    }
    Ok(Run::Finished)
}

/// Runs each command in a savepoint, so that only the commands that violate a constraint fail. This is slow, because
/// SQLite copies every page that a savepoint touches.
pub(crate) fn each_on_a_savepoint(session: &Session<'_>, batch: &mut Batch) -> Result<Run> {
    session.is_isolating.set(true);
    for command in batch.iter_mut().filter(|command| !command.is_refused()) {
        let rollbacks = session.rollbacks.borrow().len();
        session.execute(sql!("SAVEPOINT one"), [])?;
        match command.write(session, &mut []).and_then(|_| activity::write(session)) {
            Ok(()) => {}
            Err(error) if error::concerns_one_command(&error) && session.connection().is_autocommit() => {
                let can_skip_jobs = session.rollbacks.borrow().len() > rollbacks;
                if !can_skip_jobs {
                    command.refuse(error);
                }
                return Ok(Run::RolledBack);
            }
            Err(error) if error::concerns_one_command(&error) => {
                session.execute(sql!("ROLLBACK TO one"), [])?;
                session.take_tally();
                command.refuse(error);
            }
            Err(error) => return Err(error),
        }
        session.execute(sql!("RELEASE one"), [])?;
    }
    Ok(Run::Finished)
}
