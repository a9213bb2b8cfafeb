//! The steps table (`jobs__steps`): results that outlive their attempt.
//!
//! The `has_steps` column avoids querying this table for jobs without steps.

use super::heartbeat;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{DropSteps, JobRef, Lease, StepBegin, StepFinish, StepWrite, StoredStep};

const FENCE: &str = r#"
SELECT has_steps FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

/// The same for a change of the steps, which must not outlive the lease.
const LOCKED_FENCE: &str = r#"
SELECT has_steps FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running' FOR NO KEY UPDATE"#;

const MARK: &str = r#"UPDATE "jobs" SET has_steps = $2 WHERE seq = $1 AND has_steps <> $2"#;

/// A finished step is left alone. An attempt that begins a step again, because it doesn't know whether its first call was
/// committed, counts once.
const BEGIN: &str = r#"
INSERT INTO "jobs__steps" AS step (seq, name, position, begun, attempt, lease, begun_at, digest)
VALUES ($1, $2, $3, 1, $4, $5, $6, $7)
ON CONFLICT (seq, name) DO UPDATE
SET begun = step.begun + (step.lease <> excluded.lease)::int, attempt = excluded.attempt, lease = excluded.lease,
    begun_at = excluded.begun_at, digest = excluded.digest
WHERE step.value IS NULL"#;

/// The first value stays.
const FINISH: &str =
    r#"UPDATE "jobs__steps" SET value = $3, finished_at = $4 WHERE seq = $1 AND name = $2 AND value IS NULL"#;

const EXISTS: &str = r#"SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2"#;

const FORGET: &str = r#"DELETE FROM "jobs__steps" WHERE seq = $1 AND name = ANY ($2)"#;

const DELETE: &str = r#"DELETE FROM "jobs__steps" WHERE seq = $1"#;

/// A step and those that were first begun after it.
const DELETE_FROM: &str = r#"
DELETE FROM "jobs__steps"
WHERE seq = $1 AND position >= (SELECT position FROM "jobs__steps" WHERE seq = $1 AND name = $2)"#;

const NAMES: &str = r#"SELECT name FROM "jobs__steps" WHERE seq = $1 ORDER BY position"#;

const LOAD: &str = r#"SELECT name, position, begun, digest, value FROM "jobs__steps" WHERE seq = $1 ORDER BY position"#;

/// Begins a step that isn't finished.
pub(crate) async fn begin(db: &Session, step: &StepBegin) -> Result<StepWrite> {
    let (seq, token, worker) = row::fence(&step.lease);
    let read = |found: &tokio_postgres::Row| Ok(found.try_get::<_, bool>(0)?);
    match db.first(LOCKED_FENCE, &[&seq, &token, &worker], read).await? {
        None => return Ok(StepWrite::LeaseLost),
        Some(true) => {}
        Some(false) => {
            // Those of a job that this one replaced.
            db.execute(DELETE, &[&seq]).await?;
            db.execute(MARK, &[&seq, &true]).await?;
        }
    }
    let digest = step.digest.as_ref().map(|digest| &digest.0[..]);
    let (position, attempt) = (i64::from(step.position), i64::from(step.attempt));
    db.execute(BEGIN, &[&seq, &row::AnyText(&step.name), &position, &attempt, &token, &db.now(), &digest]).await?;
    Ok(StepWrite::Done)
}

/// Stores the value of a step and extends the lease.
pub(crate) async fn finish(db: &Session, step: &StepFinish) -> Result<StepWrite> {
    if !heartbeat::renew_one(db, &step.lease, step.hold).await? {
        return Ok(StepWrite::LeaseLost);
    }
    let (seq, name) = (step.lease.job.seq(), row::AnyText(&step.name));
    let is_stored = db.execute(FINISH, &[&seq, &name, &step.value, &db.now()]).await? > 0
        || db.first(EXISTS, &[&seq, &name], |_| Ok(())).await?.is_some();
    Ok(if is_stored { StepWrite::Done } else { StepWrite::NotBegun })
}

/// Deletes steps of a running job.
pub(crate) async fn forget(db: &Session, lease: &Lease, names: &[String]) -> Result<StepWrite> {
    let (seq, token, worker) = row::fence(lease);
    if db.first(LOCKED_FENCE, &[&seq, &token, &worker], |_| Ok(())).await?.is_none() {
        return Ok(StepWrite::LeaseLost);
    }
    let names: Vec<_> = names.iter().map(|name| row::AnyText(name)).collect();
    db.execute(FORGET, &[&seq, &names]).await?;
    Ok(StepWrite::Done)
}

/// Deletes all steps of a job.
pub(crate) async fn delete_all(db: &Session, job: JobRef) -> Result<()> {
    db.execute(DELETE, &[&job.seq()]).await?;
    db.execute(MARK, &[&job.seq(), &false]).await.map(drop)
}

/// Deletes what a manual retry drops. If the job has no such step, returns the names of those it has.
pub(crate) async fn drop_steps(db: &Session, job: JobRef, steps: &DropSteps) -> Result<Option<Vec<String>>> {
    match steps {
        DropSteps::None => {}
        DropSteps::All => delete_all(db, job).await?,
        DropSteps::From(name) => {
            if db.execute(DELETE_FROM, &[&job.seq(), &row::AnyText(name)]).await? == 0 {
                return db.all(NAMES, &[&job.seq()], |found| row::text(found, 0)).await.map(Some);
            }
        }
    }
    Ok(None)
}

/// The steps of a running job; `None` if the lease is stale.
pub(crate) async fn load(db: &Session, lease: &Lease) -> Result<Option<Vec<StoredStep>>> {
    let (seq, token, worker) = row::fence(lease);
    if db.first(FENCE, &[&seq, &token, &worker], |_| Ok(())).await?.is_none() {
        return Ok(None);
    }
    let read = |found: &tokio_postgres::Row| {
        Ok(StoredStep {
            name: row::text(found, 0)?,
            position: row::u32(found, 1)?,
            begun: row::u32(found, 2)?,
            digest: row::digest(found, 3)?,
            value: found.try_get(4)?,
        })
    };
    db.all(LOAD, &[&seq], read).await.map(Some)
}
