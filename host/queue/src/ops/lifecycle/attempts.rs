//! The attempts table: one row for each attempt that has ended, for the last 100 of each job.

use super::{logs, stuck};
use crate::model::page_size::{HISTORY_BYTES, fitting};
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, sql};
use crate::{AttemptPage, AttemptRecord, Id, JobRef, Lease, Outcome, Receipt, Timestamp};

/// Inserts an attempt, keyed by its job and fencing token. The key conflicts only if another program has reset the
/// job's token, and the new attempt then overwrites the old one.
const INSERT: Sql = sql!(
    r#"
    INSERT INTO "jobs__attempts" (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest,
        worker, warm, computed_ms)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
    ON CONFLICT (seq, lease) DO UPDATE
    SET (attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm, computed_ms) =
        ($3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)"#
);

const WORKER: Sql = sql!(r#"SELECT worker FROM "jobs" WHERE seq = $1"#);

/// Fills in the timing and resource usage of an attempt that was recorded without them when its job was cancelled. `$1`
/// to `$3` are the job, token and worker of the attempt's lease.
const COMPLETE_CANCELLED: Sql = sql!(
    r#"
    UPDATE "jobs__attempts" SET started_at = $4, duration_ms = $5, fuel = $6, peak_memory_bytes = $7, digest = $8, warm = $9,
        computed_ms = $10
    WHERE seq = $1 AND lease = $2 AND outcome = 'cancelled' AND digest IS NULL
      AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'cancelled')"#
);

/// Finds the attempt of the job `$1` with the token `$2`, if a plugin's receipt for it has been recorded.
const HAS_RECEIPT: Sql = sql!(r#"SELECT 1 FROM "jobs__attempts" WHERE seq = $1 AND lease = $2 AND digest IS NOT NULL"#);

/// Deletes all but the latest `$2` attempts of the job `$1`.
const TRIM: Sql = sql!(
    r#"
    DELETE FROM "jobs__attempts"
    WHERE seq = $1 AND lease <= (SELECT lease FROM "jobs__attempts" WHERE seq = $1 ORDER BY lease DESC LIMIT 1 OFFSET $2)"#
);

/// Lists the sizes of the errors of the job with the id `$1`, for its attempts with a fencing token above `$2`.
const SIZES: Sql = sql!(
    r#"
    SELECT lease, coalesce(octet_length(error), 0) AS size
    FROM "jobs__attempts" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) AND lease > $2 ORDER BY lease"#
);

/// Lists the attempts of the job with the id `$1` whose fencing tokens are above `$2` and at most `$3`.
const OF_JOB: Sql = sql!(
    r#"
    SELECT attempt, outcome, error, lease, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm, computed_ms,
        EXISTS (SELECT 1 FROM "jobs__logs" AS line {sqlite: INDEXED BY "jobs__denials"}
                WHERE line.seq = ended.seq AND line.lease = ended.lease AND line.level = 'denial') AS denied
    FROM "jobs__attempts" AS ended
    WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) AND lease > $2 AND lease <= $3
    ORDER BY lease"#
);

const OUTCOMES: Sql = sql!(r#"SELECT outcome FROM "jobs__attempts" WHERE seq = $1 AND attempt > $2"#);

/// Records the attempt that a worker has just ended, with its last log lines.
pub(crate) async fn add_receipt(tx: &dyn Tx, receipt: &Receipt, outcome: Outcome, error: Option<&str>) -> Result<()> {
    let Receipt { lease, attempt, duration, computed, fuel, peak_memory, warm, digest, .. } = receipt;
    let Lease { job, token, worker } = lease;
    let error = error.map(AnyText);
    let started_at = started_at(tx, receipt);
    let row: Params<'_> = &[
        job,
        token,
        attempt,
        &outcome,
        &error,
        &started_at,
        duration,
        fuel,
        peak_memory,
        digest,
        worker,
        warm,
        computed,
    ];
    tx.execute(INSERT, row).await?;
    finish(tx, receipt, outcome).await
}

/// Stores the log lines and statistics of an attempt whose row has been inserted, and drops the job's oldest attempts.
pub(crate) async fn finish(tx: &dyn Tx, receipt: &Receipt, outcome: Outcome) -> Result<()> {
    logs::append(tx, &receipt.lease, receipt.attempt, &receipt.lines).await?;
    tx.tally().end(receipt, outcome, tx.now());
    if outcome == Outcome::Stuck {
        stuck::mark(tx, receipt).await?;
    } else if receipt.was_stuck {
        stuck::forget(tx, receipt.lease.job).await?;
    }
    // Old attempts aren't trimmed after a completion, which saves work in the most common case. A job completes only
    // once, so it keeps at most one attempt too many.
    if outcome == Outcome::Completed { Ok(()) } else { trim(tx, receipt.lease.job).await }
}

/// A running attempt that ends without a `Receipt` from its worker, because the worker was lost or the job was
/// cancelled.
pub(crate) struct Interrupted<'a> {
    pub(crate) job: JobRef,
    pub(crate) job_type: &'a str,
    pub(crate) token: i64,
    /// How many attempts the job had used before this attempt.
    pub(crate) attempts: u32,
    pub(crate) started_at: Option<Timestamp>,
}

impl Interrupted<'_> {
    pub(crate) async fn add(&self, tx: &dyn Tx, outcome: Outcome, error: Option<&str>) -> Result<()> {
        let Self { job, job_type, token, .. } = self;
        let attempt = self.attempts.saturating_add(1);
        let error = error.map(AnyText);
        let started_at = self.started_at.unwrap_or(tx.now());
        let duration = tx.now().since(started_at);
        let unknown = None::<i64>;
        let worker = tx.first(WORKER, &[job], |row| row.get::<Option<String>>("worker")).await?.flatten();
        tx.execute(
            INSERT,
            &[
                job,
                token,
                &attempt,
                &outcome,
                &error,
                &started_at,
                &duration,
                &unknown,
                &unknown,
                &unknown,
                &worker,
                &false,
                &unknown,
            ],
        )
        .await?;
        tx.tally().end_without_receipt(job_type, outcome, tx.now());
        trim(tx, *job).await
    }
}

/// Records an attempt that has ended after its lease.
///
/// If that was because its job was cancelled, the attempt's row gets its resource usage and its last log lines. What a
/// plugin has consumed is also counted if its job has been deleted or claimed again, unless this repeats a receipt that
/// has been recorded. Other receipts have no digest, so their repetitions couldn't be recognised.
pub(crate) async fn add_late_receipt(tx: &dyn Tx, receipt: &Receipt) -> Result<()> {
    let Receipt { lease, attempt, duration, computed, fuel, peak_memory, warm, digest, lines, .. } = receipt;
    let started_at = started_at(tx, receipt);
    let usage: Params<'_> =
        &[&lease.job, &lease.token, &lease.worker, &started_at, duration, fuel, peak_memory, digest, warm, computed];
    let was_cancelled = tx.execute(COMPLETE_CANCELLED, usage).await? > 0;
    if was_cancelled {
        logs::append(tx, lease, *attempt, lines).await?;
    }
    if was_cancelled || (digest.is_some() && !tx.exists(HAS_RECEIPT, &[&lease.job, &lease.token]).await?) {
        tx.tally().add_late(receipt, tx.now());
    }
    Ok(())
}

/// Computes when an attempt began, by subtracting its duration from the transaction's timestamp. This avoids relying on
/// the worker's clock.
pub(crate) fn started_at(tx: &dyn Tx, receipt: &Receipt) -> Timestamp {
    tx.now().before(receipt.duration)
}

async fn trim(tx: &dyn Tx, job: JobRef) -> Result<()> {
    if tx.execute(TRIM, &[&job, &AttemptRecord::KEPT]).await? > 0 {
        logs::trim(tx, job).await?;
    }
    Ok(())
}

/// Returns how the attempts of `job` ended, except the first `forgiven`.
pub(crate) async fn outcomes(tx: &dyn Tx, job: JobRef, forgiven: u32) -> Result<Vec<Outcome>> {
    tx.all(OUTCOMES, &[&job, &forgiven], |row| row.get("outcome")).await
}

/// Returns the page of a job's attempts that follows the fencing token `after`.
pub(crate) async fn page(tx: &dyn Tx, id: &Id, after: Option<i64>) -> Result<AttemptPage> {
    let after = after.unwrap_or(i64::MIN);
    let read_size = |row: &dyn Row| Ok((row.get::<i64>("lease")?, row.get::<usize>("size")?));
    let sizes = tx.all(SIZES, &[id, &after], read_size).await?;
    let count = fitting(sizes.iter().map(|(_, size)| *size), HISTORY_BYTES);
    let Some((last, _)) = sizes[..count].last() else { return Ok(AttemptPage::default()) };

    let attempts = tx.all(OF_JOB, &[id, &after, last], read).await?;
    let next = if count < sizes.len() { Some(*last) } else { None };
    Ok(AttemptPage { attempts, next })
}

fn read(row: &dyn Row) -> Result<AttemptRecord> {
    Ok(AttemptRecord {
        attempt: row.get("attempt")?,
        outcome: row.get("outcome")?,
        error: row.any_text("error")?,
        lease: row.get("lease")?,
        started_at: row.get("started_at")?,
        duration: row.get("duration_ms")?,
        computed: row.get("computed_ms")?,
        fuel: row.get("fuel")?,
        peak_memory: row.get("peak_memory_bytes")?,
        warm: row.get("warm")?,
        digest: row.get("digest")?,
        worker: row.get("worker")?,
        denied: row.get("denied")?,
    })
}
