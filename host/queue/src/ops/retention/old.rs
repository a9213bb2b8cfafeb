//! Finds finished jobs that are past their retention.

use super::deletion::Deletion;
use crate::model::retention::PruneCursor;
use crate::ops::indexes::from_index;
use crate::ops::query::select;
use crate::sql::{Result, Row, Sql, Tx, column, sql};
use crate::{JobRef, Retention, Selected, Timestamp};

/// Lists up to `$5` jobs with the status `$1` that had finished by `$2`, oldest first. The list continues after the job
/// whose `completed_at` and `seq` are `$3` and `$4`.
const OLD: Sql = sql!(
    "SELECT completed_at, seq",
    from_index!(done),
    "AND status = $1 AND completed_at <= $2 AND (completed_at, seq) > ($3, $4) ORDER BY completed_at, seq LIMIT $5"
);

/// Locks and lists up to `$5` jobs with the status `$1` that had finished by `$2`, continuing after the position
/// `($3, $4)`. Several daemons may prune at once, so each skips the rows that another has locked.
const LOCK_OLD: Sql = sql!(
    "SELECT completed_at, seq",
    from_index!(done),
    "AND status = $1 AND completed_at <= $2 AND (completed_at, seq) > ($3, $4) ORDER BY completed_at, seq LIMIT $5
     {postgres: FOR UPDATE SKIP LOCKED}"
);

/// Locks and returns up to `limit` old jobs after the cursor, all with the same status. When a status has no more, the
/// cursor moves to the next status.
pub(crate) async fn next(tx: &dyn Tx, cursor: &mut PruneCursor, limit: usize) -> Result<Vec<(Timestamp, JobRef)>> {
    scan(tx, LOCK_OLD, cursor, limit).await
}

/// Returns all jobs that retention would delete now.
pub(crate) async fn prunable(tx: &dyn Tx, retention: Retention) -> Result<Selected> {
    let mut cursor = PruneCursor::default().resume(retention);
    let mut jobs = Vec::new();
    loop {
        let found = scan(tx, OLD, &mut cursor, usize::MAX).await?;
        if found.is_empty() {
            return select::with_first_ids(tx, jobs).await;
        }
        jobs.extend(Deletion::default().prunable(tx, &column(&found, |(_, job)| *job)).await?);
        cursor = cursor.next_state();
    }
}

async fn scan(tx: &dyn Tx, sql: Sql, cursor: &mut PruneCursor, limit: usize) -> Result<Vec<(Timestamp, JobRef)>> {
    while let Some((status, kept)) = cursor.status() {
        if let Some(kept) = kept {
            let (time, job) = cursor.last.unwrap_or((Timestamp::from_millis(i64::MIN), JobRef::from_seq(i64::MIN)));
            let read = |row: &dyn Row| Ok((row.get("completed_at")?, row.get("seq")?));
            let found = tx.all(sql, &[&status, &tx.now().before(kept), &time, &job, &limit], read).await?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        *cursor = cursor.next_state();
    }
    Ok(Vec::new())
}
