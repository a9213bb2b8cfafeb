//! Deletes jobs by request, with their attempts and logs.

use jobq_queue::policy::dependency::CHILDREN_WAIT;
use jobq_queue::{Deleted, JobRef, Status};

use crate::table::Table;

impl Table {
    /// Deletes every job of `jobs` that is in one of the states `from` and not running.
    pub fn delete_many(&mut self, jobs: &[JobRef], from: &[Status]) -> Deleted {
        let mut deleted = Deleted::default();
        let awaited: Vec<JobRef> =
            jobs.iter().copied().filter(|job| self.rows.contains_key(job) && self.is_awaited(*job)).collect();
        for job in jobs {
            let status = self.rows.get(job).map(|row| row.job.status);
            if !status.is_some_and(|status| status != Status::Running && from.contains(&status)) {
                deleted.gone += 1;
            } else if awaited.contains(job) {
                deleted.kept += 1;
                deleted.obstacles.insert(CHILDREN_WAIT.to_owned());
            } else {
                self.delete(*job);
                deleted.deleted += 1;
            }
        }
        deleted
    }
}
