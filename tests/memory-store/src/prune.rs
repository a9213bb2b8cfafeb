//! Deletes finished jobs that are older than their retention.

use jobq_queue::policy::key::holds;
use jobq_queue::{Activities, JobRef, Pruned, Retention, Selected, Status, Timestamp, Usage};

use crate::table::Table;

impl Table {
    /// Deletes at most `limit` finished jobs that are older than their retention.
    pub fn prune(&mut self, retention: &Retention, limit: usize, now: Timestamp) -> Pruned {
        self.fold_activity(now);
        let old: Vec<JobRef> = self.old(retention, now).take(limit).collect();
        for job in &old {
            self.delete(*job);
        }
        Pruned { deleted: old.len(), more: old.len() == limit, ..Pruned::default() }
    }

    /// Returns the jobs that [`prune`](Self::prune) would delete if it had no limit.
    pub fn prunable(&self, retention: &Retention, now: Timestamp) -> Selected {
        self.selected(self.old(retention, now).collect())
    }

    /// Merges old periods of activity, and keeps what was consumed in them.
    fn fold_activity(&mut self, now: Timestamp) {
        let folded = self.activity.fold(now.before(Activities::KEPT));
        self.old_usage.extend(folded.iter().filter_map(Usage::of));
        self.old_usage.retain(|usage| usage.day >= now.before(Usage::KEPT));
    }

    fn old(&self, retention: &Retention, now: Timestamp) -> impl Iterator<Item = JobRef> {
        let kept = [
            (Status::Completed, retention.completed),
            (Status::Cancelled, retention.cancelled),
            (Status::Dead, retention.dead),
        ];
        kept.into_iter()
            .filter_map(move |(status, kept)| Some((status, now.before(kept?))))
            .flat_map(move |(status, horizon)| {
                let first = (status, None, JobRef::from_seq(i64::MIN));
                let last = (status, Some(horizon), JobRef::from_seq(i64::MAX));
                self.indexes.ended.range(first..=last).map(|(.., job)| *job)
            })
            .filter(|job| !self.is_awaited(*job) && !self.is_revivable(*job) && !self.is_readable(*job))
            .filter(move |job| {
                let job = &self.rows[job].job;
                job.key.is_none() || !holds(job.status, job.unique_until, now)
            })
    }
}
