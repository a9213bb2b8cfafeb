//! Renews the leases of running attempts, and saves their log lines and progress.

use std::time::Duration;

use jobq_queue::{Job, Lease, Progress, StaleLease, Status, Timestamp};

use crate::table::Table;

impl Table {
    /// Extends leases and returns those that are no longer valid.
    pub fn renew(&mut self, leases: &[Lease], hold: Duration, now: Timestamp) -> Vec<StaleLease> {
        for lease in leases {
            self.change_held(lease, |row| row.job.lease_until = Some(now.after(hold)));
        }
        self.stale(leases)
    }

    /// Returns the running jobs, ordered by when their leases expire.
    pub fn running(&self) -> impl Iterator<Item = &Job> {
        self.indexes.running.iter().filter_map(|(_, job)| self.rows.get(job)).map(|row| &row.job)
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
