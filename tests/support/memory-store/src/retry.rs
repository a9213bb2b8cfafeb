//! Retries jobs on an operator's request.

use jobq_queue::model::manual_change::retry_detail;
use jobq_queue::{
    BulkResult, CancelledBy, DropSteps, Event, Id, JobRef, Retried, Status, Timestamp, limit_after_retry,
};

use crate::table::Table;

impl Table {
    /// Makes a failed, dead or cancelled job pending and due now, with at least one attempt left.
    pub fn retry(&mut self, id: &Id, steps: &DropSteps, author: &str, now: Timestamp) -> Retried {
        let Some(job) = self.indexes.of_id(id) else { return Retried::NotFound };
        self.retry_one(job, steps, author, now)
    }

    /// Retries each job in `jobs` whose status is still in `from`.
    pub fn retry_many(
        &mut self,
        jobs: &[JobRef],
        from: &[Status],
        steps: &DropSteps,
        author: &str,
        now: Timestamp,
    ) -> BulkResult {
        let mut result = BulkResult::default();
        for job in jobs {
            if !self.has_status(*job, from) {
                result.gone += 1;
                continue;
            }
            if self.is_replaced(*job) {
                result.key_taken += 1;
                continue;
            }
            match self.retry_one(*job, steps, author, now) {
                Retried::From(_) => result.moved += 1,
                Retried::KeyTaken(_) => result.key_taken += 1,
                Retried::NoStep(_) | Retried::HiddenBy(_) => result.no_step += 1,
                Retried::Forbidden(_) | Retried::NotFound => result.gone += 1,
            }
        }
        result
    }

    /// Returns whether `job` has finished, and a newer job with its key has taken its place.
    fn is_replaced(&self, job: JobRef) -> bool {
        let Some(row) = self.rows.get(&job) else { return false };
        let mut children = self.dependencies.children_of(job).filter_map(|child| self.rows.get(&child));
        let has_successor =
            children.any(|child| child.job.job_type == row.job.job_type && child.job.key == row.job.key);
        let is_superseded = row.job.cancelled_by == Some(CancelledBy::Replacement);
        row.job.status.is_terminal() && row.job.key.is_some() && (is_superseded || has_successor)
    }

    fn retry_one(&mut self, job: JobRef, steps: &DropSteps, author: &str, now: Timestamp) -> Retried {
        let Some(row) = self.rows.get(&job) else { return Retried::NotFound };
        let status = row.job.status;
        let Some(after) = status.after(Event::Retry) else { return Retried::Forbidden(status) };
        if status.is_terminal()
            && let Some(holder) = self.blocker(job, now)
        {
            return Retried::KeyTaken(holder.id.clone());
        }
        let kept = match row.kept_steps(steps) {
            Ok(kept) => kept,
            Err(refusal) => return refusal,
        };
        self.change(job, |row| {
            row.is_acted_on = false;
            row.steps.truncate(kept);
            if *steps == DropSteps::All {
                row.has_steps = false;
            }
            row.history.changed("retried", retry_detail(status, steps), author, now);
            let job = &mut row.job;
            job.max_attempts = limit_after_retry(job.max_attempts, job.attempts);
            job.status = after;
            job.scheduled_at = now;
            job.completed_at = None;
            job.start_by = None;
            job.cancelled_by = None;
        });
        self.release_awaited(job);
        self.reopen_steps(job, now);
        if status.is_terminal() {
            self.rejoin(job);
        }
        Retried::From(status)
    }
}
