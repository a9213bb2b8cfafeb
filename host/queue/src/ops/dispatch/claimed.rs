//! The job that a claim hands to a worker.

use crate::ops::lifecycle::dependencies;
use crate::ops::query::job_row::trace_parent;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Claim, Claimed, JobRef, JobType, Lease, Resumed, Timestamp};

/// The columns that [`read`] needs from the table aliased as `job`. A statement must return two more columns: `token`,
/// the new fencing token, and `has_started`, which says whether an earlier attempt of the job has started.
macro_rules! claimed_columns {
    () => {
        "job.seq, job.id, job.payload, job.attempts, job.max_attempts, job.timeout_ms, job.created_at, job.scheduled_at, \
         job.has_steps, job.group_key, job.start_by, job.traceparent, job.crashes"
    };
}
pub(crate) use claimed_columns;

const CANCEL_UNLEASABLE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'cancelled', cancelled_by = 'queue', completed_at = $now, error = 'its fencing token cannot grow any further'
    WHERE seq = ANY ($1) AND status IN ('pending', 'failed') AND lease = 9223372036854775807 RETURNING seq"#
);

pub(crate) fn read(row: &dyn Row, job_type: &JobType, claim: &Claim, now: Timestamp) -> Result<Claimed> {
    Ok(Claimed {
        lease: Lease { job: row.get("seq")?, token: row.get("token")?, worker: claim.worker.clone() },
        lease_length: claim.lease,
        id: row.get("id")?,
        job_type: job_type.clone(),
        group: row.get("group_key")?,
        payload: row.get("payload")?,
        attempt: row.get::<u32>("attempts")?.saturating_add(1),
        max_attempts: row.get("max_attempts")?,
        timeout: row.get("timeout_ms")?,
        created_at: row.get("created_at")?,
        scheduled_at: row.get("scheduled_at")?,
        claimed_at: now,
        has_steps: row.get("has_steps")?,
        resumed: Resumed::default(),
        has_started: row.get("has_started")?,
        start_by: row.get("start_by")?,
        trace_parent: trace_parent(row)?,
        crashes: row.get("crashes")?,
    })
}

/// Cancels those of `jobs` whose fencing token another program has set to the maximum. A new lease on such a job would
/// have the same token as the previous lease.
pub(crate) async fn cancel_unleasable(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    let cancelled = tx.all(CANCEL_UNLEASABLE, &[&jobs], |row| row.get("seq")).await?;
    dependencies::parents_changed(tx, &cancelled).await
}
