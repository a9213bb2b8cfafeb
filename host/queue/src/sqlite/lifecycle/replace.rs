//! Debouncing: a new job replaces the unfinished job that holds its key, or takes over the key.

use std::time::Duration;

use rusqlite::{Error, Result, params};

use super::{dependencies, steps};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Event, Group, Id, JobRef, Key, NewJob, Status, Timestamp, TraceParent};

const FIND: &str = r#"
SELECT seq, id, status, created_at FROM "jobs" INDEXED BY "jobs__key"
WHERE unique_key = ?1 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

/// Only the id, the time of creation and what past attempts have left are kept.
const REPLACE: &str = r#"
UPDATE "jobs"
SET type = ?2, payload = ?3, priority = ?4, max_attempts = ?5, timeout_ms = ?6, tags = ?7, start_by = ?8, unique_until = ?9,
    group_key = ?12, traceparent = ?13, scheduled_at = coalesce(?10, scheduled_at), deferred = coalesce(?10 > ?11, deferred),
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

/// The unfinished job that holds `key`. There must be one.
pub(crate) fn find(db: &Session<'_>, key: &Key) -> Result<Holder> {
    let holder = db.first(FIND, [key.as_str()], |row| {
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
            job.job_type.as_str(),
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
