//! The attempts table (`jobs__attempts`): one row for each attempt that has ended, the last 100 of each job.

use std::time::Duration;

use rusqlite::{Result, Row, params};

use super::logs;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::query::find;
use crate::{AttemptRecord, Digest, Id, Job, JobRef, Outcome, Receipt, Timestamp};

/// Replaces a row with the same token. Only another process that reset the job's token can have left one.
const INSERT: &str = r#"
INSERT OR REPLACE INTO "jobs__attempts"
  (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)"#;

/// For an attempt that a cancel has added while its guest was running.
const COMPLETE_CANCELLED: &str = r#"
UPDATE "jobs__attempts" SET started_at = ?4, duration_ms = ?5, fuel = ?6, peak_memory_bytes = ?7, digest = ?8
WHERE seq = ?1 AND lease = ?2 AND outcome = 'cancelled' AND digest IS NULL
  AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'cancelled')"#;

const TRIM: &str = r#"
DELETE FROM "jobs__attempts"
WHERE seq = ?1 AND lease <= (SELECT lease FROM "jobs__attempts" WHERE seq = ?1 ORDER BY lease DESC LIMIT 1 OFFSET ?2)"#;

const OF_JOB: &str = r#"
SELECT attempt, outcome, error, lease, started_at, duration_ms, fuel, peak_memory_bytes, digest FROM "jobs__attempts"
WHERE seq = (SELECT seq FROM "jobs" WHERE id = ?1)
ORDER BY lease"#;

const OUTCOMES: &str = r#"SELECT outcome FROM "jobs__attempts" WHERE seq = ?1"#;

/// A row to add.
pub(crate) struct NewAttempt<'a> {
    pub(crate) job: JobRef,
    pub(crate) token: i64,
    pub(crate) attempt: u32,
    pub(crate) outcome: Outcome,
    pub(crate) error: Option<&'a str>,
    pub(crate) started_at: Timestamp,
    pub(crate) duration: Duration,
    pub(crate) fuel: Option<u64>,
    pub(crate) peak_memory: Option<u64>,
    pub(crate) digest: Option<Digest>,
}

impl NewAttempt<'_> {
    /// For an attempt without a receipt: its worker was lost or the job was cancelled. `attempts` is the count before it.
    pub(crate) fn without_receipt(
        job: JobRef,
        token: i64,
        attempts: u32,
        outcome: Outcome,
        started_at: Timestamp,
        ended_at: Timestamp,
    ) -> Self {
        Self {
            job,
            token,
            attempt: attempts.saturating_add(1),
            outcome,
            error: None,
            started_at,
            duration: ended_at.since(started_at),
            fuel: None,
            peak_memory: None,
            digest: None,
        }
    }
}

/// Adds the attempt that a worker has just ended, and its last log lines.
pub(crate) fn add_receipt(db: &Session<'_>, receipt: &Receipt, outcome: Outcome, error: Option<&str>) -> Result<()> {
    logs::append(db, &receipt.lease, receipt.attempt, &receipt.lines)?;
    let attempt = NewAttempt {
        job: receipt.lease.job,
        token: receipt.lease.token,
        attempt: receipt.attempt,
        outcome,
        error,
        started_at: started_at(db, receipt),
        duration: receipt.duration,
        fuel: receipt.fuel,
        peak_memory: receipt.peak_memory,
        digest: receipt.digest,
    };
    add(db, &attempt)
}

/// Adds to the attempt of a cancelled job what its guest used, and its last log lines. Does nothing for any other stale lease.
pub(crate) fn complete_cancelled(db: &Session<'_>, receipt: &Receipt) -> Result<()> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let changed = db.execute(
        COMPLETE_CANCELLED,
        params![
            seq,
            token,
            worker,
            started_at(db, receipt).as_millis(),
            row::millis(receipt.duration),
            receipt.fuel.map(saturated),
            receipt.peak_memory.map(saturated),
            receipt.digest.map(|digest| digest.0),
        ],
    )?;
    if changed > 0 { logs::append(db, &receipt.lease, receipt.attempt, &receipt.lines) } else { Ok(()) }
}

/// When the guest of an attempt that ends now was started.
pub(crate) fn started_at(db: &Session<'_>, receipt: &Receipt) -> Timestamp {
    db.now().before(receipt.duration)
}

/// Adds a row and deletes those beyond the last 100 of the job.
pub(crate) fn add(db: &Session<'_>, attempt: &NewAttempt<'_>) -> Result<()> {
    db.execute(
        INSERT,
        params![
            attempt.job.seq(),
            attempt.token,
            attempt.attempt,
            attempt.outcome.as_str(),
            attempt.error,
            attempt.started_at.as_millis(),
            row::millis(attempt.duration),
            attempt.fuel.map(saturated),
            attempt.peak_memory.map(saturated),
            attempt.digest.map(|digest| digest.0),
        ],
    )?;
    let kept = i64::try_from(AttemptRecord::KEPT).unwrap_or(i64::MAX);
    if attempt.token > kept && db.execute(TRIM, [attempt.job.seq(), kept])? > 0 {
        logs::trim(db, attempt.job)?;
    }
    Ok(())
}

/// How the last 100 attempts of a job ended.
pub(crate) fn outcomes(db: &Session<'_>, job: JobRef) -> Result<Vec<Outcome>> {
    db.all(OUTCOMES, [job.seq()], |row| row::word(row, 0, Outcome::parse))
}

pub(crate) fn attempts(db: &Session<'_>, id: &Id) -> Result<Vec<AttemptRecord>> {
    db.all(OF_JOB, [id.as_str()], read)
}

pub(crate) fn history(db: &Session<'_>, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>> {
    let Some(job) = find::find(db, id)? else { return Ok(None) };
    Ok(Some((job, attempts(db, id)?)))
}

fn read(row: &Row<'_>) -> Result<AttemptRecord> {
    Ok(AttemptRecord {
        attempt: row::u32(row, 0)?,
        outcome: row::word(row, 1, Outcome::parse)?,
        error: row::optional_text(row, 2)?,
        lease: row.get(3)?,
        started_at: row::instant(row, 4)?,
        duration: Duration::from_millis(row::u64(row, 5)?),
        fuel: row::optional_u64(row, 6)?,
        peak_memory: row::optional_u64(row, 7)?,
        digest: row.get::<_, Option<[u8; 32]>>(8)?.map(Digest),
    })
}

fn saturated(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
