//! Cancel: pending, failed, running → cancelled.

use rusqlite::{Result, Row, params};

use super::attempts::NewAttempt;
use super::{attempts, changes, dependencies};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{BulkResult, Cancelled, Event, Id, JobRef, Outcome, Status, Timestamp};

const FIND: &str = r#"SELECT seq, lease, status, attempts, started_at, type FROM "jobs" WHERE id = ?1"#;

const FIND_BY_SEQ: &str = r#"SELECT seq, lease, status, attempts, started_at, type FROM "jobs" WHERE seq = ?1"#;

const CANCEL: &str = r#"UPDATE "jobs" SET status = 'cancelled', completed_at = ?2, lease_until = NULL WHERE seq = ?1"#;

pub(crate) fn cancel(db: &Session<'_>, id: &Id) -> Result<Cancelled> {
    match db.first(FIND, [id.as_str()], Found::read)? {
        Some(found) => found.cancel(db),
        None => Ok(Cancelled::NotFound),
    }
}

pub(crate) fn cancel_many(db: &Session<'_>, jobs: &[JobRef], from: &[Status]) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for job in jobs {
        let found = db.first(FIND_BY_SEQ, [job.seq()], Found::read)?.filter(|found| from.contains(&found.status));
        match found.map(|found| found.cancel(db)).transpose()? {
            Some(Cancelled::From(_)) => result.moved += 1,
            Some(Cancelled::Forbidden(_) | Cancelled::NotFound) | None => result.gone += 1,
        }
    }
    Ok(result)
}

/// The columns that decide whether a job can be cancelled.
struct Found {
    job: JobRef,
    token: i64,
    status: Status,
    attempts: u32,
    started_at: Option<Timestamp>,
    job_type: String,
}

impl Found {
    fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self {
            job: row::reference(row, 0)?,
            token: row.get(1)?,
            status: row::status(row, 2)?,
            attempts: row::u32(row, 3)?,
            started_at: row::optional_instant(row, 4)?,
            job_type: row::text(row, 5)?,
        })
    }

    /// Ends a running attempt too. Its worker then finds the lease stale.
    fn cancel(self, db: &Session<'_>) -> Result<Cancelled> {
        if self.status.after(Event::Cancel).is_none() {
            return Ok(Cancelled::Forbidden(self.status));
        }
        let now = db.now();
        db.execute(CANCEL, params![self.job.seq(), now.as_millis()])?;
        dependencies::parent_changed(db, self.job)?;
        if self.status == Status::Running {
            let started_at = self.started_at.unwrap_or(now);
            let (job, token) = (self.job, self.token);
            let attempt = NewAttempt::without_receipt(job, token, self.attempts, Outcome::Cancelled, started_at, now);
            attempts::add(db, &attempt)?;
            db.tally().end_without_receipt(&self.job_type, Outcome::Cancelled, now);
        }
        changes::add(db, self.job, "cancelled", format!("was {}", self.status))?;
        Ok(Cancelled::From(self.status))
    }
}
