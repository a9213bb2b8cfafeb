//! Cancels jobs on an operator's request.

use jobq_queue::policy::wait::{abandoned_error, orphaned_error};
use jobq_queue::{BulkResult, Cancelled, CancelledBy, Cascade, Event, Id, Job, JobRef, Outcome, Status, Timestamp};

use crate::table::Table;

impl Table {
    /// Cancels a pending, failed or running job. A running attempt ends with the outcome `cancelled`.
    pub fn cancel(&mut self, id: &Id, cascade: Cascade, author: &str, now: Timestamp) -> Cancelled {
        let Some(job) = self.indexes.of_id(id) else { return Cancelled::NotFound };
        self.cancel_one(job, cascade, author, now)
    }

    /// Cancels each job in `jobs` whose status is still in `from`.
    pub fn cancel_many(
        &mut self,
        jobs: &[JobRef],
        from: &[Status],
        cascade: Cascade,
        author: &str,
        now: Timestamp,
    ) -> BulkResult {
        let mut result = BulkResult::default();
        for job in jobs {
            if !self.has_status(*job, from) {
                result.gone += 1;
                continue;
            }
            match self.cancel_one(*job, cascade, author, now) {
                Cancelled::From(_) => result.moved += 1,
                Cancelled::Forbidden(_) | Cancelled::NotFound => result.gone += 1,
            }
        }
        result
    }

    /// Cancels a job and, recursively, the jobs that `cascade` selects.
    fn cancel_one(&mut self, job: JobRef, cascade: Cascade, author: &str, now: Timestamp) -> Cancelled {
        let cancelled = self.cancel_alone(job, author, now);
        if !matches!(cancelled, Cancelled::From(_)) {
            return cancelled;
        }

        let mut waiters = vec![job];
        while let Some(waiter) = waiters.pop() {
            let id = self.rows[&waiter].job.id.clone();
            if cascade == Cascade::Children {
                let started = self.cancellable(self.jobs().filter(|job| self.is_child_of(job, waiter)));
                self.cancel_children(&started, &orphaned_error(&id), author, now);
                waiters.extend(started);
            }
            let abandoned = self.cancellable(self.awaited(waiter).filter(|job| self.is_abandoned(job)));
            self.cancel_children(&abandoned, &abandoned_error(&id), author, now);
            waiters.extend(abandoned);
        }
        cancelled
    }

    /// Returns whether the job that enqueued `job` was cancelled while it waited for it.
    fn is_abandoned(&self, job: &Job) -> bool {
        self.waiters(job.reference)
            .any(|waiter| waiter.status == Status::Cancelled && self.is_child_of(job, waiter.reference))
    }

    /// Returns those of `jobs` that a cancellation may reach.
    fn cancellable<'a>(&self, jobs: impl Iterator<Item = &'a Job>) -> Vec<JobRef> {
        let may_run = |job: &&Job| !job.status.is_terminal() || job.cancelled_by == Some(CancelledBy::Parent);
        let is_unneeded = |job: &JobRef| self.waiters(*job).all(|waiter| waiter.status.is_terminal());
        jobs.filter(may_run).map(|job| job.reference).filter(is_unneeded).collect()
    }

    fn cancel_children(&mut self, children: &[JobRef], error: &str, author: &str, now: Timestamp) {
        for &child in children {
            if self.has_status(child, &[Status::Running]) {
                self.cancel_alone(child, author, now);
            }
        }
        // The databases cancel the others at once, so a successor among them doesn't take over from its holder.
        for &child in children.iter().rev() {
            self.cancel_by(child, CancelledBy::Cascade, error, now);
        }
    }

    /// Cancels a job without touching the jobs that its handler is waiting for.
    fn cancel_alone(&mut self, job: JobRef, author: &str, now: Timestamp) -> Cancelled {
        let Some(row) = self.rows.get(&job) else { return Cancelled::NotFound };
        let status = row.job.status;
        if status.after(Event::Cancel).is_none() && !row.job.cancelled_by.is_some_and(CancelledBy::is_revivable) {
            return Cancelled::Forbidden(status);
        }
        if status == Status::Running {
            self.activity.end_without_receipt(&row.job.job_type, Outcome::Cancelled, now);
        }
        self.change(job, |row| {
            if status == Status::Running {
                row.end_attempt_without_receipt(Outcome::Cancelled, None, now);
            }
            row.history.changed("cancelled", format!("was {status}"), author, now);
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
