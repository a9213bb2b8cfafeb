//! Expiry: pending → cancelled, for jobs whose first attempt had to start by now.
//!
//! A job has a limit of its own (`start_by`, with an index), or its type has one, which counts from the time it was due.

use std::collections::BTreeMap;
use std::time::Duration;

use rusqlite::{Result, params};

use super::dependencies;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{AttemptWrite, Expired, JobRef, JobType, Lease};

const BY_OWN_LIMIT: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__start_by"
WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL AND start_by < ?1
ORDER BY start_by LIMIT ?2"#;

/// The next lower priority with waiting jobs.
const NEXT_PRIORITY: &str = r#"
SELECT priority FROM "jobs" INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NULL AND type = ?1 AND priority < ?2
ORDER BY priority DESC LIMIT 1"#;

const OF_PRIORITY: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NULL AND type = ?1 AND priority = ?2 AND scheduled_at < ?3
  AND status = 'pending' AND started_at IS NULL AND start_by IS NULL
ORDER BY scheduled_at, seq LIMIT ?4"#;

/// The index has the groups before the time, so this reads the entries of the whole type.
const GROUPED: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__grouped"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NOT NULL AND type = ?1 AND scheduled_at < ?2
  AND status = 'pending' AND started_at IS NULL AND start_by IS NULL
LIMIT ?3"#;

/// Jobs that were due later when they were enqueued, and that no claim has met since.
const DEFERRED: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__deferred"
WHERE status IN ('pending', 'failed') AND deferred = 1 AND type = ?1 AND scheduled_at < ?2
  AND status = 'pending' AND started_at IS NULL AND start_by IS NULL
ORDER BY scheduled_at, seq LIMIT ?3"#;

const EXPIRE: &str = r#"
UPDATE "jobs" SET status = 'cancelled', completed_at = ?2, error = ?3
WHERE seq = ?1 AND status = 'pending' AND started_at IS NULL"#;

const EXPIRE_CLAIMED: &str = r#"
UPDATE "jobs"
SET status = 'cancelled', completed_at = ?4, error = ?5, lease_until = NULL, worker = NULL, started_at = NULL
WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

const NAME: &str = r#"SELECT id, type FROM "jobs" WHERE seq = ?1"#;

/// What to expire.
pub(crate) struct Overdue {
    /// How long after it is due a job of these types may start.
    pub(crate) start_within: BTreeMap<JobType, Duration>,
    /// The most jobs.
    pub(crate) limit: usize,
}

/// The result if there is nothing to expire.
pub(crate) fn precheck(db: &Session<'_>, overdue: &Overdue) -> Result<Option<Vec<Expired>>> {
    Ok(overdue.find(db)?.is_empty().then(Vec::new))
}

pub(crate) fn expire(db: &Session<'_>, overdue: &Overdue) -> Result<Vec<Expired>> {
    let mut expired = Vec::new();
    for job in overdue.find(db)? {
        if db.execute(EXPIRE, params![job.seq(), db.now().as_millis(), Expired::ERROR])? > 0 {
            dependencies::parent_changed(db, job)?;
            let read = |row: &rusqlite::Row<'_>| Ok(Expired { id: row::id(row, 0)?, job_type: row::text(row, 1)? });
            expired.extend(db.first(NAME, [job.seq()], read)?);
        }
    }
    Ok(expired)
}

/// running → cancelled, for a guest that has not started.
pub(crate) fn expire_claimed(db: &Session<'_>, lease: &Lease) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(lease);
    let changed = db.execute(EXPIRE_CLAIMED, params![seq, token, worker, db.now().as_millis(), Expired::ERROR])?;
    if changed == 0 {
        return Ok(AttemptWrite::LeaseLost);
    }
    dependencies::parent_changed(db, lease.job)?;
    Ok(AttemptWrite::Done)
}

impl Overdue {
    fn find(&self, db: &Session<'_>) -> Result<Vec<JobRef>> {
        let mut found = db.all(BY_OWN_LIMIT, params![db.now().as_millis(), self.capacity(&[])], read)?;
        for (job_type, within) in &self.start_within {
            let (name, due_before) = (job_type.as_str(), db.now().before(*within).as_millis());
            let mut priority = i64::from(i16::MAX) + 1;
            while found.len() < self.limit
                && let Some(next) = db.first(NEXT_PRIORITY, params![name, priority], |row| row.get(0))?
            {
                priority = next;
                found.extend(db.all(OF_PRIORITY, params![name, priority, due_before, self.capacity(&found)], read)?);
            }
            for sql in [GROUPED, DEFERRED] {
                found.extend(db.all(sql, params![name, due_before, self.capacity(&found)], read)?);
            }
        }
        Ok(found)
    }

    fn capacity(&self, found: &[JobRef]) -> i64 {
        i64::try_from(self.limit.saturating_sub(found.len())).unwrap_or(i64::MAX)
    }
}

fn read(row: &rusqlite::Row<'_>) -> Result<JobRef> {
    row::reference(row, 0)
}
