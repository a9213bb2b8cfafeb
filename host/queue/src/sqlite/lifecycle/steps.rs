//! The steps table (`jobs__steps`): results that outlive their attempt.
//!
//! The `has_steps` column avoids querying this table for jobs without steps.

use rusqlite::{Result, Row, params};

use super::heartbeat;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Digest, DropSteps, Id, JobRef, Lease, StepBegin, StepFinish, StepRecord, StepWrite, StoredStep};

const FENCE: &str = r#"
SELECT has_steps FROM "jobs" WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

const MARK: &str = r#"UPDATE "jobs" SET has_steps = ?2 WHERE seq = ?1"#;

/// A finished step is left alone. An attempt that begins a step again, because it doesn't know whether its first call was
/// committed, counts once.
const BEGIN: &str = r#"
INSERT INTO "jobs__steps" (seq, name, position, begun, attempt, lease, begun_at, digest)
VALUES (?1, ?2, ?3, 1, ?4, ?5, ?6, ?7)
ON CONFLICT (seq, name) DO UPDATE
SET begun = begun + (lease <> excluded.lease), attempt = excluded.attempt, lease = excluded.lease,
    begun_at = excluded.begun_at, digest = excluded.digest
WHERE value IS NULL"#;

/// The first value stays.
const FINISH: &str =
    r#"UPDATE "jobs__steps" SET value = ?3, finished_at = ?4 WHERE seq = ?1 AND name = ?2 AND value IS NULL"#;

const EXISTS: &str = r#"SELECT 1 FROM "jobs__steps" WHERE seq = ?1 AND name = ?2"#;

const FORGET: &str = r#"DELETE FROM "jobs__steps" WHERE seq = ?1 AND name = ?2"#;

const DELETE: &str = r#"DELETE FROM "jobs__steps" WHERE seq = ?1"#;

/// A step and those that were first begun after it.
const DELETE_FROM: &str = r#"
DELETE FROM "jobs__steps"
WHERE seq = ?1 AND position >= (SELECT position FROM "jobs__steps" WHERE seq = ?1 AND name = ?2)"#;

const NAMES: &str = r#"SELECT position, name FROM "jobs__steps" WHERE seq = ?1"#;

const LOAD: &str = r#"SELECT name, position, begun, digest, value FROM "jobs__steps" WHERE seq = ?1"#;

/// Does not read the values.
const OF_JOB: &str = r#"
SELECT position, name, begun, attempt, lease, begun_at, finished_at, digest, length(value) FROM "jobs__steps"
WHERE seq = (SELECT seq FROM "jobs" WHERE id = ?1)"#;

/// Begins a step that isn't finished.
pub(crate) fn begin(db: &Session<'_>, step: &StepBegin) -> Result<StepWrite> {
    let (seq, token, worker) = row::fence(&step.lease);
    let has_steps = db.first(FENCE, (seq, token, worker), |row| row.get::<_, bool>(0))?;
    match has_steps {
        None => return Ok(StepWrite::LeaseLost),
        Some(true) => {}
        Some(false) => {
            // Those of a job that this one replaced.
            db.execute(DELETE, [seq])?;
            db.execute(MARK, (seq, true))?;
        }
    }
    let (now, digest) = (db.now().as_millis(), step.digest.map(|digest| digest.0));
    db.execute(BEGIN, params![seq, step.name, step.position, step.attempt, token, now, digest])?;
    Ok(StepWrite::Done)
}

/// Stores the value of a step and extends the lease.
pub(crate) fn finish(db: &Session<'_>, step: &StepFinish) -> Result<StepWrite> {
    if !heartbeat::renew_one(db, &step.lease, step.hold)? {
        return Ok(StepWrite::LeaseLost);
    }
    let seq = step.lease.job.seq();
    let is_stored = db.execute(FINISH, params![seq, step.name, step.value, db.now().as_millis()])? > 0
        || db.first(EXISTS, (seq, &step.name), |_| Ok(()))?.is_some();
    Ok(if is_stored { StepWrite::Done } else { StepWrite::NotBegun })
}

/// Deletes steps of a running job.
pub(crate) fn forget(db: &Session<'_>, lease: &Lease, names: &[String]) -> Result<StepWrite> {
    if db.first(FENCE, row::fence(lease), |_| Ok(()))?.is_none() {
        return Ok(StepWrite::LeaseLost);
    }
    for name in names {
        db.execute(FORGET, (lease.job.seq(), name))?;
    }
    Ok(StepWrite::Done)
}

/// Deletes all steps of a job.
pub(crate) fn delete_all(db: &Session<'_>, job: JobRef) -> Result<()> {
    db.execute(DELETE, [job.seq()])?;
    db.execute(MARK, (job.seq(), false)).map(drop)
}

/// Deletes what a manual retry drops. If the job has no such step, returns the names of those it has.
pub(crate) fn drop_steps(db: &Session<'_>, job: JobRef, steps: &DropSteps) -> Result<Option<Vec<String>>> {
    match steps {
        DropSteps::None => {}
        DropSteps::All => delete_all(db, job)?,
        DropSteps::From(name) => {
            if db.execute(DELETE_FROM, (job.seq(), name))? == 0 {
                let mut names = db.all(NAMES, [job.seq()], |row| Ok((row.get::<_, i64>(0)?, row::text(row, 1)?)))?;
                names.sort_unstable();
                return Ok(Some(names.into_iter().map(|(_, name)| name).collect()));
            }
        }
    }
    Ok(None)
}

/// The steps of a running job; `None` if the lease is stale.
pub(crate) fn load(db: &Session<'_>, lease: &Lease) -> Result<Option<Vec<StoredStep>>> {
    if db.first(FENCE, row::fence(lease), |_| Ok(()))?.is_none() {
        return Ok(None);
    }
    let mut steps = db.all(LOAD, [lease.job.seq()], |row| {
        Ok(StoredStep {
            name: row::text(row, 0)?,
            position: row::u32(row, 1)?,
            begun: row::u32(row, 2)?,
            digest: digest(row, 3)?,
            value: row.get(4)?,
        })
    })?;
    steps.sort_by_key(|step| step.position);
    Ok(Some(steps))
}

/// The steps of a job, in the order in which they were first begun.
pub(crate) fn steps(db: &Session<'_>, id: &Id) -> Result<Vec<StepRecord>> {
    let mut steps = db.all(OF_JOB, [id.as_str()], |row| Ok((row.get::<_, i64>(0)?, read(row)?)))?;
    steps.sort_by_key(|(position, _)| *position);
    Ok(steps.into_iter().map(|(_, step)| step).collect())
}

fn read(row: &Row<'_>) -> Result<StepRecord> {
    Ok(StepRecord {
        name: row::text(row, 1)?,
        begun: row::u32(row, 2)?,
        attempt: row::u32(row, 3)?,
        lease: row.get(4)?,
        begun_at: row::instant(row, 5)?,
        finished_at: row::optional_instant(row, 6)?,
        digest: digest(row, 7)?,
        size: row::optional_u64(row, 8)?,
    })
}

fn digest(row: &Row<'_>, column: usize) -> Result<Option<Digest>> {
    Ok(row.get::<_, Option<[u8; 32]>>(column)?.map(Digest))
}
