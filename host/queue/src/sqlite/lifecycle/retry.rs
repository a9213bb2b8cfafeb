//! Manual retry: failed, dead, cancelled → pending.

use rusqlite::{Result, Row, params};

use super::{changes, dependencies, holders, steps};
use crate::model::manual_change::retry_detail;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{BulkResult, DropSteps, Event, Id, JobRef, Retried, RetryPolicies, Status};

const FIND: &str = r#"SELECT seq, status, type, attempts, max_attempts FROM "jobs" WHERE id = ?1"#;

const FIND_BY_SEQ: &str = r#"SELECT seq, status, type, attempts, max_attempts FROM "jobs" WHERE seq = ?1"#;

const RETRY: &str = r#"
UPDATE "jobs" SET status = 'pending', scheduled_at = ?2, deferred = 0, max_attempts = ?3, completed_at = NULL,
  start_by = NULL WHERE seq = ?1"#;

pub(crate) fn retry(db: &Session<'_>, id: &Id, policies: &RetryPolicies, steps: &DropSteps) -> Result<Retried> {
    match db.first(FIND, [id.as_str()], Found::read)? {
        Some(found) => found.retry(db, policies, steps),
        None => Ok(Retried::NotFound),
    }
}

pub(crate) fn retry_many(
    db: &Session<'_>,
    jobs: &[JobRef],
    from: &[Status],
    policies: &RetryPolicies,
    steps: &DropSteps,
) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for job in jobs {
        let found = db.first(FIND_BY_SEQ, [job.seq()], Found::read)?.filter(|found| from.contains(&found.status));
        match found.map(|found| found.retry(db, policies, steps)).transpose()? {
            Some(Retried::From(_)) => result.moved += 1,
            Some(Retried::KeyTaken(_)) => result.key_taken += 1,
            Some(Retried::NoStep(_)) => result.no_step += 1,
            Some(Retried::Forbidden(_) | Retried::NotFound) | None => result.gone += 1,
        }
    }
    Ok(result)
}

/// The columns that decide whether a job can run again.
struct Found {
    seq: i64,
    status: Status,
    job_type: String,
    attempts: u32,
    own_limit: Option<u32>,
}

impl Found {
    fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self {
            seq: row.get(0)?,
            status: row::status(row, 1)?,
            job_type: row::text(row, 2)?,
            attempts: row::u32(row, 3)?,
            own_limit: row::optional_u32(row, 4)?,
        })
    }

    fn retry(self, db: &Session<'_>, policies: &RetryPolicies, steps: &DropSteps) -> Result<Retried> {
        if self.status.after(Event::Retry).is_none() {
            return Ok(Retried::Forbidden(self.status));
        }
        if self.status.is_terminal()
            && let Some(holder) = holders::blocker(db, JobRef::from_seq(self.seq))?
        {
            return Ok(Retried::KeyTaken(holder));
        }
        if let Some(names) = steps::drop_steps(db, JobRef::from_seq(self.seq), steps)? {
            return Ok(Retried::NoStep(names));
        }
        let limit = policies.of(&self.job_type).limit_for_retry(self.attempts, self.own_limit);
        db.execute(RETRY, params![self.seq, db.now().as_millis(), limit])?;
        let job = JobRef::from_seq(self.seq);
        dependencies::wait_again(db, job)?;
        dependencies::parent_changed(db, job)?;
        changes::add(db, job, "retried", retry_detail(self.status, steps))?;
        Ok(Retried::From(self.status))
    }
}
