//! Successors: jobs that replace the holder of a [unique key](crate::policy::key) after that holder has started.
//!
//! A successor depends on the holder, and keeps its key in `next_key`, outside the unique index. The key moves to
//! `unique_key` in the transaction that finishes the holder, or that cancels the successor.

use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Id, JobRef, Key};

const OF_KEY: Sql = sql!(r#"SELECT id FROM "jobs" WHERE next_key = $2 AND type = $1"#);

const SET_NEXT_KEY: Sql = sql!(r#"UPDATE "jobs" SET next_key = $2 WHERE seq = $1"#);

/// Finds the successors that wait for the keys of the finished jobs among `$1`. A job that finished long ago may have
/// the same key as the current holder, so the key must also be free.
const READY: Sql = sql!(
    r#"
    SELECT job.seq, successor.seq AS successor FROM "jobs" AS job CROSS JOIN "jobs" AS successor
    WHERE job.seq = ANY ($1) AND job.completed_at IS NOT NULL
      AND successor.next_key = job.unique_key AND successor.type = job.type
      AND NOT EXISTS (
          SELECT 1 FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
          WHERE type = job.type AND unique_key = job.unique_key
            AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed'))"#
);

const TAKE_KEY: Sql =
    sql!(r#"UPDATE "jobs" SET unique_key = next_key, next_key = NULL WHERE seq = $1 AND next_key IS NOT NULL"#);

const END_HOLD: Sql = sql!(r#"UPDATE "jobs" SET unique_until = NULL WHERE seq = $1 AND status = 'completed'"#);

/// Returns the job that waits to take over `key`.
pub(super) async fn of_key(tx: &dyn Tx, job_type: &str, key: &str) -> Result<Option<Id>> {
    tx.first(OF_KEY, &[&job_type, &key], |row| row.get("id")).await
}

/// Makes `job`, which was inserted without a key, the successor for `key`. The caller must have locked the holder.
pub(super) async fn appoint(tx: &dyn Tx, job: JobRef, key: &Key) -> Result<()> {
    tx.execute_on(1, SET_NEXT_KEY, &[&job, key]).await
}

/// Passes the keys of those `jobs` that have finished to their successors, which ends their `unique_for`.
pub(super) async fn pass_keys(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    let read = |row: &dyn Row| Ok((row.get::<JobRef>("seq")?, row.get::<JobRef>("successor")?));
    for (holder, successor) in tx.all(READY, &[&jobs], read).await? {
        if tx.execute(TAKE_KEY, &[&successor]).await? > 0 {
            tx.execute(END_HOLD, &[&holder]).await?;
        }
    }
    Ok(())
}
