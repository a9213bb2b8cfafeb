//! Deletes jobs on an operator's request, with their attempts and logs.

use jobq_queue::policy::dependency::CHILDREN_WAIT;
use jobq_queue::policy::wait::CREATOR_REMAINS;
use jobq_queue::{Deleted, JobRef, Status};

use crate::table::Table;

impl Table {
    /// Deletes each job in `jobs` whose status is in `from`, unless it is running or another job still needs it.
    pub fn delete_many(&mut self, jobs: &[JobRef], from: &[Status]) -> Deleted {
        let mut deleted = Deleted::default();
        let awaited: Vec<JobRef> =
            jobs.iter().copied().filter(|job| self.rows.contains_key(job) && self.is_awaited(*job)).collect();
        let readable: Vec<JobRef> = jobs
            .iter()
            .copied()
            .filter(|job| self.rows.contains_key(job) && self.has_unfinished_creator(*job))
            .collect();
        for job in jobs {
            let status = self.rows.get(job).map(|row| row.job.status);
            if !status.is_some_and(|status| status != Status::Running && from.contains(&status)) {
                deleted.gone += 1;
            } else if awaited.contains(job) {
                deleted.kept += 1;
                deleted.obstacles.insert(CHILDREN_WAIT.to_owned());
            } else if readable.contains(job) {
                deleted.kept += 1;
                deleted.obstacles.insert(CREATOR_REMAINS.to_owned());
            } else {
                self.delete(*job);
                deleted.deleted += 1;
            }
        }
        deleted
    }
}
