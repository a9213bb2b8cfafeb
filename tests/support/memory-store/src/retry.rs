//! Retries jobs on an operator's request.

use std::collections::BTreeSet;

use jobq_queue::model::manual_change::retry_detail;
use jobq_queue::{
    BulkResult, CancelledBy, DependencyState, DropSteps, Edit, Event, Id, Job, JobRef, Payload, Retried, Status,
    Timestamp,
};

use crate::dependencies::Entry;
use crate::table::Table;

impl Table {
    /// Makes a failed, dead or cancelled job pending and due now, with at least one attempt left.
    pub fn retry(&mut self, id: &Id, steps: &DropSteps, author: &str, now: Timestamp) -> Retried {
        let Some(job) = self.indexes.of_id(id) else { return Retried::NotFound };
        self.retry_one(job, steps, author, now)
    }

    /// Like [`retry`](Self::retry), but also gives the job a new payload.
    pub fn retry_with(
        &mut self,
        id: &Id,
        steps: &DropSteps,
        payload: Payload,
        author: &str,
        now: Timestamp,
    ) -> Retried {
        let row = self.row(id).filter(|row| row.job.status.after(Event::Retry).is_some());
        if let Some(name) = row.and_then(|row| row.signal_against(&payload, steps)) {
            return Retried::Signalled(name);
        }
        let retried = self.retry(id, steps, author, now);
        if matches!(retried, Retried::From(_)) {
            self.edit(id, Edit { payload: Some(payload), ..Edit::default() }, author, now);
        }
        retried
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
            if self.would_waive(*job) {
                result.parent_failed += 1;
                continue;
            }
            match self.retry_one(*job, steps, author, now) {
                Retried::From(_) => result.moved += 1,
                Retried::KeyTaken(_) => result.key_taken += 1,
                Retried::NoStep(_) | Retried::HiddenBy(_) => result.no_step += 1,
                Retried::Forbidden(_) | Retried::Signalled(_) | Retried::NotFound => result.gone += 1,
            }
        }
        result
    }

    /// Returns whether `job` has finished, and a retry would run it without a parent that it still needs.
    fn would_waive(&self, job: JobRef) -> bool {
        let is_waived = |(parent, entry): (JobRef, &Entry)| {
            let state = entry.state.after_retry(self.rows.get(&parent).map(|row| row.job.status), entry.any_end);
            state != entry.state && state == DependencyState::Waived
        };
        self.rows[&job].job.status.is_terminal() && self.dependencies.parents_of(job).any(is_waived)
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
        self.exclude_repeated(job, steps, kept);
        self.change(job, |row| {
            row.is_acted_on = false;
            row.stuck = None;
            row.steps.truncate(kept);
            if *steps == DropSteps::All {
                row.has_steps = false;
                row.delete_signals(author, now);
            }
            row.history.changed("retried", retry_detail(status, steps), author, now);
            let job = &mut row.job;
            job.status = after;
            job.scheduled_at = now;
            job.completed_at = None;
            job.start_by = None;
            job.cancelled_by = None;
        });
        if status == Status::Cancelled {
            self.revive_descendants(job, now);
        }
        self.release_awaited(job);
        self.reopen_steps(job, now);
        if status.is_terminal() {
            self.rejoin(job);
        }
        Retried::From(status)
    }

    /// Keeps the children of the steps that a retry drops cancelled for good. It keeps the first `kept` steps.
    fn exclude_repeated(&mut self, job: JobRef, steps: &DropSteps, kept: usize) {
        let dropped = &self.rows[&job].steps[kept..];
        let is_repeated =
            |child: &&Job| *steps == DropSteps::All || dropped.iter().any(|step| step.created.contains(&child.id));
        let children = self.jobs().filter(|child| self.is_child_of(child, job));
        for child in cancelled_by_cascade(children.filter(is_repeated)) {
            self.change(child, |row| row.job.cancelled_by = Some(CancelledBy::Operator));
        }
    }

    fn revive_descendants(&mut self, job: JobRef, now: Timestamp) {
        let mut workflows = vec![job];
        while let Some(job) = workflows.pop() {
            let created = self.jobs().filter(|child| self.is_child_of(child, job));
            let children = cancelled_by_cascade(created.chain(self.awaited(job)));
            let mended = self.mend_dependencies(&children);
            for &child in &children {
                self.change(child, |row| {
                    row.job.cancelled_by = Some(CancelledBy::Parent);
                    if row.has_steps {
                        row.job.scheduled_at = now;
                    }
                });
            }

            let revived: Vec<JobRef> =
                children.into_iter().filter(|child| self.update_child(*child, "", now)).collect();
            for child in revived {
                self.block_children(child);
                if self.rows[&child].has_steps {
                    workflows.push(child);
                }
            }
            for parent in mended {
                self.dependencies.parent_changed(parent);
            }
        }
    }

    /// Mends the dependencies of `children` on jobs that a cascade has cancelled, and returns those jobs.
    fn mend_dependencies(&mut self, children: &BTreeSet<JobRef>) -> Vec<JobRef> {
        let mut mended = Vec::new();
        for ((child, parent), entry) in &mut self.dependencies.entries {
            let is_of_cascade =
                self.rows.get(parent).is_some_and(|row| row.job.cancelled_by == Some(CancelledBy::Cascade));
            if children.contains(child) && entry.state == DependencyState::Broken && is_of_cascade {
                entry.state = DependencyState::Waiting;
                mended.push(*parent);
            }
        }
        mended
    }
}

fn cancelled_by_cascade<'a>(jobs: impl Iterator<Item = &'a Job>) -> BTreeSet<JobRef> {
    jobs.filter(|job| job.cancelled_by == Some(CancelledBy::Cascade)).map(|job| job.reference).collect()
}
