//! Debouncing: a new job replaces the unfinished job that holds its key, or takes over the key.

use std::time::Duration;

use rusqlite::{Error, Result, params};

use super::{dependencies, steps};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Event, Group, Id, JobRef, JobType, Key, NewJob, Status, Timestamp, TraceParent};

const FIND: &str = r#"
SELECT seq, id, status, created_at FROM "jobs" INDEXED BY "jobs__key"
WHERE type = ?1 AND unique_key = ?2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

/// Only the id, the type, the creation time and the data from past attempts are kept.
const REPLACE: &str = r#"
UPDATE "jobs"
SET payload = ?2, priority = ?3, max_attempts = ?4, timeout_ms = ?5, tags = ?6, start_by = ?7, unique_until = ?8,
    group_key = ?11, traceparent = ?12, scheduled_at = coalesce(?9, scheduled_at), deferred = coalesce(?9 > ?10, deferred),
    status = 'pending', attempts = 0, error = NULL, progress_percent = NULL, progress_message = NULL
WHERE seq = ?1"#;

const TAKE_KEY: &str = r#"UPDATE "jobs" SET unique_key = NULL WHERE seq = ?1"#;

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

/// The unfinished job of this type that holds `key`. There must be one.
pub(crate) fn find(db: &Session<'_>, job_type: &JobType, key: &Key) -> Result<Holder> {
    let holder = db.first(FIND, [job_type.as_str(), key.as_str()], |row| {
        Ok(Holder {
            job: row::reference(row, 0)?,
            id: row::id(row, 1)?,
            status: row::status(row, 2)?,
            created_at: row::instant(row, 3)?,
        })
    })?;
    holder.ok_or(Error::QueryReturnedNoRows)
}

/// Makes a waiting job the new one. It is due at the latest `max_wait` after it was first enqueued.
pub(crate) fn replace(db: &Session<'_>, job: &NewJob, holder: &Holder, max_wait: Option<Duration>) -> Result<()> {
    let now = db.now();
    let latest = max_wait.map_or(Timestamp::LATEST_DUE, |wait| holder.created_at.after(wait));
    let due = job.due.instant(now).min(latest);
    let waits_for_parents = dependencies::set_due(db, holder.job, due)?;
    db.execute(
        REPLACE,
        params![
            holder.job.seq(),
            job.payload.as_str(),
            job.priority,
            job.max_attempts,
            job.timeout_millis(),
            job.tags.to_json(),
            job.start_by(due, now).map(Timestamp::as_millis),
            job.unique_until(now).map(Timestamp::as_millis),
            (!waits_for_parents).then_some(due.as_millis()),
            now.as_millis(),
            job.group.as_ref().map(Group::as_str),
            job.trace_parent.as_ref().map(TraceParent::as_str),
        ],
    )?;
    steps::delete_all(db, holder.job)
}

/// Frees the key of a running job, for the job that waits behind it.
pub(crate) fn take_key(db: &Session<'_>, holder: &Holder) -> Result<()> {
    db.execute(TAKE_KEY, [holder.job.seq()]).map(drop)
}
