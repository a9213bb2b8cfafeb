//! The operations that end an attempt: complete, fail, snooze, requeue and unclaim.
//!
//! Each is one fenced `UPDATE` (row, token, worker, `running`). All but unclaim also add a row to the attempts table.

use std::collections::HashSet;
use std::time::Duration;

use super::{attempts, dependencies, enqueue, steps};
use crate::policy::crash::Verdict;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::dispatch::gates;
use crate::postgres::fleet::{incidents, versions};
use crate::{AttemptFailure, AttemptWrite, JobRef, Lease, NewJob, Next, Outcome, Receipt, Timestamp, snooze_delay};

const COMPLETE: &str = r#"
UPDATE "jobs"
SET status = 'completed', completed_at = $4, started_at = $5, attempts = $6, result = $7, error = NULL,
    lease_until = NULL
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

/// Completes the jobs of many workers, and adds their attempts.
const COMPLETE_MANY: &str = r#"
WITH ended AS (
  UPDATE "jobs" AS job
  SET status = 'completed', completed_at = $1, started_at = new.started_at, attempts = new.attempt, result = new.result,
      error = NULL, lease_until = NULL
  FROM unnest($2::bigint[], $3::bigint[], $4::text[], $5::bigint[], $6::text[], $7::timestamptz[], $8::bigint[], $9::bigint[],
         $10::bigint[], $11::bytea[])
    AS new (seq, lease, worker, attempt, result, started_at, duration_ms, fuel, peak_memory_bytes, digest)
  WHERE job.seq = new.seq AND job.lease = new.lease AND job.worker = new.worker AND job.status = 'running'
  RETURNING job.seq, job.lease, job.attempts, new.started_at, new.duration_ms, new.fuel, new.peak_memory_bytes, new.digest)
INSERT INTO "jobs__attempts" (seq, lease, attempt, outcome, started_at, duration_ms, fuel, peak_memory_bytes, digest)
SELECT seq, lease, attempts, 'completed', started_at, duration_ms, fuel, peak_memory_bytes, digest FROM ended
ON CONFLICT (seq, lease) DO UPDATE
SET (attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest)
  = (excluded.attempt, excluded.outcome, NULL, excluded.started_at, excluded.duration_ms, excluded.fuel,
     excluded.peak_memory_bytes, excluded.digest)
RETURNING seq"#;

/// A lost attempt, which no worker reports, doesn't clear a suspect.
const FAIL: &str = r#"
UPDATE "jobs"
SET status = $4, scheduled_at = coalesce($5, scheduled_at), completed_at = $6, started_at = $7, attempts = $8,
    error = $9, lease_until = NULL, crashes = CASE WHEN $3::text IS NULL THEN crashes ELSE 0 END
WHERE seq = $1 AND lease = $2 AND status = 'running' AND ($3::text IS NULL OR worker = $3)"#;

const SNOOZE: &str = r#"
UPDATE "jobs" SET status = 'pending', scheduled_at = $4, started_at = $5, lease_until = NULL, crashes = 0
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

const REQUEUE: &str = r#"
UPDATE "jobs" SET status = 'pending', started_at = $4, lease_until = NULL
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

const SET_CRASHES: &str = r#"UPDATE "jobs" SET crashes = $2 WHERE seq = $1"#;

/// Restores `started_at` to the last attempt that did start.
const UNCLAIM: &str = r#"
UPDATE "jobs" AS job
SET status = 'pending', lease_until = NULL, worker = NULL,
    started_at = (SELECT started_at FROM "jobs__attempts" WHERE seq = job.seq ORDER BY lease DESC LIMIT 1)
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

/// running → completed. The job is completed before its follow-ups are added, so that one of them may take its key.
pub(crate) async fn complete(
    db: &Session,
    receipt: &Receipt,
    result: &str,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let (started_at, attempt) = (attempts::started_at(db, receipt), i64::from(receipt.attempt));
    let changed =
        db.execute(COMPLETE, &[&seq, &token, &worker, &db.now(), &started_at, &attempt, &AnyText(result)]).await?;
    let written = end(db, changed, receipt, Outcome::Completed, None).await?;
    if written == AttemptWrite::Done {
        if receipt.drops_steps {
            steps::delete_all(db, receipt.lease.job).await?;
        }
        dependencies::parent_changed(db, receipt.lease.job).await?;
        enqueue::enqueue(db, follow_ups).await?;
    }
    Ok(written)
}

/// [`complete`] for attempts of many workers that are not on trial and have no follow-ups.
pub(crate) async fn complete_many(db: &Session, ended: &[(Receipt, String)]) -> Result<Vec<AttemptWrite>> {
    let mut sorted: Vec<&(Receipt, String)> = ended.iter().collect();
    sorted.sort_by_key(|(receipt, _)| receipt.lease.job.seq());
    let column = |value: fn(&Receipt) -> i64| sorted.iter().map(|(receipt, _)| value(receipt)).collect::<Vec<i64>>();
    let optional = |value: fn(&Receipt) -> Option<u64>| {
        sorted.iter().map(|(receipt, _)| value(receipt).map(row::number)).collect::<Vec<Option<i64>>>()
    };
    let workers: Vec<&str> = sorted.iter().map(|(receipt, _)| receipt.lease.worker.as_str()).collect();
    let results: Vec<AnyText<'_>> = sorted.iter().map(|(_, result)| AnyText(result)).collect();
    let started_at: Vec<Timestamp> = sorted.iter().map(|(receipt, _)| attempts::started_at(db, receipt)).collect();
    let digests: Vec<Option<&[u8]>> =
        sorted.iter().map(|(receipt, _)| receipt.digest.as_ref().map(|digest| &digest.0[..])).collect();
    let seqs = db
        .all(
            COMPLETE_MANY,
            &[
                &db.now(),
                &column(|receipt| receipt.lease.job.seq()),
                &column(|receipt| receipt.lease.token),
                &workers,
                &column(|receipt| i64::from(receipt.attempt)),
                &results,
                &started_at,
                &column(|receipt| row::millis(receipt.duration)),
                &optional(|receipt| receipt.fuel),
                &optional(|receipt| receipt.peak_memory),
                &digests,
            ],
            |found| Ok(found.try_get::<_, i64>(0)?),
        )
        .await?;
    dependencies::parents_changed(db, &seqs).await?;
    let mut completed: HashSet<i64> = seqs.into_iter().collect();
    let mut written = Vec::with_capacity(ended.len());
    for (receipt, _) in ended {
        if !completed.remove(&receipt.lease.job.seq()) {
            attempts::complete_cancelled(db, receipt).await?;
            written.push(AttemptWrite::LeaseLost);
            continue;
        }
        attempts::finish(db, receipt).await?;
        if receipt.drops_steps {
            steps::delete_all(db, receipt.lease.job).await?;
        }
        db.tally().end(receipt, Outcome::Completed, db.now());
        written.push(AttemptWrite::Done);
    }
    Ok(written)
}

/// running → failed, or dead.
pub(crate) async fn fail(db: &Session, receipt: &Receipt, failure: &AttemptFailure) -> Result<AttemptWrite> {
    let failed = FailedAttempt {
        job: receipt.lease.job,
        token: receipt.lease.token,
        worker: Some(receipt.lease.worker.as_str()),
        attempt: receipt.attempt,
        started_at: attempts::started_at(db, receipt),
        error: &failure.error,
        next: failure.next,
    };
    let changed = fail_job(db, &failed).await?;
    if let Some(length) = receipt.group_hold.filter(|_| changed > 0) {
        gates::hold_group(db, receipt.lease.job, length).await?;
    }
    end(db, changed, receipt, failure.outcome, Some(&failure.error)).await
}

/// running → pending, due after `delay`. The attempt does not count.
pub(crate) async fn snooze(db: &Session, receipt: &Receipt, delay: Duration) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let (due, started_at) = (db.now().after(snooze_delay(delay)), attempts::started_at(db, receipt));
    let changed = db.execute(SNOOZE, &[&seq, &token, &worker, &due, &started_at]).await?;
    end(db, changed, receipt, Outcome::Snoozed, None).await
}

/// running → pending at the same position, for a guest that a shutdown interrupted.
pub(crate) async fn requeue(db: &Session, receipt: &Receipt) -> Result<AttemptWrite> {
    requeue_with(db, receipt, None).await
}

/// running → pending or dead, for an attempt interrupted by a worker crash.
pub(crate) async fn crashed(db: &Session, verdict: &Verdict) -> Result<AttemptWrite> {
    let Verdict { receipt, error, crashes, .. } = verdict;
    let written = match verdict.failure() {
        Some(failure) => fail(db, receipt, &failure).await?,
        None => requeue_with(db, receipt, Some(error)).await?,
    };
    if written == AttemptWrite::Done {
        db.execute(SET_CRASHES, &[&receipt.lease.job.seq(), &i64::from(crashes.0)]).await?;
    }
    Ok(written)
}

async fn requeue_with(db: &Session, receipt: &Receipt, error: Option<&str>) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let changed = db.execute(REQUEUE, &[&seq, &token, &worker, &attempts::started_at(db, receipt)]).await?;
    end(db, changed, receipt, Outcome::Requeued, error).await
}

/// running → pending, as if the jobs had not been claimed. For guests that never started.
pub(crate) async fn unclaim(db: &Session, leases: &[Lease]) -> Result<()> {
    for lease in leases {
        let (seq, token, worker) = row::fence(lease);
        db.execute(UNCLAIM, &[&seq, &token, &worker]).await?;
    }
    Ok(())
}

/// Adds the attempt to the attempts table and to the trial of its version, unless its lease was lost. If the job was
/// cancelled, it is there already.
async fn end(
    db: &Session,
    changed: usize,
    receipt: &Receipt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<AttemptWrite> {
    if changed == 0 {
        attempts::complete_cancelled(db, receipt).await?;
        return Ok(AttemptWrite::LeaseLost);
    }
    attempts::add_receipt(db, receipt, outcome, error).await?;
    db.tally().end(receipt, outcome, db.now());
    if let Some(attempt) = &receipt.trial {
        versions::count(db, receipt, attempt, outcome, error).await?;
    }
    Ok(AttemptWrite::Done)
}

/// A failed attempt, as it changes the row of its job.
pub(crate) struct FailedAttempt<'a> {
    pub(crate) job: JobRef,
    pub(crate) token: i64,
    /// The worker that holds the lease; `None` when another daemon ends a lost attempt.
    pub(crate) worker: Option<&'a str>,
    pub(crate) attempt: u32,
    pub(crate) started_at: Timestamp,
    pub(crate) error: &'a str,
    pub(crate) next: Next,
}

/// running → failed, or dead. Returns how many rows changed. The caller writes the attempt.
pub(crate) async fn fail_job(db: &Session, failed: &FailedAttempt<'_>) -> Result<usize> {
    let status = failed.next.status();
    let changed = db
        .execute(
            FAIL,
            &[
                &failed.job.seq(),
                &failed.token,
                &failed.worker,
                &status.as_str(),
                &failed.next.due(db.now()),
                &status.is_terminal().then_some(db.now()),
                &failed.started_at,
                &i64::from(failed.attempt),
                &AnyText(failed.error),
            ],
        )
        .await?;
    if changed > 0 && status.is_terminal() {
        incidents::job_died(db, failed.job).await?;
        dependencies::parent_changed(db, failed.job).await?;
    }
    Ok(changed)
}
