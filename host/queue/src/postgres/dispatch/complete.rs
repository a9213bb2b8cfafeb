//! Completes the jobs of many workers in one statement.

use std::collections::HashSet;

use crate::ops::lifecycle::{attempts, end_attempt, fence};
use crate::sql::{AnyText, Params, Result, Sql, Tx, column, sql};
use crate::{AttemptWrite, Lease, Outcome, Receipt};

/// Completes each job whose lease is still held, and records its attempt.
///
/// The parameters are arrays with one element for each attempt, in the order of the columns of `new`. `lease` is the
/// fencing token. Returns the position in the arrays, counted from 1, of each attempt whose job was completed.
const COMPLETE_MANY: Sql = sql!(
    r#"
    WITH ended AS (
        UPDATE "jobs" AS job SET status = 'completed', completed_at = $now, started_at = new.started_at,
            attempts = new.attempt, result = new.result, error = NULL, lease_until = NULL
        FROM unnest($1::bigint[], $2::bigint[], $3::text[], $4::bigint[], $5::text[], $6::timestamptz[], $7::bigint[],
                    $8::bigint[], $9::bigint[], $10::bytea[], $11::boolean[], $12::bigint[])
            WITH ORDINALITY AS new (seq, lease, worker, attempt, result, started_at, duration_ms, fuel, peak_memory_bytes, digest, warm,
                computed_ms, call)
        WHERE job.seq = new.seq AND job.lease = new.lease AND job.worker = new.worker AND job.status = 'running'
        RETURNING new.seq, new.lease, new.attempt, new.started_at, new.duration_ms, new.fuel, new.peak_memory_bytes, new.digest,
            new.worker, new.warm, new.computed_ms, call),
    recorded AS (
        INSERT INTO "jobs__attempts" (seq, lease, attempt, outcome, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm,
            computed_ms)
        SELECT seq, lease, attempt, 'completed', started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm, computed_ms
        FROM ended
        ON CONFLICT (seq, lease) DO UPDATE
        SET (attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm, computed_ms) =
            (excluded.attempt, excluded.outcome, NULL, excluded.started_at, excluded.duration_ms, excluded.fuel,
             excluded.peak_memory_bytes, excluded.digest, excluded.worker, excluded.warm, excluded.computed_ms))
    SELECT call FROM ended"#
);

/// Completes a job for each receipt and result in `calls`, and returns whether each lease was still held. An attempt
/// that has follow-up jobs must be passed to [`end_attempt::complete`] instead.
pub(crate) async fn many(tx: &dyn Tx, calls: &[(Receipt, String)]) -> Result<Vec<AttemptWrite>> {
    // Sorting by job makes all daemons lock the rows in the same order, which prevents deadlocks.
    let mut sorted: Vec<(usize, &Receipt, &str)> =
        calls.iter().enumerate().map(|(call, (receipt, result))| (call, receipt, result.as_str())).collect();
    sorted.sort_by_key(|(_, receipt, _)| receipt.lease.job);
    let receipts = column(&sorted, |(_, receipt, _)| *receipt);
    let rows: Params<'_> = &[
        &column(&receipts, |receipt| receipt.lease.job),
        &column(&receipts, |receipt| receipt.lease.token),
        &column(&receipts, |receipt| &receipt.lease.worker),
        &column(&receipts, |receipt| receipt.attempt),
        &column(&sorted, |(.., result)| AnyText(result)),
        &column(&receipts, |receipt| attempts::started_at(tx, receipt)),
        &column(&receipts, |receipt| receipt.duration),
        &column(&receipts, |receipt| receipt.fuel),
        &column(&receipts, |receipt| receipt.peak_memory),
        &column(&receipts, |receipt| receipt.digest),
        &column(&receipts, |receipt| receipt.warm),
        &column(&receipts, |receipt| receipt.computed),
    ];

    // A job can be in the batch twice, with a stale lease and a valid one. The statement therefore identifies what it
    // has completed by position in `sorted`, and not by job.
    let done = tx.all(COMPLETE_MANY, rows, |row| Ok(sorted[row.get::<usize>("call")? - 1].0)).await?;
    let done: HashSet<usize> = done.into_iter().collect();

    let mut written = Vec::with_capacity(calls.len());
    let mut completed = Vec::with_capacity(done.len());
    for (call, (receipt, _)) in calls.iter().enumerate() {
        if done.contains(&call) {
            attempts::finish(tx, receipt, Outcome::Completed).await?;
            completed.push(receipt);
            written.push(AttemptWrite::Done);
        } else {
            let Lease { job, token, worker } = &receipt.lease;
            fence::ensure_lost(tx, &[job, token, worker]).await?;
            attempts::add_late_receipt(tx, receipt).await?;
            written.push(AttemptWrite::LeaseLost);
        }
    }
    end_attempt::completed(tx, &completed).await?;
    Ok(written)
}
