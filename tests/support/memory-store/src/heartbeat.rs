//! Renews the leases of running attempts, and saves their log lines and progress.

use jobq_queue::{
    ExternalAttempt, ExternalName, Job, Lease, Progress, RunningAttempt, StaleLease, Status, Timestamp, WorkerName,
};

use crate::table::Table;

impl Table {
    /// Extends leases and returns those that are no longer valid.
    pub fn renew(&mut self, leases: &[Lease], now: Timestamp) -> Vec<StaleLease> {
        for lease in leases {
            self.change_held(lease, |row| row.job.lease_until = Some(now.after(row.rules.lease)));
        }
        self.stale(leases)
    }

    /// Returns the running jobs, ordered by when their leases expire.
    pub fn running(&self) -> impl Iterator<Item = &Job> {
        self.indexes.running.iter().filter_map(|(_, job)| self.rows.get(job)).map(|row| &row.job)
    }

    /// Returns the running attempts, in the order in which their jobs were enqueued.
    pub fn running_attempts(&self, now: Timestamp) -> Vec<RunningAttempt> {
        let mut attempts = Vec::new();
        for job in self.running() {
            let Some(worker) = &job.worker else { continue };
            let Some(row) = self.rows.get(&job.reference) else { continue };
            let lease = Lease { job: job.reference, token: job.lease, worker: WorkerName::new(worker.as_str()) };
            let started_at = job.started_at.unwrap_or(now);
            let is_overdue = row.rules.is_overdue(started_at, job.timeout, now);
            let is_abandoned = is_overdue && row.rules.was_silent_at_deadline(started_at, job.timeout, job.lease_until);
            attempts.push(RunningAttempt { lease, is_overdue, is_abandoned });
        }
        attempts.sort_by_key(|attempt| attempt.lease.job);
        attempts
    }

    /// Returns the running attempts of the external worker that made the claim named `claim`.
    pub(crate) fn attempts_of_same_worker(&self, claim: &WorkerName, now: Timestamp) -> Vec<ExternalAttempt> {
        let Some(worker) = ExternalName::parse(claim.as_str()) else { return Vec::new() };
        let mut attempts = Vec::new();
        for job in self.running() {
            if job.worker.as_deref().and_then(ExternalName::parse) == Some(worker) {
                let age = now.since(job.started_at.unwrap_or(now));
                attempts.push(ExternalAttempt { job: job.reference, crashes: job.crashes, age });
            }
        }
        attempts.sort_by_key(|attempt| attempt.job);
        attempts
    }

    /// Returns the leases that are no longer valid.
    pub fn stale(&self, leases: &[Lease]) -> Vec<StaleLease> {
        let mut stale = Vec::new();
        for lease in leases {
            let status = self.rows.get(&lease.job).filter(|row| row.holds(lease)).map(|row| row.job.status);
            if status != Some(Status::Running) {
                stale.push(StaleLease { lease: lease.clone(), cancelled: status == Some(Status::Cancelled) });
            }
        }
        stale
    }

    /// Writes the log lines and progress of running attempts. A cancelled job still gets its log lines, because its
    /// guest runs until the worker notices the cancellation.
    pub fn save_progress(&mut self, progress: Vec<Progress>) {
        for Progress { lease, lines, progress } in progress {
            let Some(row) = self.rows.get_mut(&lease.job).filter(|row| row.holds(&lease)) else { continue };
            if matches!(row.job.status, Status::Running | Status::Cancelled) {
                row.history.log(lease.token, row.job.attempts.saturating_add(1), lines);
            }
            if row.job.status == Status::Running && progress.is_some() {
                row.job.progress = progress;
            }
        }
    }
}
