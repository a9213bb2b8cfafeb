//! Cancels jobs on an operator's request.

use jobq_queue::policy::wait::{abandoned_error, orphaned_error};
use jobq_queue::{BulkResult, Cancelled, CancelledBy, Cascade, Event, Id, Job, JobRef, Outcome, Status, Timestamp};

use crate::table::Table;

impl Table {
    /// Cancels a pending, failed or running job. A running attempt ends with the outcome `cancelled`.
    pub fn cancel(&mut self, id: &Id, cascade: Cascade, now: Timestamp) -> Cancelled {
        let Some(job) = self.indexes.of_id(id) else { return Cancelled::NotFound };
        self.cancel_one(job, cascade, now)
    }

    /// Cancels each job in `jobs` whose status is still in `from`.
    pub fn cancel_many(&mut self, jobs: &[JobRef], from: &[Status], cascade: Cascade, now: Timestamp) -> BulkResult {
        let mut result = BulkResult::default();
        for job in jobs {
            if !self.has_status(*job, from) {
                result.gone += 1;
                continue;
            }
            match self.cancel_one(*job, cascade, now) {
                Cancelled::From(_) => result.moved += 1,
                Cancelled::Forbidden(_) | Cancelled::NotFound => result.gone += 1,
            }
        }
        result
    }

    /// Cancels a job and, recursively, the jobs that `cascade` selects.
    fn cancel_one(&mut self, job: JobRef, cascade: Cascade, now: Timestamp) -> Cancelled {
        let cancelled = self.cancel_alone(job, now);
        if !matches!(cancelled, Cancelled::From(_)) {
            return cancelled;
        }

        let mut waiters = vec![job];
        while let Some(waiter) = waiters.pop() {
            let id = &self.rows[&waiter].job.id;
            let (jobs, error): (Vec<&Job>, _) = match cascade {
                Cascade::Awaited => (self.awaited(waiter).collect(), abandoned_error(id)),
                Cascade::Children => {
                    (self.jobs().filter(|job| self.is_child_of(job, waiter)).collect(), orphaned_error(id))
                }
            };
            let is_cancellable =
                |job: &&Job| !job.status.is_terminal() || job.cancelled_by == Some(CancelledBy::Parent);
            let children = jobs.into_iter().filter(is_cancellable).map(|job| (job.reference, job.status));
            for (child, status) in children.collect::<Vec<_>>() {
                if status == Status::Running {
                    self.cancel_alone(child, now);
                }
                self.cancel_by(child, CancelledBy::Operator, &error, now);
                waiters.push(child);
            }
        }
        cancelled
    }

    /// Cancels a job without touching the jobs that its handler is waiting for.
    fn cancel_alone(&mut self, job: JobRef, now: Timestamp) -> Cancelled {
        let Some(row) = self.rows.get(&job) else { return Cancelled::NotFound };
        let status = row.job.status;
        if status.after(Event::Cancel).is_none() && row.job.cancelled_by != Some(CancelledBy::Parent) {
            return Cancelled::Forbidden(status);
        }
        if status == Status::Running {
            self.activity.end_without_receipt(&row.job.job_type, Outcome::Cancelled, now);
        }
        self.change(job, |row| {
            if status == Status::Running {
                row.end_attempt_without_receipt(Outcome::Cancelled, None, now);
            }
            row.history.changed("cancelled", format!("was {status}"), now);
            row.job.status = Status::Cancelled;
            row.job.cancelled_by = Some(CancelledBy::Operator);
            if status == Status::Cancelled {
                // The job had been cancelled because of a parent, and its error says so. That reason no longer applies.
                row.job.error = None;
            }
            row.job.completed_at.get_or_insert(now);
            row.job.lease_until = None;
        });
        Cancelled::From(status)
    }
}
