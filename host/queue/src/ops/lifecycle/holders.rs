//! Finds a conflicting job: one with the same type and unique key, or from the same non-overlapping schedule.

use super::successors;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{Id, JobRef, JobType, Lease};

const UNFINISHED: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE type = $1 AND unique_key = $2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

const COMPLETED: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__unique_until"}
    WHERE type = $1 AND unique_key = $2 AND unique_until > $now AND unique_until IS NOT NULL AND status = 'completed'
    ORDER BY unique_until DESC, seq DESC LIMIT 1"#
);

/// Returns a row if the lease (`$1` to `$3`) is held on the job with the id `$4`, and completing that job now would
/// free its unique key.
const FREES_KEY: Sql = sql!(
    r#"
    SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running' AND id = $4
      AND (unique_until IS NULL OR unique_until <= $now)"#
);

const LOCK_SCHEDULE: Sql = sql!(r#"{postgres: SELECT 1 FROM "jobs__schedules" WHERE name = $1 FOR NO KEY UPDATE}"#);

const OF_SCHEDULE: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__exclusive"}
    WHERE exclusive_schedule = $1 AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

const RIVAL: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE unique_key = (SELECT unique_key FROM "jobs" WHERE seq = $1) AND type = (SELECT type FROM "jobs" WHERE seq = $1)
      AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
    UNION ALL
    SELECT id FROM (
        SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__unique_until"}
        WHERE unique_key = (SELECT unique_key FROM "jobs" WHERE seq = $1) AND type = (SELECT type FROM "jobs" WHERE seq = $1)
          AND unique_until > $now AND unique_until IS NOT NULL AND status = 'completed'
        ORDER BY unique_until DESC, seq DESC LIMIT 1) AS completed
    UNION ALL
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__exclusive"}
    WHERE exclusive_schedule = (SELECT exclusive_schedule FROM "jobs" WHERE seq = $1)
      AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

/// Returns the job that holds `key`, or its successor if it has one.
///
/// If the holder is running under the lease `except`, and completing it would free the key, this returns `None`
/// instead. That lets a handler enqueue a follow-up job with its own key.
pub(crate) async fn of_key(tx: &dyn Tx, job_type: &JobType, key: &str, except: Option<&Lease>) -> Result<Option<Id>> {
    let Some(id) = unfinished(tx, job_type, key).await? else { return completed(tx, job_type, key).await };
    if let Some(successor) = successors::of_key(tx, job_type.as_str(), key).await? {
        return Ok(Some(successor));
    }
    let Some(Lease { job, token, worker }) = except else { return Ok(Some(id)) };
    if tx.exists(FREES_KEY, &[job, token, worker, &id]).await? {
        return Ok(None);
    }
    Ok(Some(id))
}

pub(super) async fn unfinished(tx: &dyn Tx, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    tx.first(UNFINISHED, &[job_type, &key], |row| row.get("id")).await
}

/// Returns the completed job that still holds `key` because of its `unique_for`.
pub(super) async fn completed(tx: &dyn Tx, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    tx.first(COMPLETED, &[job_type, &key], |row| row.get("id")).await
}

/// Returns the schedule's unfinished job, and locks the schedule so that nobody else enqueues one meanwhile.
pub(super) async fn of_schedule(tx: &dyn Tx, name: &str) -> Result<Option<Id>> {
    tx.execute(LOCK_SCHEDULE, &[&name]).await?;
    tx.first(OF_SCHEDULE, &[&name], |row| row.get("id")).await
}

/// Returns the job that now holds the unique key or the non-overlapping schedule of `job`. While such a job
/// exists, the finished `job` can't be run again.
pub(crate) async fn rival(tx: &dyn Tx, job: JobRef) -> Result<Option<Id>> {
    tx.first(RIVAL, &[&job], |row| row.get("id")).await
}
