//! What a job has been through: its attempts and their output, its steps, and manual changes.

use std::time::Duration;

use tokio_postgres::Row;

use super::find;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{AttemptRecord, Id, Job, LogLine, LogSource, ManualChange, Outcome, StepRecord};

const ATTEMPTS: &str = r#"
SELECT attempt, outcome, error, lease, started_at, duration_ms, fuel, peak_memory_bytes, digest FROM "jobs__attempts"
WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)
ORDER BY lease"#;

const LOGS: &str = r#"
SELECT attempt, lease, time, source, level, message FROM "jobs__logs"
WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)
  AND line >= $2 + (SELECT min(line) FROM "jobs__logs" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1))
ORDER BY line"#;

/// Does not read the values.
const STEPS: &str = r#"
SELECT name, begun, attempt, lease, begun_at, finished_at, digest, octet_length(value)::bigint FROM "jobs__steps"
WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)
ORDER BY position"#;

const CHANGES: &str = r#"
SELECT time, who, action, detail FROM "jobs__changes" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)
ORDER BY number"#;

pub(crate) async fn attempts(db: &Session, id: &Id) -> Result<Vec<AttemptRecord>> {
    db.all(ATTEMPTS, &[&id.as_str()], read_attempt).await
}

pub(crate) async fn history(db: &Session, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>> {
    let Some(job) = find::find(db, id).await? else { return Ok(None) };
    Ok(Some((job, attempts(db, id).await?)))
}

pub(crate) async fn logs(db: &Session, id: &Id, skip: usize) -> Result<Vec<LogLine>> {
    // The sum with the number of the first line must not overflow.
    let skip = i64::from(u32::try_from(skip).unwrap_or(u32::MAX));
    db.all(LOGS, &[&id.as_str(), &skip], read_line).await
}

/// The steps of a job, in the order in which they were first begun.
pub(crate) async fn steps(db: &Session, id: &Id) -> Result<Vec<StepRecord>> {
    db.all(STEPS, &[&id.as_str()], read_step).await
}

pub(crate) async fn changes(db: &Session, id: &Id) -> Result<Vec<ManualChange>> {
    let read = |found: &Row| {
        Ok(ManualChange {
            time: row::instant(found, 0)?,
            who: row::text(found, 1)?,
            action: row::text(found, 2)?,
            detail: row::text(found, 3)?,
        })
    };
    db.all(CHANGES, &[&id.as_str()], read).await
}

fn read_attempt(found: &Row) -> Result<AttemptRecord> {
    Ok(AttemptRecord {
        attempt: row::u32(found, 0)?,
        outcome: row::word(found, 1, Outcome::parse)?,
        error: row::optional_text(found, 2)?,
        lease: found.try_get(3)?,
        started_at: row::instant(found, 4)?,
        duration: Duration::from_millis(row::u64(found, 5)?),
        fuel: row::optional_u64(found, 6)?,
        peak_memory: row::optional_u64(found, 7)?,
        digest: row::digest(found, 8)?,
    })
}

fn read_line(found: &Row) -> Result<LogLine> {
    let level: Option<&str> = found.try_get(4)?;
    Ok(LogLine {
        attempt: row::u32(found, 0)?,
        lease: found.try_get(1)?,
        time: row::instant(found, 2)?,
        source: row::word(found, 3, LogSource::parse)?,
        level: ["debug", "info", "warn", "error"].into_iter().find(|known| Some(*known) == level),
        message: row::text(found, 5)?,
    })
}

fn read_step(found: &Row) -> Result<StepRecord> {
    Ok(StepRecord {
        name: row::text(found, 0)?,
        begun: row::u32(found, 1)?,
        attempt: row::u32(found, 2)?,
        lease: found.try_get(3)?,
        begun_at: row::instant(found, 4)?,
        finished_at: row::optional_instant(found, 5)?,
        digest: row::digest(found, 6)?,
        size: row::optional_u64(found, 7)?,
    })
}
