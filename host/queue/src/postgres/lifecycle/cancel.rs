//! Cancel: pending, failed, running → cancelled.

use tokio_postgres::Row;

use super::attempts::NewAttempt;
use super::{attempts, changes, dependencies};
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{BulkResult, Cancelled, Event, Id, JobRef, Outcome, Status, Timestamp};

/// The lock keeps the state as it is until the end of the transaction.
const FIND: &str = r#"
SELECT seq, lease, status, attempts, started_at, type FROM "jobs" WHERE id = $1 FOR NO KEY UPDATE"#;

const FIND_BY_SEQ: &str = r#"
SELECT seq, lease, status, attempts, started_at, type FROM "jobs" WHERE seq = $1 FOR NO KEY UPDATE"#;

const CANCEL: &str = r#"UPDATE "jobs" SET status = 'cancelled', completed_at = $2, lease_until = NULL WHERE seq = $1"#;

pub(crate) async fn cancel(db: &Session, id: &Id) -> Result<Cancelled> {
    match db.first(FIND, &[&id.as_str()], Found::read).await? {
        Some(found) => found.cancel(db).await,
        None => Ok(Cancelled::NotFound),
    }
}

pub(crate) async fn cancel_many(db: &Session, jobs: &[JobRef], from: &[Status]) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for job in jobs {
        let found = db.first(FIND_BY_SEQ, &[&job.seq()], Found::read).await?;
        let cancelled = match found.filter(|found| from.contains(&found.status)) {
            Some(found) => found.cancel(db).await?,
            None => Cancelled::NotFound,
        };
        match cancelled {
            Cancelled::From(_) => result.moved += 1,
            Cancelled::Forbidden(_) | Cancelled::NotFound => result.gone += 1,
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
    fn read(found: &Row) -> Result<Self> {
        Ok(Self {
            job: row::reference(found, 0)?,
            token: found.try_get(1)?,
            status: row::status(found, 2)?,
            attempts: row::u32(found, 3)?,
            started_at: row::optional_instant(found, 4)?,
            job_type: row::text(found, 5)?,
        })
    }

    /// Ends a running attempt too. Its worker then finds the lease stale.
    async fn cancel(self, db: &Session) -> Result<Cancelled> {
        if self.status.after(Event::Cancel).is_none() {
            return Ok(Cancelled::Forbidden(self.status));
        }
        let now = db.now();
        db.execute(CANCEL, &[&self.job.seq(), &now]).await?;
        dependencies::parent_changed(db, self.job).await?;
        if self.status == Status::Running {
            let started_at = self.started_at.unwrap_or(now);
            let (job, token) = (self.job, self.token);
            let attempt = NewAttempt::without_receipt(job, token, self.attempts, Outcome::Cancelled, started_at, now);
            attempts::add(db, &attempt).await?;
            db.tally().end_without_receipt(&self.job_type, Outcome::Cancelled, now);
        }
        changes::add(db, self.job, "cancelled", format!("was {}", self.status)).await?;
        Ok(Cancelled::From(self.status))
    }
}
