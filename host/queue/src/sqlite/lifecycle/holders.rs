//! Finds a conflicting job: one with the same type and unique key, or from the same non-overlapping schedule.

use rusqlite::{Result, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Id, JobRef, JobType};

const UNFINISHED: &str = r#"
SELECT id FROM "jobs" INDEXED BY "jobs__key"
WHERE type = ?1 AND unique_key = ?2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

const COMPLETED: &str = r#"
SELECT id FROM "jobs" INDEXED BY "jobs__unique_until"
WHERE type = ?1 AND unique_key = ?2 AND unique_until > ?3 AND unique_until IS NOT NULL AND status = 'completed' LIMIT 1"#;

const OF_SCHEDULE: &str = r#"
SELECT id FROM "jobs" INDEXED BY "jobs__exclusive"
WHERE exclusive_schedule = ?1 AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

const BLOCKER: &str = r#"
SELECT id FROM "jobs" INDEXED BY "jobs__key"
WHERE (unique_key, type) = (SELECT unique_key, type FROM "jobs" WHERE seq = ?1)
  AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
UNION ALL
SELECT id FROM "jobs" INDEXED BY "jobs__exclusive"
WHERE exclusive_schedule = (SELECT exclusive_schedule FROM "jobs" WHERE seq = ?1)
  AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

/// The unfinished job of this type that holds `key`.
pub(crate) fn unfinished(db: &Session<'_>, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    db.first(UNFINISHED, params![job_type.as_str(), key], |found| row::id(found, 0))
}

/// The completed job of this type that still holds `key`.
pub(crate) fn completed(db: &Session<'_>, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    db.first(COMPLETED, params![job_type.as_str(), key, db.now().as_millis()], |found| row::id(found, 0))
}

/// The unfinished job of a schedule that must not overlap.
pub(crate) fn of_schedule(db: &Session<'_>, name: &str) -> Result<Option<Id>> {
    db.first(OF_SCHEDULE, params![name], |found| row::id(found, 0))
}

/// The unfinished job that keeps the finished `job` from running again.
pub(crate) fn blocker(db: &Session<'_>, job: JobRef) -> Result<Option<Id>> {
    db.first(BLOCKER, params![job.seq()], |found| row::id(found, 0))
}
