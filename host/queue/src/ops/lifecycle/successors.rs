//! Successors: jobs that replace the holder of a [unique key](crate::policy::key) after that holder has started.
//!
//! A successor depends on the holder, and keeps its key in `next_key`, outside the unique index. The key moves to
//! `unique_key` in the transaction that finishes the holder, or that cancels the successor. If an application has
//! finished the holder with an `UPDATE`, the key moves when the successor is released.

use super::unread_signals;
use crate::sql::{LocalFuture, Result, Row, Sql, Tx, column, sql};
use crate::{Id, JobRef, Key};

const OF_KEY: Sql = sql!(r#"SELECT id FROM "jobs" WHERE next_key = $2 AND type = $1"#);

const SET_NEXT_KEYS: Sql = sql!(
    r#"
    UPDATE "jobs" {sqlite: SET next_key = $2 WHERE seq = $1}
    {postgres: SET next_key = new.key FROM unnest($1::bigint[], $2::text[]) AS new (job, key) WHERE seq = new.job}"#
);

/// Finds the successors that wait for the keys of the finished jobs among `$1`. A job that finished long ago may have
/// the same key as the current holder, so the successor must also depend on the job, and the key must be free.
const READY: Sql = sql!(
    r#"
    SELECT job.seq, successor.seq AS successor FROM "jobs" AS job CROSS JOIN "jobs" AS successor
    WHERE job.seq = ANY ($1) AND job.completed_at IS NOT NULL
      AND successor.next_key = job.unique_key AND successor.type = job.type
      AND EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = successor.seq AND parent = job.seq {postgres: OFFSET 0})
      AND NOT EXISTS (
          SELECT 1 FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
          WHERE type = job.type AND unique_key = job.unique_key
            AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed'))"#
);

const TAKE_KEY: Sql =
    sql!(r#"UPDATE "jobs" SET unique_key = next_key, next_key = NULL WHERE seq = $1 AND next_key IS NOT NULL"#);

/// Finds the ids of the successor `$1` and of the unfinished job that holds its key.
const HOLDER: Sql = sql!(
    r#"
    SELECT successor.id AS successor, holder.id AS holder
    FROM "jobs" AS successor CROSS JOIN "jobs" AS holder {sqlite: INDEXED BY "jobs__key"}
    WHERE successor.seq = $1 AND holder.type = successor.type AND holder.unique_key = successor.next_key
      AND holder.unique_key IS NOT NULL AND holder.status IN ('pending', 'running', 'failed')"#
);

/// Finds the unfinished job that has the type and the key of the finished job `$1`.
const NEXT_HOLDER: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE unique_key = (SELECT unique_key FROM "jobs" WHERE seq = $1) AND type = (SELECT type FROM "jobs" WHERE seq = $1)
      AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

/// Returns a row if the job `$1` has finished, and was cancelled in favour of a new job or has a successor.
const IS_REPLACED: Sql = sql!(
    r#"
    SELECT 1 FROM "jobs" AS job WHERE seq = $1 AND completed_at IS NOT NULL AND unique_key IS NOT NULL
      AND (cancelled_by = 'replacement' OR EXISTS (
          SELECT 1 FROM "jobs__after" AS after CROSS JOIN "jobs" AS successor
          WHERE after.parent = job.seq AND successor.seq = after.seq
            AND successor.type = job.type AND coalesce(successor.unique_key, successor.next_key) = job.unique_key))"#
);

const END_HOLD: Sql = sql!(r#"UPDATE "jobs" SET unique_until = NULL WHERE seq = $1 AND status = 'completed'"#);

/// Returns the job that waits to take over `key`.
pub(super) async fn of_key(tx: &dyn Tx, job_type: &str, key: &str) -> Result<Option<Id>> {
    tx.first(OF_KEY, &[&job_type, &key], |row| row.get("id")).await
}

/// Returns whether `job` has finished, and a newer job with its key has taken its place.
pub(super) async fn is_replaced(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    tx.exists(IS_REPLACED, &[&job]).await
}

/// Makes each job, which was inserted without a key, the successor for the key next to it. The caller must have locked
/// the holders.
pub(super) async fn appoint(tx: &dyn Tx, successors: &[(JobRef, &Key)]) -> Result<()> {
    let jobs = column(successors, |(job, _)| job);
    let keys = column(successors, |(_, key)| key);
    tx.execute_on(jobs.len(), SET_NEXT_KEYS, &[&jobs, &keys]).await
}

/// Passes the keys and the unread signals of those `jobs` that have finished to their successors, which ends their
/// `unique_for`.
pub(super) async fn pass_keys(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    let read = |row: &dyn Row| Ok((row.get::<JobRef>("seq")?, row.get::<JobRef>("successor")?));
    let ready = tx.all(READY, &[&jobs], read).await?;
    let pass = |(holder, successor)| Box::pin(pass_key(tx, holder, successor)) as LocalFuture<'_, _>;
    tx.pipeline(ready.into_iter().map(pass).collect()).await
}

/// Passes the unread signals of `job`, which this transaction has completed, to the follow-up that has taken its key.
pub(super) async fn pass_signals_to_follow_up(tx: &dyn Tx, job: JobRef) -> Result<()> {
    match tx.first(NEXT_HOLDER, &[&job], |row| row.get("seq")).await? {
        Some(next) => unread_signals::pass(tx, job, next).await,
        None => Ok(()),
    }
}

/// A successor whose key another job holds.
pub(super) struct Held {
    pub(super) successor: Id,
    pub(super) holder: Id,
}

/// Gives the locked `successor` its key, unless an unfinished job holds it.
pub(super) async fn take_key_unless_held(tx: &dyn Tx, successor: JobRef) -> Result<Option<Held>> {
    let read = |row: &dyn Row| Ok(Held { successor: row.get("successor")?, holder: row.get("holder")? });
    let held = tx.first(HOLDER, &[&successor], read).await?;
    if held.is_none() {
        tx.execute_on(1, TAKE_KEY, &[&successor]).await?;
    }
    Ok(held)
}

async fn pass_key(tx: &dyn Tx, holder: JobRef, successor: JobRef) -> Result<()> {
    if tx.execute(TAKE_KEY, &[&successor]).await? > 0 {
        tx.execute(END_HOLD, &[&holder]).await?;
        unread_signals::pass(tx, holder, successor).await?;
    }
    Ok(())
}
