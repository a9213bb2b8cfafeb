//! Finds a conflicting job: one with the same type and unique key, or from the same non-overlapping schedule.

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Id, JobRef, JobType};

const LOCK_SCHEDULE: &str = r#"SELECT 1 FROM "jobs__schedules" WHERE name = $1 FOR NO KEY UPDATE"#;

const COMPLETED: &str = r#"
SELECT id FROM "jobs"
WHERE type = $1 AND unique_key = $2 AND unique_until > $3 AND unique_until IS NOT NULL AND status = 'completed' LIMIT 1"#;

const OF_SCHEDULE: &str = r#"
SELECT id FROM "jobs"
WHERE exclusive_schedule = $1 AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

/// A subquery for the id of the unfinished job that conflicts with the finished row `job`.
macro_rules! blocker_of_job {
    () => {
        r#"(
SELECT id FROM "jobs"
WHERE type = job.type AND unique_key = job.unique_key AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
UNION ALL
SELECT id FROM "jobs"
WHERE exclusive_schedule = job.exclusive_schedule AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')
LIMIT 1)"#
    };
}
pub(crate) use blocker_of_job;

const BLOCKER: &str =
    concat!(r#"SELECT blocker.id FROM "jobs" AS job, LATERAL "#, blocker_of_job!(), " AS blocker WHERE job.seq = $1");

/// The completed job of this type that still holds `key`.
pub(crate) async fn completed(db: &Session, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    db.first(COMPLETED, &[&job_type.as_str(), &key, &db.now()], |found| row::id(found, 0)).await
}

/// The unfinished job of a schedule that must not overlap. Locks the schedule, so that nobody else enqueues one meanwhile.
pub(crate) async fn of_schedule(db: &Session, name: &str) -> Result<Option<Id>> {
    db.execute(LOCK_SCHEDULE, &[&name]).await?;
    db.first(OF_SCHEDULE, &[&name], |found| row::id(found, 0)).await
}

/// The unfinished job that keeps the finished `job` from running again.
pub(crate) async fn blocker(db: &Session, job: JobRef) -> Result<Option<Id>> {
    db.first(BLOCKER, &[&job.seq()], |found| row::id(found, 0)).await
}
