//! Finds finished jobs that are past their retention.

use super::deletion::Deletion;
use crate::model::retention::PruneCursor;
use crate::ops::indexes::from_index;
use crate::ops::query::select;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{JobRef, RetentionByType, Selected, Timestamp};

/// Lists up to `$5` jobs with the status `$1` that had finished by `$2`, oldest first. The list continues after the job
/// whose `completed_at` and `seq` are `$3` and `$4`.
const OLD: Sql = sql!(
    "SELECT completed_at, seq, type",
    from_index!(done),
    "AND status = $1 AND completed_at <= $2 AND (completed_at, seq) > ($3, $4) ORDER BY completed_at, seq LIMIT $5"
);

/// A finished job that is past the shortest retention of any type.
pub(crate) struct Candidate {
    /// Its `completed_at` and its row.
    pub(crate) position: (Timestamp, JobRef),
    /// Whether it is past the retention of its own type.
    pub(crate) is_old: bool,
}

/// Returns up to `limit` candidates after the cursor, all with the same status. When a status has no more, the cursor
/// moves to the next status.
pub(crate) async fn next(
    tx: &dyn Tx,
    retention: &RetentionByType,
    cursor: &mut PruneCursor,
    limit: usize,
) -> Result<Vec<Candidate>> {
    while let Some((status, shortest)) = cursor.status() {
        if let Some(shortest) = shortest {
            let (time, job) = cursor.last.unwrap_or((Timestamp::from_millis(i64::MIN), JobRef::from_seq(i64::MIN)));
            let read = |row: &dyn Row| {
                let completed_at = row.get("completed_at")?;
                let kept = retention.of(&row.get::<String>("type")?).of(status);
                let is_old = kept.is_some_and(|kept| completed_at <= tx.now().before(kept));
                Ok(Candidate { position: (completed_at, row.get("seq")?), is_old })
            };
            let found = tx.all(OLD, &[&status, &tx.now().before(shortest), &time, &job, &limit], read).await?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        *cursor = cursor.next_state();
    }
    Ok(Vec::new())
}

/// Returns the rows of the `candidates` that are past the retention of their type.
pub(crate) fn rows(candidates: &[Candidate]) -> Vec<JobRef> {
    candidates.iter().filter(|candidate| candidate.is_old).map(|candidate| candidate.position.1).collect()
}

/// Returns all jobs that retention would delete now.
pub(crate) async fn prunable(tx: &dyn Tx, retention: &RetentionByType) -> Result<Selected> {
    let mut cursor = PruneCursor::default().resume(retention);
    let mut jobs = Vec::new();
    loop {
        let found = next(tx, retention, &mut cursor, usize::MAX).await?;
        if found.is_empty() {
            return select::with_first_ids(tx, jobs).await;
        }
        jobs.extend(Deletion::default().prunable(tx, &rows(&found)).await?);
        cursor = cursor.next_state();
    }
}
