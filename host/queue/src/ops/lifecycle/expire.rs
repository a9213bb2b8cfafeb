//! Expiry: pending → cancelled, for jobs that have missed their start deadline.
//!
//! A job has a deadline of its own (`start_by`), or that of its type. [`expiry`](crate::policy::expiry) has the rule.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{children, dependencies, fence};
use crate::ops::indexes::from_index;
use crate::ops::query::waiting::{self, FEW_TYPES};
use crate::ops::set_aside::{self, not_set_aside};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{AttemptWrite, CancelledBy, Expired, JobRef, JobType, Lease, Priority};

const BY_OWN_DEADLINE: Sql =
    sql!("SELECT seq", from_index!(start_by), "AND start_by < $now", not_set_aside!(), "ORDER BY start_by LIMIT $1");

/// Builds a query that searches `$index` for up to `$3` jobs of the type `$1` that have missed the type's start
/// deadline. Such a job has never started, has no deadline of its own, and was both created and due before `$2`, which
/// is the current time minus the type's `start_within`. `$rest` adds conditions.
macro_rules! by_type {
    ($index:ident, $rest:literal) => {
        concat!(
            "SELECT seq",
            from_index!($index),
            not_set_aside!(),
            "AND type = $1 AND scheduled_at < $2 AND created_at < $2
             AND status = 'pending' AND started_at IS NULL AND start_by IS NULL ",
            $rest,
            " LIMIT $3"
        )
    };
}

const NEXT_PRIORITY: Sql =
    sql!("SELECT priority", from_index!(claim), "AND type = $1 AND priority < $2 ORDER BY priority DESC LIMIT 1");

const OF_PRIORITY: Sql = sql!(by_type!(claim, "AND priority = $4"));

/// Finds a type's overdue jobs that have a group. This may read all of the type's index entries, because the index is
/// ordered by group before due time.
const GROUPED: Sql = sql!(by_type!(grouped, ""));

const DEFERRED: Sql = sql!(by_type!(deferred, ""));

/// Locks overdue jobs and checks them again, because they may have changed since they were found. A job that a claim
/// has locked is skipped, and gets to run.
const LOCK: Sql = sql!(
    r#"
    SELECT seq, id, type FROM "jobs"
    WHERE seq = ANY ($1) AND status = 'pending' AND started_at IS NULL AND blocked IS NOT TRUE
      AND coalesce(start_by, scheduled_at) < $now {postgres: FOR NO KEY UPDATE SKIP LOCKED}"#
);

const EXPIRE_CLAIMED: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'cancelled', cancelled_by = 'expiry', completed_at = $now, error = $4, lease_until = NULL, worker = NULL, started_at = NULL
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

/// Returns up to `limit` jobs that have missed their deadline. `start_within` says how long each type's jobs may wait
/// to start, unless they have a deadline of their own.
pub(crate) async fn overdue(
    tx: &dyn Tx,
    start_within: &BTreeMap<JobType, Duration>,
    limit: usize,
) -> Result<Vec<JobRef>> {
    let read = |row: &dyn Row| row.get::<JobRef>("seq");
    let mut found = tx.all(BY_OWN_DEADLINE, &[&limit], read).await?;
    let mut start_within = start_within.clone();
    if start_within.len() > FEW_TYPES {
        let due = waiting::types(tx).await?.due;
        start_within.retain(|job_type, _| due.contains(job_type));
    }
    for (job_type, within) in &start_within {
        let due_before = tx.now().before(*within);
        let mut priority = i64::from(Priority::MAX) + 1;
        while found.len() < limit
            && let Some(next) = tx.first(NEXT_PRIORITY, &[job_type, &priority], |row| row.get("priority")).await?
        {
            priority = next;
            found.extend(tx.all(OF_PRIORITY, &[job_type, &due_before, &(limit - found.len()), &priority], read).await?);
        }
        for sql in [GROUPED, DEFERRED] {
            found.extend(tx.all(sql, &[job_type, &due_before, &(limit - found.len())], read).await?);
        }
    }
    Ok(found)
}

pub(crate) async fn expire(
    tx: &dyn Tx,
    start_within: &BTreeMap<JobType, Duration>,
    limit: usize,
) -> Result<Vec<Expired>> {
    let read =
        |row: &dyn Row| Ok((row.get::<JobRef>("seq")?, Expired { id: row.get("id")?, job_type: row.get("type")? }));
    let overdue = overdue(tx, start_within, limit).await?;
    let expire = async |jobs: &[JobRef]| {
        let (jobs, expired): (Vec<_>, _) = tx.all(LOCK, &[&jobs], read).await?.into_iter().unzip();
        children::cancel(tx, &jobs, CancelledBy::Expiry, Expired::ERROR).await.map(|()| expired)
    };
    set_aside::each(tx, "expire it", &overdue, |job| *job, expire).await
}

/// running → cancelled, for a job that was claimed but missed its deadline before its guest started.
pub(crate) async fn claimed(tx: &dyn Tx, Lease { job, token, worker }: &Lease) -> Result<AttemptWrite> {
    if !fence::update(tx, EXPIRE_CLAIMED, &[job, token, worker, &Expired::ERROR]).await? {
        return Ok(AttemptWrite::LeaseLost);
    }
    dependencies::parents_changed(tx, &[*job]).await?;
    Ok(AttemptWrite::Done)
}
