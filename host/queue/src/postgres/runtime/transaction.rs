//! Runs the commands of a batch in one write transaction.

use std::collections::HashSet;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join_all;

use super::batch::{AnyCommand, Batch};
use super::commit;
use crate::engine::backend::BatchOrder;
use crate::postgres::db::error::{Error, Result};
use crate::postgres::db::link::Link;
use crate::postgres::db::sequences;
use crate::postgres::db::session::{Session, Shared};
use crate::postgres::stats::activity;

/// The settings of a write transaction.
pub(super) struct Transaction<'a> {
    pub(super) link: &'a mut Link,
    pub(super) shared: &'a Rc<Shared>,
    pub(super) is_read_only: bool,
    /// How long each statement may wait for a lock.
    pub(super) lock_timeout: Duration,
}

impl Transaction<'_> {
    /// Commits what `run` does, or rolls it back on any error. Returns whether anything was written.
    pub(super) async fn run(self, run: impl AsyncFnOnce(&Session) -> Result<()>) -> Result<bool> {
        // Operations rely on each statement seeing what was committed before it began, so override the server's
        // default isolation level.
        let access = if self.is_read_only { "READ ONLY" } else { "" };
        let millis = self.lock_timeout.as_millis();
        let begin = format!("BEGIN ISOLATION LEVEL READ COMMITTED {access}; SET LOCAL lock_timeout = {millis}");
        let connection = self.link.connection().await?;
        let transaction = async {
            let db = Session::begin(connection.clone(), &begin, self.shared.clone(), "".into()).await?;
            run(&db).await?;
            activity::write(&db).await?;
            commit::commit(&db, self.link).await
        };
        let written = transaction.await;
        self.shared.take_tally();
        if written.is_err() {
            connection.roll_back().await;
        }
        if written.as_ref().is_err_and(Error::is_duplicate_primary_key) && sequences::repair(&connection).await? {
            return Err(Error::SequenceWasBehind);
        }
        written
    }
}

/// Runs the commands without savepoints, and fails if any of them fails.
///
/// Commands that touch only one job run concurrently, so that their statements share round trips to the server. Those
/// for the same job still run in order.
pub(super) async fn run_together(db: &Session, batch: &mut Batch) -> Result<()> {
    let mut commands = batch.iter_mut().peekable();
    while let Some(command) = commands.next() {
        if !matches!(command.order(), BatchOrder::Row(_)) {
            command.write(db).await?;
            continue;
        }
        let mut wave = vec![command];
        while let Some(next) = commands.next_if(|next| matches!(next.order(), BatchOrder::Row(_))) {
            wave.push(next);
        }
        while !wave.is_empty() {
            let mut jobs = HashSet::new();
            let (now, later): (Vec<_>, Vec<_>) = wave.into_iter().partition(|command| jobs.insert(command.order()));
            Error::first_cause(join_all(now.into_iter().map(|command| command.write(db))).await)?;
            wave = later;
        }
    }
    Ok(())
}

/// Runs each command in its own savepoint. If the table rejects a command's rows, only that command fails. A command
/// that is blocked by a lock is removed from the batch and passed to `blocked`.
pub(super) async fn run_isolated(db: &Session, batch: &mut Batch, blocked: impl Fn(Box<dyn AnyCommand>)) -> Result<()> {
    db.begin_isolating();
    let mut next = 0;
    while let Some(command) = batch.get_mut(next) {
        db.connection().batch("SAVEPOINT one").await?;
        let done = async {
            command.write(db).await?;
            activity::write(db).await?;
            db.connection().batch("SET CONSTRAINTS ALL IMMEDIATE; RELEASE one").await
        };
        match done.await {
            Ok(()) => {}
            Err(error) if error.concerns_one_command() || error.is_conflict() => {
                db.connection().batch("ROLLBACK TO one; RELEASE one").await?;
                db.take_tally();
                if error.is_conflict() {
                    blocked(batch.remove(next));
                    continue;
                }
                command.refuse(error);
            }
            Err(error) => return Err(error),
        }
        next += 1;
    }
    Ok(())
}
