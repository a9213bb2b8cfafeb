//! Rescues jobs whose lease has expired, or whose worker on this host has died. They become failed or dead, or pending
//! if the guest is known not to have started. After a crash, [`Crash::verdict`](crate::Crash::verdict) decides.
//!
//! Any daemon may run this. Locked rows are skipped until the next run.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio_postgres::Row;

use super::attempts::NewAttempt;
use super::end_attempt::FailedAttempt;
use super::{attempts, end_attempt};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::Workers;
use crate::policy::crash::Lost;
use crate::policy::retry::LossCause;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::postgres::fleet::daemons;
use crate::{AttemptWrite, Crashes, Daemon, Lease, Outcome, Rescued, RetryPolicies, Status, Tries, WorkerName};

/// There are as many running jobs as the daemons have slots and have claimed ahead. No daemon grants a lease that ends after `$2`:
/// the clock was ahead then, and has been set back.
const EXPIRED: &str = r#"
SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes FROM "jobs"
WHERE status = 'running' AND lease >= 0 AND (lease_until IS NULL OR lease_until <= $1 OR lease_until > $2)
ORDER BY lease_until NULLS FIRST LIMIT $3 FOR NO KEY UPDATE SKIP LOCKED"#;

/// The same for the jobs of dead workers.
const OF_DEAD: &str = r#"
SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes FROM "jobs"
WHERE status = 'running' AND lease >= 0 AND worker = ANY($1) ORDER BY lease_until NULLS FIRST LIMIT $2 FOR NO KEY UPDATE SKIP LOCKED"#;

/// The stopped workers that hold no job. Without proof of its death, a worker may live under another kernel, and announce itself.
const FINISHED: &str = r#"
SELECT name FROM unnest($1::text[], $2::boolean[]) AS stopped (name, is_dead)
WHERE NOT EXISTS (SELECT 1 FROM "jobs" WHERE status = 'running' AND lease >= 0 AND worker = name)
  AND (is_dead OR NOT EXISTS (SELECT 1 FROM "jobs__daemons" WHERE worker = name AND seen_at > $3))"#;

/// What to look for.
pub(crate) struct Search {
    pub(crate) policies: Arc<RetryPolicies>,
    pub(crate) workers: Arc<Workers>,
    /// Workers of this host that have stopped, and whether they are proved dead.
    pub(crate) stopped: Vec<(String, bool)>,
    /// The longest lease that a daemon grants, if expired ones count.
    pub(crate) max_lease: Option<Duration>,
    /// Leases that have expired since belong to workers that may have waited for the server as this call did.
    pub(crate) asked: Instant,
    pub(crate) limit: usize,
}

/// What a rescue did.
pub(crate) struct Rescue {
    /// The attempts that it ended.
    pub(crate) rescued: Vec<Rescued>,
    /// Stopped workers that have nothing left to rescue.
    pub(crate) finished: Vec<String>,
}

/// Ends at most `limit` attempts, the oldest leases first.
pub(crate) async fn rescue(db: &Session, search: &Search) -> Result<Rescue> {
    let mut rescued = Vec::new();
    if let Some(max_lease) = search.max_lease {
        let (horizon, ahead) = (db.now().before(search.asked.elapsed()), db.now().after(max_lease));
        let expired = db.all(EXPIRED, &[&horizon, &ahead, &row::number(search.limit)], read).await?;
        end(db, search, expired, LossCause::LeaseExpired, &mut rescued).await?;
    }
    let dead: Vec<&str> = search.stopped.iter().filter(|(_, is_dead)| *is_dead).map(|(name, _)| &**name).collect();
    if !dead.is_empty() {
        let limit = row::number(search.limit.saturating_sub(rescued.len()));
        let lost = db.all(OF_DEAD, &[&dead, &limit], read).await?;
        end(db, search, lost, LossCause::WorkerDied, &mut rescued).await?;
    }
    let mut finished = Vec::new();
    if !search.stopped.is_empty() {
        let (names, are_dead): (Vec<&str>, Vec<bool>) =
            search.stopped.iter().map(|(name, dead)| (&**name, dead)).unzip();
        let seen_since = db.now().before(Daemon::SILENT);
        finished = db.all(FINISHED, &[&names, &are_dead, &seen_since], |found| row::text(found, 0)).await?;
        for worker in &finished {
            daemons::retire(db, worker).await?;
        }
    }
    Ok(Rescue { rescued, finished })
}

/// Whether a running job is leased to this worker.
pub(crate) async fn holds_jobs(db: &Session, worker: &str) -> Result<bool> {
    Ok(!db.all(OF_DEAD, &[&[worker].as_slice(), &1_i64], |_| Ok(())).await?.is_empty())
}

/// Ends attempts: lost, or released if the guest is proved not to have started.
async fn end(
    db: &Session,
    search: &Search,
    attempts: Vec<Lost>,
    cause: LossCause,
    rescued: &mut Vec<Rescued>,
) -> Result<()> {
    let notes = StartNotes::of(&search.workers);
    for lost in attempts {
        let crash = notes.inspect(lost.worker.as_deref(), |notes| notes.crash).flatten();
        let status = if notes.exclude(lost.worker.as_deref(), (lost.job.seq(), lost.token)) {
            let worker = WorkerName::new(lost.worker.as_deref().unwrap_or_default());
            end_attempt::unclaim(db, &[Lease { job: lost.job, token: lost.token, worker }]).await?;
            Some(Status::Pending)
        } else if let Some(verdict) = crash.and_then(|crash| crash.verdict(&lost, &search.policies, db.now())) {
            if end_attempt::crashed(db, &verdict).await? == AttemptWrite::Done {
                rescued.push(lost.rescued(verdict.status(), Some(verdict.error)));
            }
            continue;
        } else {
            fail(db, &search.policies, &lost, cause).await?
        };
        if let Some(status) = status {
            rescued.push(lost.rescued(status, None));
        }
    }
    Ok(())
}

async fn fail(db: &Session, policies: &RetryPolicies, lost: &Lost, cause: LossCause) -> Result<Option<Status>> {
    let error = cause.error(lost.worker.as_deref());
    let started_at = lost.started_at.unwrap_or(db.now());
    let (job, token) = (lost.job, lost.token);
    let mut attempt = NewAttempt::without_receipt(job, token, lost.attempts, Outcome::Lost, started_at, db.now());
    attempt.error = Some(&error);
    let policy = policies.of(&lost.job_type);
    let earlier = if policy.by_outcome.is_empty() { Vec::new() } else { attempts::outcomes(db, job).await? };
    let tries = Tries { attempt: attempt.attempt, max_attempts: lost.max_attempts, earlier: &earlier };
    let next = policy.after_failure(Outcome::Lost, tries, None, fastrand::f64());
    let failed = FailedAttempt { job, token, worker: None, attempt: attempt.attempt, started_at, error: &error, next };
    if end_attempt::fail_job(db, &failed).await? == 0 {
        return Ok(None);
    }
    attempts::add(db, &attempt).await?;
    db.tally().end_without_receipt(&lost.job_type, Outcome::Lost, db.now());
    Ok(Some(next.status()))
}

fn read(found: &Row) -> Result<Lost> {
    Ok(Lost {
        job: row::reference(found, 0)?,
        token: found.try_get(1)?,
        id: row::id(found, 2)?,
        job_type: row::text(found, 3)?,
        worker: row::optional_text(found, 4)?,
        attempts: row::u32(found, 5)?,
        max_attempts: row::optional_u32(found, 6)?,
        started_at: row::optional_instant(found, 7)?,
        scheduled_at: row::instant(found, 8)?,
        crashes: Crashes(row::u32(found, 9)?),
    })
}
