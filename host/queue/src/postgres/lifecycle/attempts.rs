//! The attempts table (`jobs__attempts`): one row for each attempt that has ended, the last 100 of each job.

use std::time::Duration;

use super::logs;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{AttemptRecord, Digest, JobRef, Outcome, Receipt, Timestamp};

/// Replaces a row with the same token. Only another process that reset the job's token can have left one.
const INSERT: &str = r#"
INSERT INTO "jobs__attempts"
  (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
ON CONFLICT (seq, lease) DO UPDATE
SET (attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest)
  = (excluded.attempt, excluded.outcome, excluded.error, excluded.started_at, excluded.duration_ms, excluded.fuel,
     excluded.peak_memory_bytes, excluded.digest)"#;

/// For an attempt that a cancel has added while its guest was running.
const COMPLETE_CANCELLED: &str = r#"
UPDATE "jobs__attempts" SET started_at = $4, duration_ms = $5, fuel = $6, peak_memory_bytes = $7, digest = $8
WHERE seq = $1 AND lease = $2 AND outcome = 'cancelled' AND digest IS NULL
  AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'cancelled')"#;

const TRIM: &str = r#"
DELETE FROM "jobs__attempts"
WHERE seq = $1 AND lease <= (SELECT lease FROM "jobs__attempts" WHERE seq = $1 ORDER BY lease DESC LIMIT 1 OFFSET $2)"#;

const OUTCOMES: &str = r#"SELECT outcome FROM "jobs__attempts" WHERE seq = $1"#;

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
pub(crate) async fn add_receipt(db: &Session, receipt: &Receipt, outcome: Outcome, error: Option<&str>) -> Result<()> {
    logs::append(db, &receipt.lease, receipt.attempt, &receipt.lines).await?;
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
    add(db, &attempt).await
}

/// Adds to the attempt of a cancelled job what its guest used, and its last log lines. Does nothing for any other stale lease.
pub(crate) async fn complete_cancelled(db: &Session, receipt: &Receipt) -> Result<()> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let changed = db
        .execute(
            COMPLETE_CANCELLED,
            &[
                &seq,
                &token,
                &worker,
                &started_at(db, receipt),
                &row::millis(receipt.duration),
                &receipt.fuel.map(row::number),
                &receipt.peak_memory.map(row::number),
                &receipt.digest.as_ref().map(|digest| &digest.0[..]),
            ],
        )
        .await?;
    if changed > 0 { logs::append(db, &receipt.lease, receipt.attempt, &receipt.lines).await } else { Ok(()) }
}

/// When the guest of an attempt that ends now was started.
pub(crate) fn started_at(db: &Session, receipt: &Receipt) -> Timestamp {
    db.now().before(receipt.duration)
}

/// Adds a row and deletes those beyond the last 100 of the job.
pub(crate) async fn add(db: &Session, attempt: &NewAttempt<'_>) -> Result<()> {
    let (seq, token) = (attempt.job.seq(), attempt.token);
    db.execute(
        INSERT,
        &[
            &seq,
            &token,
            &i64::from(attempt.attempt),
            &attempt.outcome.as_str(),
            &attempt.error.map(AnyText),
            &attempt.started_at,
            &row::millis(attempt.duration),
            &attempt.fuel.map(row::number),
            &attempt.peak_memory.map(row::number),
            &attempt.digest.as_ref().map(|digest| &digest.0[..]),
        ],
    )
    .await?;
    trim(db, attempt.job, token).await
}

/// For an attempt that has a row already: adds its last log lines, and deletes old attempts.
pub(crate) async fn finish(db: &Session, receipt: &Receipt) -> Result<()> {
    logs::append(db, &receipt.lease, receipt.attempt, &receipt.lines).await?;
    trim(db, receipt.lease.job, receipt.lease.token).await
}

async fn trim(db: &Session, job: JobRef, token: i64) -> Result<()> {
    let kept = row::number(AttemptRecord::KEPT);
    if token > kept && db.execute(TRIM, &[&job.seq(), &kept]).await? > 0 {
        logs::trim(db, job).await?;
    }
    Ok(())
}

/// How the last 100 attempts of a job ended.
pub(crate) async fn outcomes(db: &Session, job: JobRef) -> Result<Vec<Outcome>> {
    db.all(OUTCOMES, &[&job.seq()], |found| row::word(found, 0, Outcome::parse)).await
}
