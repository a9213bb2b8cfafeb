//! Keeps jobs that aren't due out of the way of claims.
//!
//! Such jobs are marked as `deferred`, which moves them to an index that is ordered by time. The mark is only a hint. A
//! claim first *promotes* the deferred jobs that have become due, by clearing their mark. If it then meets many
//! unmarked jobs that aren't due, it defers them.
//!
//! PostgreSQL ignores the mark on jobs without a group, because their scan stops at the first future job anyway.

use crate::ops::indexes::from_index;
use crate::ops::locks;
use crate::ops::set_aside::{self, not_set_aside};
use crate::sql::{Result, Sql, Tx, sql};
use crate::{JobRef, JobType};

/// The maximum number of jobs whose `deferred` mark a claim sets or clears at once, which takes a few milliseconds.
///
/// Marks are cleared in order of due time, regardless of priority. If more jobs than this become due together, a job
/// with a high priority may therefore have to wait for a later claim.
pub(crate) const MAX_MOVED: usize = 1000;

/// A claim defers a type's future jobs only if it meets more than this many. Stepping over a few is cheaper than
/// writing to their rows.
pub(crate) const TOLERATED: usize = 16;

const DUE: Sql = sql!(
    "SELECT seq",
    from_index!(deferred),
    not_set_aside!(),
    "AND type = $1 AND scheduled_at <= $now ORDER BY scheduled_at, seq LIMIT $2
     {postgres: FOR NO KEY UPDATE SKIP LOCKED}"
);

/// Sets or clears the `deferred` mark. The row keeps its size, so SQLite overwrites it in place.
const MARK: Sql = sql!(r#"UPDATE "jobs" SET deferred = $2 WHERE seq = ANY ($1)"#);

/// Makes a type's deferred jobs claimable if they are due. `types` is the number of types in the claim, each of which
/// gets an equal share of [`MAX_MOVED`]. Returns `false` if there is no such job that isn't locked.
pub(crate) async fn promote(tx: &dyn Tx, job_type: &JobType, types: usize) -> Result<bool> {
    let due = tx.all(DUE, &[job_type, &MAX_MOVED.div_ceil(types.max(1))], |row| row.get("seq")).await?;
    mark(tx, &due, false).await?;
    Ok(!due.is_empty())
}

/// Defers the future jobs that a type's scans have met, if there are more than [`TOLERATED`].
pub(crate) async fn defer(tx: &dyn Tx, not_due: impl Iterator<Item = JobRef>) -> Result<()> {
    let mut jobs: Vec<JobRef> = not_due.take(MAX_MOVED).collect();
    if jobs.len() <= TOLERATED {
        return Ok(());
    }
    let locked = locks::try_lock_jobs(tx, &jobs).await?;
    jobs.retain(|job| !locked.contains(job));
    mark(tx, &jobs, true).await
}

/// Sets or clears the mark of `jobs`, which the caller has locked.
async fn mark(tx: &dyn Tx, jobs: &[JobRef], is_deferred: bool) -> Result<()> {
    let mark = async |jobs: &[JobRef]| tx.execute_on(jobs.len(), MARK, &[&jobs, &is_deferred]).await.map(|()| vec![()]);
    set_aside::each(tx, "schedule it", jobs, |job| *job, mark).await.map(drop)
}
