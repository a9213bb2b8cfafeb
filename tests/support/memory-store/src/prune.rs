//! Deletes finished jobs that are older than their retention.

use jobq_queue::{Activities, JobRef, Pruned, RetentionByType, Selected, Status, Timestamp, Usage};

use crate::table::{Table, holds};

impl Table {
    /// Deletes at most `limit` finished jobs that are older than their retention.
    pub fn prune(&mut self, retention: &RetentionByType, limit: usize, now: Timestamp) -> Pruned {
        self.fold_activity(now);
        let old: Vec<JobRef> = self.old(retention, now).take(limit).collect();
        for job in &old {
            self.delete(*job);
        }
        Pruned { deleted: old.len(), more: old.len() == limit, ..Pruned::default() }
    }

    /// Returns the jobs that [`prune`](Self::prune) would delete if it had no limit.
    pub fn prunable(&self, retention: &RetentionByType, now: Timestamp) -> Selected {
        self.selected(self.old(retention, now).collect())
    }

    /// Merges old periods of activity, and keeps what was consumed in them.
    fn fold_activity(&mut self, now: Timestamp) {
        let horizon = now.before(Activities::KEPT);
        for period in std::mem::take(&mut self.activity).into_periods() {
            let start = if period.start < horizon { Activities::BEGINNING } else { period.start };
            if start != period.start {
                self.old_usage.extend(Usage::of(&period));
            }
            self.activity.count(start, &period.job_type, |sum| sum.merge(&period.activity));
        }
        self.old_usage.retain(|usage| usage.day >= now.before(Usage::KEPT));
    }

    fn old(&self, retention: &RetentionByType, now: Timestamp) -> impl Iterator<Item = JobRef> {
        let is_old = move |job: &JobRef| {
            let job = &self.rows[job].job;
            let kept = retention.of(&job.job_type).of(job.status);
            kept.is_some_and(|kept| job.completed_at <= Some(now.before(kept)))
        };
        [Status::Completed, Status::Cancelled, Status::Dead]
            .into_iter()
            .flat_map(move |status| {
                let first = (status, None, JobRef::from_seq(i64::MIN));
                let last = (status, Some(now), JobRef::from_seq(i64::MAX));
                self.indexes.ended.range(first..=last).map(|(.., job)| *job)
            })
            .filter(is_old)
            .filter(|job| !self.is_awaited(*job) && !self.is_revivable(*job) && !self.is_readable(*job))
            .filter(move |job| {
                let job = &self.rows[job].job;
                job.key.is_none() || !holds(job.status, job.unique_until, now)
            })
    }
}
