//! Debouncing: a new job replaces the unfinished job that holds its key, or takes over the key.

use std::time::Duration;

use super::{dependencies, insert, steps};
use crate::sql::{Params, Result, Row, Sql, Tx, sql};
use crate::{Enqueued, Id, JobRef, Key, NewJob, Status, Timestamp};

const HOLDER: Sql = sql!(
    r#"
    SELECT seq, id, status, created_at FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE type = $1 AND unique_key = $2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
    {postgres: FOR NO KEY UPDATE}"#
);

/// Only the id, the type, the creation time and the data from past attempts are kept.
const OVERWRITE: Sql = sql!(
    r#"
    UPDATE "jobs" SET payload = $2, priority = $3, max_attempts = $4, timeout_ms = $5, tags = $6, start_by = $7,
        unique_until = $8, group_key = $9, traceparent = $10, scheduled_at = coalesce($11, scheduled_at),
        status = 'pending', attempts = 0, error = NULL, progress_percent = NULL, progress_message = NULL
        {sqlite: , deferred = coalesce($11 > $now, deferred)}
    WHERE seq = $1"#
);

const FREE_KEY: Sql = sql!(r#"UPDATE "jobs" SET unique_key = NULL WHERE seq = $1"#);

/// Returns `None` if another transaction has changed the key's holder meanwhile.
pub(super) async fn replace(
    tx: &dyn Tx,
    job: &NewJob,
    key: &Key,
    max_wait: Option<Duration>,
) -> Result<Option<Enqueued>> {
    let read = |row: &dyn Row| Ok((row.get("seq")?, row.get("id")?, row.get("status")?, row.get("created_at")?));
    let found: Option<(JobRef, Id, Status, Timestamp)> = tx.first(HOLDER, &[&job.job_type, key], read).await?;
    let Some((holder, id, status, created_at)) = found else { return Ok(None) };
    if status == Status::Running {
        tx.execute(FREE_KEY, &[&holder]).await?;
        let is_added = insert::unless_held(tx, job).await? && dependencies::add(tx, &job.id, &id, true).await?;
        return Ok(is_added.then(|| Enqueued::Added(job.id.clone())));
    }
    let now = tx.now();
    let due = job.due.instant(now).min(max_wait.map_or(Timestamp::LATEST_DUE, |wait| created_at.after(wait)));
    let waits = dependencies::set_due(tx, holder, due).await?;
    let row: Params<'_> = &[
        &holder,
        &job.payload,
        &job.priority,
        &job.max_attempts,
        &job.timeout_millis(),
        &job.tags.to_json(),
        &job.start_by(due, now),
        &job.unique_until(now),
        &job.group,
        &job.trace_parent,
        &(!waits).then_some(due),
    ];
    tx.execute(OVERWRITE, row).await?;
    steps::delete_all(tx, holder).await?;
    Ok(Some(Enqueued::Replaced(id)))
}
