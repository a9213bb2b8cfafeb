//! The operations that end an attempt: complete, fail, snooze, continue, requeue and unclaim.
//!
//! Each is one `UPDATE` that takes effect only if the lease is still held. Its `$1`, `$2` and `$3` are the lease's job,
//! fencing token and worker. All but unclaim, which takes lists of them, also record the attempt.

use std::time::Duration;

use super::{attempts, dependencies, enqueue, fence, steps, successors, waits};
use crate::ops::dispatch::groups;
use crate::ops::fleet::incidents;
use crate::policy::crash::Verdict;
use crate::sql::{AnyText, Params, Result, Sql, Tx, column, sql};
use crate::{AttemptFailure, AttemptWrite, JobRef, Lease, NewJob, Next, Outcome, Receipt, Timestamp, snooze_delay};

/// Marks a job as completed.
///
/// On SQLite, the `rules` column, which also serves as padding, shrinks by as many bytes as the rest of the row grows, so that the row can be
/// updated in place (see `LEASE` in `sqlite/dispatch/claim.rs`). The row grows by the length of the result, `$6`, and
/// by 2 bytes because `completed` is longer than `running`. Setting `completed_at` adds as many bytes as clearing
/// `lease_until` frees. The comparisons with 57 are needed because a longer value takes an extra byte in the row's
/// header.
const COMPLETE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'completed', completed_at = $now, started_at = $4, attempts = $5, result = $6, error = NULL,
        lease_until = NULL
        {sqlite: , rules = substr(rules, 1 + (2 + (octet_length($6) + (octet_length($6) > 57)))
            - (octet_length(rules) > 57 AND octet_length(rules) - (2 + (octet_length($6) + (octet_length($6) > 57))) < 57))}
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

/// Marks a job as failed or dead. `$3` is the worker that reports the failure, or NULL for a lost attempt.
///
/// If a worker reports the failure, the job has run without crashing the daemon, so `crashes` is reset. A lost attempt
/// leaves `crashes` as it is.
const FAIL: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = $4, scheduled_at = coalesce($5, scheduled_at), completed_at = $6, started_at = $7, attempts = $8,
        error = $9, lease_until = NULL, crashes = CASE WHEN $3::text IS NULL THEN crashes ELSE 0 END
        {sqlite: , deferred = coalesce($5 > $now, deferred)}
    WHERE seq = $1 AND lease = $2 AND status = 'running' AND ($3::text IS NULL OR worker = $3)"#
);

const SNOOZE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', started_at = $4, scheduled_at = $5, lease_until = NULL, crashes = 0, deferred = true
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

const REQUEUE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', started_at = $4, lease_until = NULL
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

const CONTINUE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', started_at = $4, lease_until = NULL, crashes = 0
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

const SET_CRASHES: Sql = sql!(r#"UPDATE "jobs" SET crashes = $2 WHERE seq = $1"#);

/// Undoes claims. The attempts never started, so `started_at` goes back to the start of the previous attempt.
///
/// The parameters are lists, because a daemon that is short of CPU time unclaims hundreds of prefetched jobs at once.
const UNCLAIM: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', lease_until = NULL, worker = NULL,
        started_at = (SELECT started_at FROM "jobs__attempts" WHERE seq = {postgres: job} {sqlite: $1} ORDER BY lease DESC LIMIT 1)
    {postgres: FROM unnest($1::bigint[], $2::bigint[], $3::text[]) AS held (job, token, name)}
    WHERE (seq, lease, worker) = {postgres: (job, token, name)} {sqlite: ($1, $2, $3)} AND status = 'running'"#
);

const WITHHOLD: Sql = sql!(r#"UPDATE "jobs" SET result = NULL, error = $2 WHERE seq = $1"#);

/// running → completed. The job completes before its follow-ups are added, so that a follow-up may take its unique key.
pub(crate) async fn complete(
    tx: &dyn Tx,
    receipt: &Receipt,
    result: &str,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite> {
    let written = mark_completed(tx, receipt, result).await?;
    if written == AttemptWrite::Done {
        let job = receipt.lease.job;
        dependencies::parents_changed(tx, &[job]).await?;
        enqueue::follow_ups(tx, job, follow_ups.to_vec()).await?;
        if follow_ups.iter().any(|follow_up| follow_up.key.is_some()) {
            successors::pass_signals_to_follow_up(tx, job).await?;
        }
        drop_steps(tx, &[receipt]).await?;
    }
    Ok(written)
}

/// Like [`complete`], but the job gets `reason` as its error, and no result.
pub(crate) async fn withhold(
    tx: &dyn Tx,
    receipt: &Receipt,
    reason: &str,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite> {
    let written = complete(tx, receipt, "", follow_ups).await?;
    if written == AttemptWrite::Done {
        tx.execute(WITHHOLD, &[&receipt.lease.job, &AnyText(reason)]).await?;
    }
    Ok(written)
}

/// Completes several jobs that have no follow-ups. Each element of `calls` holds the receipt of one attempt and the
/// result of its job. Returns whether each write succeeded or had lost its lease, in the same order.
pub(crate) async fn complete_calls(tx: &dyn Tx, calls: &[&(Receipt, String)]) -> Result<Vec<AttemptWrite>> {
    let mut written = Vec::with_capacity(calls.len());
    let mut done = Vec::with_capacity(calls.len());
    for (receipt, result) in calls {
        let write = mark_completed(tx, receipt, result).await?;
        if write == AttemptWrite::Done {
            done.push(receipt);
        }
        written.push(write);
    }
    completed(tx, &done).await?;
    Ok(written)
}

async fn mark_completed(tx: &dyn Tx, receipt: &Receipt, result: &str) -> Result<AttemptWrite> {
    let Lease { job, token, worker } = &receipt.lease;
    let started_at = attempts::started_at(tx, receipt);
    let is_held =
        fence::update(tx, COMPLETE, &[job, token, worker, &started_at, &receipt.attempt, &AnyText(result)]).await?;
    record(tx, is_held, receipt, Outcome::Completed, None).await
}

/// Does the remaining work for jobs without follow-ups that have just been marked as completed. Records the change so
/// that a claim updates their children, and deletes their steps if the receipt asks for that.
pub(crate) async fn completed(tx: &dyn Tx, receipts: &[&Receipt]) -> Result<()> {
    dependencies::parents_changed(tx, &column(receipts, |receipt| receipt.lease.job)).await?;
    drop_steps(tx, receipts).await
}

/// Deletes the steps of completed jobs if their receipts ask for that. This must come last in a completion, because the
/// steps show which signals pass to the next holder of the job's key.
async fn drop_steps(tx: &dyn Tx, receipts: &[&Receipt]) -> Result<()> {
    for receipt in receipts.iter().filter(|receipt| receipt.drops_steps) {
        steps::delete_all(tx, receipt.lease.job).await?;
    }
    Ok(())
}

/// running → failed or dead. The attempt counts, unless it has left the job stuck.
pub(crate) async fn fail(tx: &dyn Tx, receipt: &Receipt, failure: &AttemptFailure) -> Result<AttemptWrite> {
    let uncounted = u32::from(failure.outcome == Outcome::Stuck);
    let failed = FailedAttempt {
        job: receipt.lease.job,
        token: receipt.lease.token,
        worker: Some(receipt.lease.worker.as_str()),
        attempt: receipt.attempt.saturating_sub(uncounted),
        started_at: attempts::started_at(tx, receipt),
        error: &failure.error,
        next: failure.next,
    };
    let is_held = failed.update_job(tx).await?;
    if is_held && let Some(length) = receipt.group_hold {
        groups::hold(tx, receipt.lease.job, length).await?;
    }
    record(tx, is_held, receipt, failure.outcome, Some(&failure.error)).await
}

/// running → pending, due after `delay`. The attempt doesn't count.
pub(crate) async fn snooze(tx: &dyn Tx, receipt: &Receipt, delay: Duration) -> Result<AttemptWrite> {
    let Lease { job, token, worker } = &receipt.lease;
    let started_at = attempts::started_at(tx, receipt);
    let due = tx.now().after(snooze_delay(delay));
    let is_held = fence::update(tx, SNOOZE, &[job, token, worker, &started_at, &due]).await?;
    if is_held {
        waits::snoozed(tx, &receipt.lease).await?;
    }
    record(tx, is_held, receipt, Outcome::Snoozed, None).await
}

/// running → pending, keeping the job's place in claim order. This is used when a shutdown or a crash has interrupted
/// the attempt.
pub(crate) async fn requeue(tx: &dyn Tx, receipt: &Receipt, error: Option<&str>) -> Result<AttemptWrite> {
    let Lease { job, token, worker } = &receipt.lease;
    let is_held = fence::update(tx, REQUEUE, &[job, token, worker, &attempts::started_at(tx, receipt)]).await?;
    record(tx, is_held, receipt, Outcome::Requeued, error).await
}

/// running → pending, keeping the job's place in claim order, so that a workflow continues in a new attempt.
pub(crate) async fn continue_later(tx: &dyn Tx, receipt: &Receipt) -> Result<AttemptWrite> {
    let Lease { job, token, worker } = &receipt.lease;
    let is_held = fence::update(tx, CONTINUE, &[job, token, worker, &attempts::started_at(tx, receipt)]).await?;
    record(tx, is_held, receipt, Outcome::Continued, None).await
}

/// running → pending or dead, for an attempt that a worker's crash interrupted.
pub(crate) async fn crashed(tx: &dyn Tx, verdict: &Verdict) -> Result<AttemptWrite> {
    let Verdict { receipt, error, crashes, .. } = verdict;
    let written = match verdict.failure() {
        Some(failure) => fail(tx, receipt, &failure).await?,
        None => requeue(tx, receipt, Some(error)).await?,
    };
    if written == AttemptWrite::Done {
        tx.execute(SET_CRASHES, &[&receipt.lease.job, &crashes.0]).await?;
    }
    Ok(written)
}

/// running → pending, as if the jobs had not been claimed. For guests that never started.
pub(crate) async fn unclaim(tx: &dyn Tx, leases: &[Lease]) -> Result<()> {
    let jobs = column(leases, |lease| lease.job);
    let tokens = column(leases, |lease| lease.token);
    let workers = column(leases, |lease| &lease.worker);
    if tx.execute(UNCLAIM, &[&jobs, &tokens, &workers]).await? == leases.len() {
        return Ok(());
    }
    for Lease { job, token, worker } in leases {
        fence::ensure_lost(tx, &[job, token, worker]).await?;
    }
    Ok(())
}

/// Records an attempt that has ended.
///
/// `is_held` says whether the attempt still had its lease. If it didn't, whoever ended the lease has recorded the
/// attempt, and only [its usage](attempts::add_late_receipt) is added.
async fn record(
    tx: &dyn Tx,
    is_held: bool,
    receipt: &Receipt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<AttemptWrite> {
    if !is_held {
        attempts::add_late_receipt(tx, receipt).await?;
        return Ok(AttemptWrite::LeaseLost);
    }
    attempts::add_receipt(tx, receipt, outcome, error).await?;
    Ok(AttemptWrite::Done)
}

/// The values that a failed attempt writes to its job's row.
pub(crate) struct FailedAttempt<'a> {
    pub(crate) job: JobRef,
    pub(crate) token: i64,
    /// The worker that holds the lease, or `None` when another daemon ends a lost attempt.
    pub(crate) worker: Option<&'a str>,
    pub(crate) attempt: u32,
    pub(crate) started_at: Timestamp,
    pub(crate) error: &'a str,
    pub(crate) next: Next,
}

impl FailedAttempt<'_> {
    /// running → failed or dead. Returns whether the lease was still held. The caller records the attempt.
    pub(crate) async fn update_job(&self, tx: &dyn Tx) -> Result<bool> {
        let Self { job, token, worker, attempt, started_at, error, next } = self;
        let status = next.status();
        let due = next.due(tx.now());
        let completed_at = if status.is_terminal() { Some(tx.now()) } else { None };
        let row: Params<'_> = &[job, token, worker, &status, &due, &completed_at, started_at, attempt, &AnyText(error)];
        let is_held = fence::update(tx, FAIL, row).await?;
        if is_held && status.is_terminal() {
            incidents::job_died(tx, *job).await?;
            dependencies::parents_changed(tx, &[*job]).await?;
        }
        Ok(is_held)
    }
}
