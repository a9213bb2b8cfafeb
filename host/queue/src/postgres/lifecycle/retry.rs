//! Manual retry: failed, dead, cancelled → pending.

use tokio_postgres::Row;

use super::{changes, dependencies, holders, steps};
use crate::model::manual_change::retry_detail;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{BulkResult, DropSteps, Event, Id, JobRef, Retried, RetryPolicies, Status};

/// The lock keeps the state as it is until the end of the transaction.
const FIND: &str = r#"
SELECT seq, status, type, attempts, max_attempts, coalesce(unique_key, exclusive_schedule) IS NOT NULL
FROM "jobs" WHERE id = $1 FOR NO KEY UPDATE"#;

const FIND_BY_SEQ: &str = r#"
SELECT seq, status, type, attempts, max_attempts, coalesce(unique_key, exclusive_schedule) IS NOT NULL
FROM "jobs" WHERE seq = $1 FOR NO KEY UPDATE"#;

const RETRY: &str = r#"
UPDATE "jobs" SET status = 'pending', scheduled_at = $2, max_attempts = $3, completed_at = NULL, start_by = NULL
WHERE seq = $1"#;

pub(crate) async fn retry(db: &Session, id: &Id, policies: &RetryPolicies, steps: &DropSteps) -> Result<Retried> {
    match db.first(FIND, &[&id.as_str()], Found::read).await? {
        Some(found) => found.retry(db, policies, steps).await,
        None => Ok(Retried::NotFound),
    }
}

pub(crate) async fn retry_many(
    db: &Session,
    jobs: &[JobRef],
    from: &[Status],
    policies: &RetryPolicies,
    steps: &DropSteps,
) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for job in jobs {
        let found = db.first(FIND_BY_SEQ, &[&job.seq()], Found::read).await?;
        let retried = match found.filter(|found| from.contains(&found.status)) {
            Some(found) => found.retry(db, policies, steps).await?,
            None => Retried::NotFound,
        };
        match retried {
            Retried::From(_) => result.moved += 1,
            Retried::KeyTaken(_) => result.key_taken += 1,
            Retried::NoStep(_) => result.no_step += 1,
            Retried::Forbidden(_) | Retried::NotFound => result.gone += 1,
        }
    }
    Ok(result)
}

/// The columns that decide whether a job can run again.
struct Found {
    job: JobRef,
    status: Status,
    job_type: String,
    attempts: u32,
    own_limit: Option<u32>,
    /// Whether another job could block it.
    is_exclusive: bool,
}

impl Found {
    fn read(found: &Row) -> Result<Self> {
        Ok(Self {
            job: row::reference(found, 0)?,
            status: row::status(found, 1)?,
            job_type: row::text(found, 2)?,
            attempts: row::u32(found, 3)?,
            own_limit: row::optional_u32(found, 4)?,
            is_exclusive: found.try_get(5)?,
        })
    }

    async fn retry(self, db: &Session, policies: &RetryPolicies, steps: &DropSteps) -> Result<Retried> {
        if self.status.after(Event::Retry).is_none() {
            return Ok(Retried::Forbidden(self.status));
        }
        // Whoever takes the key after this check makes the update fail.
        if self.is_exclusive
            && self.status.is_terminal()
            && let Some(holder) = holders::blocker(db, self.job).await?
        {
            return Ok(Retried::KeyTaken(holder));
        }
        if let Some(names) = steps::drop_steps(db, self.job, steps).await? {
            return Ok(Retried::NoStep(names));
        }
        let limit = policies.of(&self.job_type).limit_for_retry(self.attempts, self.own_limit);
        db.execute(RETRY, &[&self.job.seq(), &db.now(), &limit.map(i64::from)]).await?;
        dependencies::wait_again(db, self.job).await?;
        dependencies::parent_changed(db, self.job).await?;
        changes::add(db, self.job, "retried", retry_detail(self.status, steps)).await?;
        Ok(Retried::From(self.status))
    }
}
