//! Rescues jobs whose lease has expired or whose worker has died. They become failed or dead, or pending if the guest
//! is known not to have started. After a crash, [`Crash::verdict`](crate::Crash::verdict) decides.
//!
//! Only the [rules](crate::AttemptRules) that the claim stored decide, so every daemon ends an attempt in the same way.
//!
//! [`Evidence::gather`] reads the table and the worker files without a write lock. [`rescue`] then writes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::attempts::{self, Interrupted};
use super::end_attempt::{self, FailedAttempt};
use super::{resumed, rules_column};
use crate::liveness::worker_file::Notes;
use crate::liveness::workers::{StoppedWorker, Workers};
use crate::ops::fleet::daemons;
use crate::ops::indexes::from_index;
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::crash::Lost;
use crate::policy::lost_together::{self, RunningLease};
use crate::policy::retry::LossCause;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{AttemptWrite, Daemon, JobRef, Lease, Outcome, Rescued, Status, Timestamp, Tries, WorkerName};

/// Fails if a command such as `CREATE INDEX` has locked a table that heartbeats write to. Waiting could deadlock.
const CHECK_TABLES: Sql =
    sql!(r#"{postgres: LOCK TABLE "jobs", "jobs__logs", "jobs__commits" IN ROW EXCLUSIVE MODE NOWAIT}"#);

/// Reads the lease of every running job, in the order in which the leases end. This is cheap because the daemons' slots
/// and prefetching bound the number of such jobs.
const LEASES: Sql = sql!(
    "SELECT seq, worker, lease_until, rules",
    from_index!(running),
    not_set_aside!(),
    "ORDER BY {sqlite: ifnull(lease_until, 0)} {postgres: lease_until NULLS FIRST}, seq"
);

/// Locks and lists those of the jobs in `$1` that are still running. Rows that another transaction has locked are left
/// for the next rescue.
const LOCK_RUNNING: Sql = sql!(
    r#"
    SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes, rules, lease_until
    FROM "jobs" WHERE seq = ANY ($1) AND status = 'running'
    {postgres: ORDER BY lease_until NULLS FIRST, seq FOR NO KEY UPDATE SKIP LOCKED}"#
);

const LOCK_OF_WORKER: Sql = sql!(
    "SELECT seq, lease, id, type, worker, attempts, max_attempts, started_at, scheduled_at, crashes, rules",
    from_index!(running),
    not_set_aside!(),
    "AND worker = $1
     ORDER BY {sqlite: ifnull(lease_until, 0)} {postgres: lease_until NULLS FIRST}, seq LIMIT $2
     {postgres: FOR NO KEY UPDATE SKIP LOCKED}"
);

const HOLDS_JOBS: Sql = sql!("SELECT 1", from_index!(running), "AND worker = $1 LIMIT 1");

/// What the workers' lock files show about which workers have stopped and which attempts they had started.
#[derive(Debug)]
pub(crate) struct Evidence {
    /// A lease has expired if it ended by this time. With `None`, only dead workers lose their jobs.
    expired_by: Option<Timestamp>,
    /// The jobs whose lease had expired, in the order in which the leases ended.
    expired: Vec<JobRef>,
    /// Those of `expired` that an external worker has lost together with others.
    with_neighbours: BTreeSet<JobRef>,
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
        expired_by: Option<Timestamp>,
    ) -> Result<Option<Self>> {
        tx.execute(CHECK_TABLES, &[]).await?;
        let mut evidence = Self {
            expired_by,
            expired: Vec::new(),
            with_neighbours: BTreeSet::new(),
            stopped: BTreeMap::new(),
            notes: HashMap::new(),
        };
        for worker in stopped {
            match leftover(tx, worker.name(), worker.is_dead).await? {
                Leftover::Nothing => worker.remove_file(),
                Leftover::Unknown => {}
                Leftover::Announcement | Leftover::Jobs => evidence.add(worker),
            }
        }

        if expired_by.is_some() {
            evidence.add_expired(tx, workers).await?;
        }

        if evidence.expired.is_empty() && evidence.stopped.is_empty() {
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

    /// Adds the jobs whose lease has expired, and the notes of their workers.
    async fn add_expired(&mut self, tx: &dyn Tx, workers: &Workers) -> Result<()> {
        let leases = tx.all(LEASES, &[], |row| self.read_lease(row, tx.now())).await?;
        for abandoned in lost_together::to_rescue(&leases, tx.now()) {
            self.expired.push(abandoned.job);
            if abandoned.has_neighbours {
                self.with_neighbours.insert(abandoned.job);
            }
        }
        for lease in leases.into_iter().filter(|lease| lease.is_expired) {
            if let Some(worker) = lease.worker
                && !self.notes.contains_key(&worker)
                && let Some(notes) = workers.notes_of(&worker)
            {
                self.notes.insert(worker, notes);
            }
        }
        Ok(())
    }

    fn read_lease(&self, row: &dyn Row, now: Timestamp) -> Result<RunningLease> {
        let rules = rules_column::read(row)?;
        let until = row.get("lease_until")?;
        let is_expired = self.expired_by.is_some_and(|expired_by| rules.is_expired(until, expired_by, now));
        Ok(RunningLease { job: row.get("seq")?, worker: row.get("worker")?, until, length: rules.lease, is_expired })
    }

    /// Locks those of `jobs` whose lease is still expired. The others have been renewed or ended since they were read.
    async fn lock_expired(&self, tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<Lost>> {
        let read_if_expired =
            |row: &dyn Row| if self.read_lease(row, tx.now())?.is_expired { read(row).map(Some) } else { Ok(None) };
        Ok(tx.all(LOCK_RUNNING, &[&jobs], read_if_expired).await?.into_iter().flatten().collect())
    }
}

#[derive(Debug, Default)]
pub(crate) struct Rescue {
    pub(crate) rescued: Vec<Rescued>,
    /// The stopped workers that have nothing left to rescue.
    pub(crate) finished: BTreeSet<String>,
}

/// Ends up to `limit` attempts: first those whose lease has expired, then those of dead workers.
pub(crate) async fn rescue(tx: &dyn Tx, evidence: &Evidence, limit: usize) -> Result<Rescue> {
    let mut rescue = Rescue::default();
    let try_to_end = async |lost: Lost| set_aside::one(tx, "rescue it", lost.job, end(tx, evidence, lost)).await;
    let mut expired = evidence.expired.as_slice();
    while !expired.is_empty() && rescue.rescued.len() < limit {
        let (batch, rest) = expired.split_at(expired.len().min(limit - rescue.rescued.len()));
        for lost in evidence.lock_expired(tx, batch).await? {
            if let Some(rescued) = try_to_end(lost).await?.flatten() {
                rescue.rescued.push(rescued);
            }
        }
        expired = rest;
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
async fn end(tx: &dyn Tx, evidence: &Evidence, lost: Lost) -> Result<Option<Rescued>> {
    let worker = lost.worker.as_deref().unwrap_or_default();
    let notes = evidence.notes.get(worker);
    if notes.is_some_and(|notes| !notes.has((lost.job.seq(), lost.token))) {
        let lease = Lease { job: lost.job, token: lost.token, worker: WorkerName::new(worker) };
        end_attempt::unclaim(tx, &[lease]).await?;
        return Ok(Some(lost.rescued(Status::Pending, None)));
    }

    let verdict = match notes.and_then(|notes| notes.crash) {
        Some(crash) => crash.verdict(&lost, tx.now()),
        None if evidence.with_neighbours.contains(&lost.job) => lost.spare(tx.now()),
        None => None,
    };
    if let Some(verdict) = verdict {
        if end_attempt::crashed(tx, &verdict).await? != AttemptWrite::Done {
            return Ok(None);
        }
        return Ok(Some(lost.rescued(verdict.status(), Some(verdict.error))));
    }

    let is_dead = evidence.stopped.get(worker) == Some(&true);
    let cause = if is_dead { LossCause::WorkerDied } else { LossCause::LeaseExpired };
    Ok(fail(tx, &lost, cause).await?.map(|status| lost.rescued(status, None)))
}

async fn fail(tx: &dyn Tx, lost: &Lost, cause: LossCause) -> Result<Option<Status>> {
    let Lost { job, token, ref job_type, attempts, max_attempts, started_at, .. } = *lost;
    let policy = &lost.rules.of_type.retry;
    let attempt = attempts.saturating_add(1);
    let error = cause.error(lost.worker.as_deref());
    let forgiven = resumed::of_job(tx, job).await?.forgiven;
    let earlier = if policy.by_outcome.is_empty() { Vec::new() } else { attempts::outcomes(tx, job, forgiven).await? };
    let tries = Tries { attempt, forgiven, max_attempts, earlier: &earlier, warm: false };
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
        rules: rules_column::read(row)?,
    })
}
