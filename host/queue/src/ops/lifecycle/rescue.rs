//! Rescues jobs whose lease has expired or whose worker has died. They become failed or dead, or pending if the guest
//! is known not to have started. After a crash, [`Crash::verdict`](crate::Crash::verdict) decides.
//!
//! [`Evidence::gather`] reads the table and the worker files without a write lock. [`rescue`] then writes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use super::attempts::{self, Interrupted};
use super::end_attempt::{self, FailedAttempt};
use crate::liveness::worker_file::Notes;
use crate::liveness::workers::{StoppedWorker, Workers};
use crate::ops::fleet::daemons;
use crate::ops::indexes::from_index;
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::crash::Lost;
use crate::policy::retry::LossCause;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{AttemptWrite, Daemon, Lease, Outcome, Rescued, RetryPolicies, Status, Timestamp, Tries, WorkerName};

/// Finds up to `$3` running jobs whose lease counts as expired: it has no end, ended by `$1`, or ends after `$2`. No
/// daemon grants a lease that lasts beyond `$2`, so such a lease must date from before the clock was set back.
///
/// This reads all running jobs, which is cheap because the daemons' slots and prefetching bound their number.
const EXPIRED: Sql = sql!(
    "SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes",
    from_index!(running),
    not_set_aside!(),
    "AND (lease_until IS NULL OR lease_until <= $1 OR lease_until > $2)
     ORDER BY {sqlite: ifnull(lease_until, 0)} {postgres: lease_until NULLS FIRST}, seq LIMIT $3"
);

/// Locks and lists up to `$3` running jobs whose lease has no end, ended by `$1`, or ends after `$2`. Rows that another
/// transaction has locked are left for the next rescue.
const LOCK_EXPIRED: Sql = sql!(
    "SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes",
    from_index!(running),
    not_set_aside!(),
    "AND (lease_until IS NULL OR lease_until <= $1 OR lease_until > $2)
     ORDER BY {sqlite: ifnull(lease_until, 0)} {postgres: lease_until NULLS FIRST}, seq LIMIT $3
     {postgres: FOR NO KEY UPDATE SKIP LOCKED}"
);

const LOCK_OF_WORKER: Sql = sql!(
    "SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes",
    from_index!(running),
    not_set_aside!(),
    "AND worker = $1
     ORDER BY {sqlite: ifnull(lease_until, 0)} {postgres: lease_until NULLS FIRST}, seq LIMIT $2
     {postgres: FOR NO KEY UPDATE SKIP LOCKED}"
);

const HOLDS_JOBS: Sql = sql!("SELECT 1", from_index!(running), "AND worker = $1 LIMIT 1");

/// Which leases count as expired.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Expiry {
    /// A lease has expired if it ended by this time.
    pub(crate) horizon: Timestamp,
    /// A lease also counts as expired if it ends more than this long from now, because the clock must have been set
    /// back.
    pub(crate) max_lease: Duration,
}

/// What the workers' lock files show about which workers have stopped and which attempts they had started.
#[derive(Debug)]
pub(crate) struct Evidence {
    expiry: Option<Expiry>,
    /// The stopped workers that still have running jobs or a row in the daemons table. The value is `true` if the
    /// worker is known to be dead.
    stopped: BTreeMap<String, bool>,
    /// What each worker has recorded in its lock file, such as the attempts that it has started.
    notes: HashMap<String, Notes>,
}

impl Evidence {
    /// Collects the evidence, or returns `None` if there is nothing to rescue. The caller must have locked the files of
    /// the `stopped` workers before it began `tx`, so that `tx` sees each dead worker's last write.
    pub(crate) async fn gather(
        tx: &dyn Tx,
        workers: &Workers,
        stopped: &[StoppedWorker],
        expiry: Option<Expiry>,
        limit: usize,
    ) -> Result<Option<Self>> {
        let mut evidence = Self { expiry, stopped: BTreeMap::new(), notes: HashMap::new() };
        for worker in stopped {
            match leftover(tx, worker.name(), worker.is_dead).await? {
                Leftover::Nothing => worker.remove_file(),
                Leftover::Unknown => {}
                Leftover::Announcement | Leftover::Jobs => evidence.add(worker),
            }
        }

        let expired = evidence.expired(tx, EXPIRED, limit).await?;
        for worker in expired.iter().filter_map(|lost| lost.worker.as_ref()) {
            if !evidence.notes.contains_key(worker)
                && let Some(notes) = workers.notes_of(worker)
            {
                evidence.notes.insert(worker.clone(), notes);
            }
        }

        if expired.is_empty() && evidence.stopped.is_empty() {
            return Ok(None);
        }
        Ok(Some(evidence))
    }

    /// Adds a stopped worker to the evidence. A dead worker whose lock file can't be read is left for a later rescue.
    fn add(&mut self, worker: &StoppedWorker) {
        if worker.is_dead {
            let notes = match worker.notes() {
                Ok(notes) => notes,
                Err(error) => {
                    tracing::warn!("cannot read what the dead worker `{}` had started: {error}", worker.name());
                    return;
                }
            };
            self.notes.insert(worker.name().to_owned(), notes);
        }
        self.stopped.insert(worker.name().to_owned(), worker.is_dead);
    }

    async fn expired(&self, tx: &dyn Tx, sql: Sql, limit: usize) -> Result<Vec<Lost>> {
        let Some(Expiry { horizon, max_lease }) = self.expiry else { return Ok(Vec::new()) };
        tx.all(sql, &[&horizon, &tx.now().after(max_lease), &limit], read).await
    }
}

#[derive(Debug, Default)]
pub(crate) struct Rescue {
    pub(crate) rescued: Vec<Rescued>,
    /// The stopped workers that have nothing left to rescue.
    pub(crate) finished: BTreeSet<String>,
}

/// Ends up to `limit` attempts: first those whose lease has expired, then those of dead workers.
pub(crate) async fn rescue(tx: &dyn Tx, policies: &RetryPolicies, evidence: &Evidence, limit: usize) -> Result<Rescue> {
    let mut rescue = Rescue::default();
    let try_to_end =
        async |lost: Lost| set_aside::one(tx, "rescue it", lost.job, end(tx, policies, evidence, lost)).await;
    for lost in evidence.expired(tx, LOCK_EXPIRED, limit).await? {
        if let Some(rescued) = try_to_end(lost).await?.flatten() {
            rescue.rescued.push(rescued);
        }
    }
    for (worker, &is_dead) in &evidence.stopped {
        if is_dead {
            for lost in tx.all(LOCK_OF_WORKER, &[worker, &(limit - rescue.rescued.len())], read).await? {
                if let Some(rescued) = try_to_end(lost).await?.flatten() {
                    rescue.rescued.push(rescued);
                }
            }
        }
        if matches!(leftover(tx, worker, is_dead).await?, Leftover::Nothing | Leftover::Announcement) {
            daemons::retire(tx, worker).await?;
            rescue.finished.insert(worker.clone());
        }
    }
    Ok(rescue)
}

/// Returns whether a running job is leased to this worker.
pub(crate) async fn holds_jobs(tx: &dyn Tx, worker: &str) -> Result<bool> {
    tx.exists(HOLDS_JOBS, &[&worker]).await
}

/// What a stopped worker has left behind.
enum Leftover {
    Nothing,
    /// The worker has no jobs, but still has a row in the daemons table.
    Announcement,
    Jobs,
    /// The worker's lock file was written under another boot or kernel, so it doesn't prove that the worker is dead.
    /// The worker's jobs are rescued only once their leases expire.
    Unknown,
}

async fn leftover(tx: &dyn Tx, worker: &str, is_dead: bool) -> Result<Leftover> {
    let holds_jobs = holds_jobs(tx, worker).await?;
    let silent_for = daemons::seen_at(tx, worker).await?.map(|seen_at| tx.now().since(seen_at));
    let may_live = !is_dead && (holds_jobs || silent_for.is_some_and(|silent_for| silent_for < Daemon::SILENT));
    let leftover = if may_live {
        Leftover::Unknown
    } else if holds_jobs {
        Leftover::Jobs
    } else if silent_for.is_some() {
        Leftover::Announcement
    } else {
        Leftover::Nothing
    };
    Ok(leftover)
}

/// Ends a lost attempt: unclaims the job if it never started, applies the crash rules if its worker crashed, and fails
/// it otherwise. Returns `None` if the lease has ended in the meantime.
async fn end(tx: &dyn Tx, policies: &RetryPolicies, evidence: &Evidence, lost: Lost) -> Result<Option<Rescued>> {
    let worker = lost.worker.as_deref().unwrap_or_default();
    let notes = evidence.notes.get(worker);
    if notes.is_some_and(|notes| !notes.has((lost.job.seq(), lost.token))) {
        end_attempt::unclaim(tx, &Lease { job: lost.job, token: lost.token, worker: WorkerName::new(worker) }).await?;
        return Ok(Some(lost.rescued(Status::Pending, None)));
    }

    if let Some(crash) = notes.and_then(|notes| notes.crash)
        && let Some(verdict) = crash.verdict(&lost, policies, tx.now())
    {
        if end_attempt::crashed(tx, &verdict).await? != AttemptWrite::Done {
            return Ok(None);
        }
        return Ok(Some(lost.rescued(verdict.status(), Some(verdict.error))));
    }

    let is_dead = evidence.stopped.get(worker) == Some(&true);
    let cause = if is_dead { LossCause::WorkerDied } else { LossCause::LeaseExpired };
    Ok(fail(tx, policies, &lost, cause).await?.map(|status| lost.rescued(status, None)))
}

async fn fail(tx: &dyn Tx, policies: &RetryPolicies, lost: &Lost, cause: LossCause) -> Result<Option<Status>> {
    let Lost { job, token, ref job_type, attempts, max_attempts, started_at, .. } = *lost;
    let policy = policies.of(job_type);
    let attempt = attempts.saturating_add(1);
    let error = cause.error(lost.worker.as_deref());
    let earlier = if policy.by_outcome.is_empty() { Vec::new() } else { attempts::outcomes(tx, job).await? };
    let tries = Tries { attempt, max_attempts, earlier: &earlier };
    let next = policy.after_failure(Outcome::Lost, tries, None, fastrand::f64());

    let failed = FailedAttempt {
        job,
        token,
        worker: None,
        attempt,
        started_at: started_at.unwrap_or(tx.now()),
        error: &error,
        next,
    };
    if !failed.update_job(tx).await? {
        return Ok(None);
    }
    Interrupted { job, job_type, token, attempts, started_at }.add(tx, Outcome::Lost, Some(&error)).await?;
    Ok(Some(next.status()))
}

fn read(row: &dyn Row) -> Result<Lost> {
    Ok(Lost {
        job: row.get("seq")?,
        token: row.get("lease")?,
        id: row.get("id")?,
        job_type: row.get("type")?,
        worker: row.get("worker")?,
        attempts: row.get("attempts")?,
        max_attempts: row.get("max_attempts")?,
        started_at: row.get("started_at")?,
        scheduled_at: row.get("scheduled_at")?,
        crashes: row.get("crashes")?,
    })
}
