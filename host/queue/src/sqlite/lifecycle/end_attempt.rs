//! The operations that end an attempt: complete, fail, snooze, requeue and unclaim.
//!
//! Each is one fenced `UPDATE` (row, token, worker, `running`). All but unclaim also add a row to the attempts table.

use std::time::Duration;

use rusqlite::{Result, params};

use super::{attempts, dependencies, enqueue, steps};
use crate::policy::crash::Verdict;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::dispatch::gates;
use crate::sqlite::fleet::{incidents, versions};
use crate::{AttemptFailure, AttemptWrite, JobRef, Lease, NewJob, Next, Outcome, Receipt, Timestamp, snooze_delay};

const COMPLETE: &str = r#"
UPDATE "jobs"
SET status = 'completed', completed_at = ?3, started_at = ?4, attempts = ?5, result = ?6, error = NULL,
    lease_until = NULL
WHERE seq = ?1 AND lease = ?2 AND worker = ?7 AND status = 'running'"#;

/// A lost attempt, which no worker reports, doesn't clear a suspect.
const FAIL: &str = r#"
UPDATE "jobs"
SET status = ?3, scheduled_at = coalesce(?4, scheduled_at), deferred = coalesce(?4 > ?10, deferred), completed_at = ?5, started_at = ?6, attempts = ?7,
    error = ?8, lease_until = NULL, crashes = CASE WHEN ?9 IS NULL THEN crashes ELSE 0 END
WHERE seq = ?1 AND lease = ?2 AND status = 'running' AND (?9 IS NULL OR worker = ?9)"#;

const SNOOZE: &str = r#"
UPDATE "jobs"
SET status = 'pending', scheduled_at = ?3, deferred = 1, started_at = ?4, lease_until = NULL, crashes = 0
WHERE seq = ?1 AND lease = ?2 AND worker = ?5 AND status = 'running'"#;

const REQUEUE: &str = r#"
UPDATE "jobs" SET status = 'pending', started_at = ?3, lease_until = NULL
WHERE seq = ?1 AND lease = ?2 AND worker = ?4 AND status = 'running'"#;

const SET_CRASHES: &str = r#"UPDATE "jobs" SET crashes = ?2 WHERE seq = ?1"#;

/// Restores `started_at` to the last attempt that did start.
const UNCLAIM: &str = r#"
UPDATE "jobs"
SET status = 'pending', lease_until = NULL, worker = NULL,
    started_at = (SELECT started_at FROM "jobs__attempts" WHERE seq = ?1 ORDER BY lease DESC LIMIT 1)
WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

/// running → completed. The job is completed before its follow-ups are added, so that one of them may take its key.
pub(crate) fn complete(
    db: &Session<'_>,
    receipt: &Receipt,
    result: &str,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let started_at = attempts::started_at(db, receipt).as_millis();
    let now = db.now().as_millis();
    let changed = db.execute(COMPLETE, params![seq, token, now, started_at, receipt.attempt, result, worker])?;
    let written = end(db, changed, receipt, Outcome::Completed, None)?;
    if written == AttemptWrite::Done {
        if receipt.drops_steps {
            steps::delete_all(db, receipt.lease.job)?;
        }
        dependencies::parent_changed(db, receipt.lease.job)?;
        enqueue::enqueue(db, follow_ups)?;
    }
    Ok(written)
}

/// running → failed, or dead.
pub(crate) fn fail(db: &Session<'_>, receipt: &Receipt, failure: &AttemptFailure) -> Result<AttemptWrite> {
    let failed = FailedAttempt {
        job: receipt.lease.job,
        token: receipt.lease.token,
        worker: Some(receipt.lease.worker.as_str()),
        attempt: receipt.attempt,
        started_at: attempts::started_at(db, receipt),
        error: &failure.error,
        next: failure.next,
    };
    let changed = fail_job(db, &failed)?;
    if let Some(length) = receipt.group_hold.filter(|_| changed > 0) {
        gates::hold_group(db, receipt.lease.job, length)?;
    }
    end(db, changed, receipt, failure.outcome, Some(&failure.error))
}

/// running → pending, due after `delay`. The attempt does not count.
pub(crate) fn snooze(db: &Session<'_>, receipt: &Receipt, delay: Duration) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let scheduled_at = db.now().after(snooze_delay(delay)).as_millis();
    let started_at = attempts::started_at(db, receipt).as_millis();
    let changed = db.execute(SNOOZE, params![seq, token, scheduled_at, started_at, worker])?;
    end(db, changed, receipt, Outcome::Snoozed, None)
}

/// running → pending at the same position, for a guest that a shutdown interrupted.
pub(crate) fn requeue(db: &Session<'_>, receipt: &Receipt) -> Result<AttemptWrite> {
    requeue_with(db, receipt, None)
}

/// running → pending or dead, for an attempt interrupted by a worker crash.
pub(crate) fn crashed(db: &Session<'_>, verdict: &Verdict) -> Result<AttemptWrite> {
    let Verdict { receipt, error, crashes, .. } = verdict;
    let written = match verdict.failure() {
        Some(failure) => fail(db, receipt, &failure)?,
        None => requeue_with(db, receipt, Some(error))?,
    };
    if written == AttemptWrite::Done {
        db.execute(SET_CRASHES, (receipt.lease.job.seq(), crashes.0))?;
    }
    Ok(written)
}

fn requeue_with(db: &Session<'_>, receipt: &Receipt, error: Option<&str>) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(&receipt.lease);
    let started_at = attempts::started_at(db, receipt).as_millis();
    let changed = db.execute(REQUEUE, params![seq, token, started_at, worker])?;
    end(db, changed, receipt, Outcome::Requeued, error)
}

/// running → pending, as if the jobs had not been claimed. For guests that never started.
pub(crate) fn unclaim(db: &Session<'_>, leases: &[Lease]) -> Result<()> {
    leases.iter().try_for_each(|lease| db.execute(UNCLAIM, row::fence(lease)).map(drop))
}

/// Adds the attempt to the attempts table and to the trial of its version, unless its lease was lost. If the job was
/// cancelled, it is there already.
fn end(
    db: &Session<'_>,
    changed: usize,
    receipt: &Receipt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<AttemptWrite> {
    if changed == 0 {
        attempts::complete_cancelled(db, receipt)?;
        return Ok(AttemptWrite::LeaseLost);
    }
    attempts::add_receipt(db, receipt, outcome, error)?;
    db.tally().end(receipt, outcome, db.now());
    if let Some(attempt) = &receipt.trial {
        versions::count(db, receipt, attempt, outcome, error)?;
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
pub(crate) fn fail_job(db: &Session<'_>, failed: &FailedAttempt<'_>) -> Result<usize> {
    let status = failed.next.status();
    let completed_at = status.is_terminal().then_some(db.now());
    let changed = db.execute(
        FAIL,
        params![
            failed.job.seq(),
            failed.token,
            status.as_str(),
            failed.next.due(db.now()).map(Timestamp::as_millis),
            completed_at.map(Timestamp::as_millis),
            failed.started_at.as_millis(),
            failed.attempt,
            failed.error,
            failed.worker,
            db.now().as_millis(),
        ],
    )?;
    if changed > 0 && status.is_terminal() {
        incidents::job_died(db, failed.job)?;
        dependencies::parent_changed(db, failed.job)?;
    }
    Ok(changed)
}
