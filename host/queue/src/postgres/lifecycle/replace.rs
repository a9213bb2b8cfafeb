//! Debouncing: a new job replaces the unfinished job that holds its key, or takes over the key.

use std::time::Duration;

use super::{dependencies, steps};
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Event, Group, Id, JobRef, JobType, Key, NewJob, OnHeldKey, Status, Timestamp, TraceParent};

const FIND: &str = r#"
SELECT seq, id, status, created_at FROM "jobs"
WHERE type = $1 AND unique_key = $2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

/// The lock keeps the state as it is until the end of the transaction.
const FIND_AND_LOCK: &str = r#"
SELECT seq, id, status, created_at FROM "jobs"
WHERE type = $1 AND unique_key = $2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') FOR NO KEY UPDATE"#;

/// Only the id, the type, the creation time and the data from past attempts are kept.
const REPLACE: &str = r#"
UPDATE "jobs"
SET payload = $2::text::json, priority = $3, max_attempts = $4, timeout_ms = $5, tags = $6::text::jsonb, start_by = $7,
    unique_until = $8, group_key = $10, traceparent = $11, scheduled_at = coalesce($9, scheduled_at),
    status = 'pending', attempts = 0, error = NULL, progress_percent = NULL, progress_message = NULL
WHERE seq = $1"#;

const TAKE_KEY: &str = r#"UPDATE "jobs" SET unique_key = NULL WHERE seq = $1"#;

/// The unfinished job that holds a key.
pub(crate) struct Holder {
    job: JobRef,
    pub(crate) id: Id,
    status: Status,
    created_at: Timestamp,
}

impl Holder {
    /// Whether it waits for an attempt.
    pub(crate) fn waits(&self) -> bool {
        self.status.after(Event::Claim).is_some()
    }
}

/// The unfinished job of this type that holds `key`. It keeps its state if it is to be replaced.
pub(crate) async fn find(
    db: &Session,
    job_type: &JobType,
    key: &Key,
    on_held_key: OnHeldKey,
) -> Result<Option<Holder>> {
    let sql = if on_held_key == OnHeldKey::Keep { FIND } else { FIND_AND_LOCK };
    db.first(sql, &[&job_type.as_str(), &key.as_str()], |found| {
        Ok(Holder {
            job: row::reference(found, 0)?,
            id: row::id(found, 1)?,
            status: row::status(found, 2)?,
            created_at: row::instant(found, 3)?,
        })
    })
    .await
}

/// Makes a waiting job the new one. It is due at the latest `max_wait` after it was first enqueued.
pub(crate) async fn replace(db: &Session, job: &NewJob, holder: &Holder, max_wait: Option<Duration>) -> Result<()> {
    let now = db.now();
    let latest = max_wait.map_or(Timestamp::LATEST_DUE, |wait| holder.created_at.after(wait));
    let due = job.due.instant(now).min(latest);
    let waits_for_parents = dependencies::set_due(db, holder.job, due).await?;
    db.execute(
        REPLACE,
        &[
            &holder.job.seq(),
            &job.payload.as_str(),
            &i64::from(job.priority),
            &job.max_attempts.map(i64::from),
            &job.timeout_millis(),
            &job.tags.to_json(),
            &job.start_by(due, now),
            &job.unique_until(now),
            &(!waits_for_parents).then_some(due),
            &job.group.as_ref().map(Group::as_str),
            &job.trace_parent.as_ref().map(TraceParent::as_str),
        ],
    )
    .await?;
    steps::delete_all(db, holder.job).await
}

/// Frees the key of a running job, for the job that waits behind it.
pub(crate) async fn take_key(db: &Session, holder: &Holder) -> Result<()> {
    db.execute(TAKE_KEY, &[&holder.job.seq()]).await.map(drop)
}
