//! Rescues jobs whose lease has expired or whose worker has died. They become failed or dead, or pending if their guest
//! never started.

use jobq_queue::policy::crash::{Lost, Verdict};
use jobq_queue::policy::lost_together::{self, Abandoned, RunningLease};
use jobq_queue::policy::retry::LossCause;
use jobq_queue::{Crash, JobRef, Lease, Outcome, Rescued, Status, Timestamp, Tries, WorkerName};

use crate::history::Row;
use crate::table::Table;

/// Tells [`Table::rescue`] which attempts to treat as lost.
#[derive(Clone, Copy, Debug)]
pub struct LostAttempts<'a> {
    /// The workers that are known to be dead. All of their attempts are lost.
    pub dead: &'a [WorkerName],
    /// The crashes that workers have recorded.
    pub crashes: &'a [(WorkerName, Crash)],
    /// If set, an attempt is also lost if its lease had expired by this time.
    pub expired_by: Option<Timestamp>,
    /// The maximum number of attempts to end.
    pub limit: usize,
}

impl Table {
    /// Ends lost attempts: first those whose lease has expired, then those of dead workers.
    ///
    /// `started` returns whether the guest of a lease may have started. `chance` returns a random number between 0 and
    /// 1 for the jitter of the backoff, and is called once for each attempt that ends as `lost`.
    pub fn rescue(
        &mut self,
        lost: LostAttempts<'_>,
        started: impl Fn(&Lease) -> bool,
        mut chance: impl FnMut() -> f64,
        now: Timestamp,
    ) -> Vec<Rescued> {
        let mut rescued = Vec::new();
        for Abandoned { job, has_neighbours } in self.lost(lost, now) {
            let Some(row) = self.rows.get(&job) else { continue };
            let worker = row.job.worker.as_deref().map(WorkerName::new);
            let cause = match &worker {
                Some(worker) if lost.dead.contains(worker) => LossCause::WorkerDied,
                _ => LossCause::LeaseExpired,
            };
            let crash = lost.crashes.iter().find(|(name, _)| Some(name) == worker.as_ref());
            let lease = worker.map(|worker| Lease { job, token: row.job.lease, worker });
            let is_started = lease.as_ref().is_none_or(&started);
            let result = match (lease, crash) {
                (Some(lease), _) if !is_started => self.rescue_unstarted(&lease),
                (_, Some((_, crash))) => self.rescue_crashed(job, |lost| crash.verdict(lost, now), now),
                (_, None) if has_neighbours => {
                    let spared = self.rescue_crashed(job, |lost| lost.spare(now), now);
                    spared.or_else(|| self.fail_as_lost(job, cause, chance(), now))
                }
                (_, None) => self.fail_as_lost(job, cause, chance(), now),
            };
            if let Some(result) = result {
                rescued.push(result);
            }
        }
        rescued
    }

    fn lost(&self, lost: LostAttempts<'_>, now: Timestamp) -> Vec<Abandoned> {
        let mut leases = Vec::new();
        let mut of_dead = Vec::new();
        for &(until, job) in &self.indexes.running {
            let Some(row) = self.rows.get(&job) else { continue };
            let is_expired = lost.expired_by.is_some_and(|expired_by| row.rules.is_expired(until, expired_by, now));
            if !is_expired && lost.dead.iter().any(|dead| Some(dead.as_str()) == row.job.worker.as_deref()) {
                of_dead.push(Abandoned { job, has_neighbours: false });
            }
            leases.push(RunningLease {
                job,
                worker: row.job.worker.clone(),
                until,
                length: row.rules.lease,
                is_expired,
            });
        }
        lost_together::to_rescue(&leases, now).into_iter().chain(of_dead).take(lost.limit).collect()
    }

    fn rescue_unstarted(&mut self, lease: &Lease) -> Option<Rescued> {
        let job = &self.rows.get(&lease.job)?.job;
        let id = job.id.clone();
        let job_type = job.job_type.clone();
        let worker = job.worker.clone();
        self.unclaim(std::slice::from_ref(lease));
        Some(Rescued { id, job_type, worker, status: Status::Pending, crash_error: None })
    }

    fn rescue_crashed(
        &mut self,
        job: JobRef,
        judge: impl FnOnce(&Lost) -> Option<Verdict>,
        now: Timestamp,
    ) -> Option<Rescued> {
        let Row { job: row, rules, .. } = self.rows.get(&job)?;
        let lost = Lost {
            job,
            token: row.lease,
            id: row.id.clone(),
            job_type: row.job_type.clone(),
            worker: row.worker.clone(),
            attempts: row.attempts,
            max_attempts: row.max_attempts,
            started_at: row.started_at,
            scheduled_at: row.scheduled_at,
            crashes: row.crashes,
            rules: rules.clone(),
        };
        let verdict = judge(&lost)?;
        self.crashed(&verdict, now);
        Some(lost.rescued(verdict.status(), Some(verdict.error)))
    }

    fn fail_as_lost(&mut self, job: JobRef, cause: LossCause, chance: f64, now: Timestamp) -> Option<Rescued> {
        let job_type = &self.rows.get(&job)?.job.job_type;
        self.activity.end_without_receipt(job_type, Outcome::Lost, now);
        self.change(job, |row| {
            let error = cause.error(row.job.worker.as_deref());
            let forgiven = row.forgiven();
            let counted = row.history.attempts.iter().filter(|attempt| attempt.attempt > forgiven);
            let earlier: Vec<Outcome> = counted.map(|attempt| attempt.outcome).collect();
            row.end_attempt_without_receipt(Outcome::Lost, Some(error.clone()), now);
            row.job.attempts = row.job.attempts.saturating_add(1);
            let job = &row.job;
            let tries = Tries {
                attempt: job.attempts,
                forgiven,
                max_attempts: job.max_attempts,
                earlier: &earlier,
                warm: false,
            };
            let next = row.rules.of_type.retry.after_failure(Outcome::Lost, tries, None, chance);
            row.job.started_at = row.job.started_at.or(Some(now));
            row.fail(error, next, now);
            let job = &row.job;
            let id = job.id.clone();
            let job_type = job.job_type.clone();
            let worker = job.worker.clone();
            Rescued { id, job_type, worker, status: job.status, crash_error: None }
        })
    }
}
