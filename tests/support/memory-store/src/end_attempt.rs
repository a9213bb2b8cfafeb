//! The ways in which a worker ends a lease: complete, fail, snooze, requeue and unclaim.

use std::time::Duration;

use jobq_queue::policy::crash::Verdict;
use jobq_queue::policy::retry::MAX_DELAY;
use jobq_queue::{
    AttemptFailure, AttemptWrite, Crashes, Lease, NewJob, Outcome, Receipt, Status, StoreError, Timestamp, snooze_delay,
};

use crate::table::Table;

impl Table {
    /// Marks a running job as completed, and enqueues `follow_ups`.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if a follow-up is refused, and leaves the table unchanged.
    pub fn complete(
        &mut self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
        now: Timestamp,
    ) -> Result<AttemptWrite, StoreError> {
        self.add_late_receipt(&receipt, now);
        if self.held(&receipt.lease).is_none() {
            return Ok(AttemptWrite::LeaseLost);
        }
        // The job is completed before its follow-ups are added, so that a follow-up can take over its unique key. The
        // snapshot undoes the completion if a follow-up is refused.
        let snapshot = if follow_ups.is_empty() { None } else { Some(self.clone()) };
        self.activity.end(&receipt, Outcome::Completed, now);
        let job = receipt.lease.job;
        let drops_steps = receipt.drops_steps;
        self.change(job, |row| {
            row.job.status = Status::Completed;
            row.job.completed_at = Some(now);
            row.job.attempts = receipt.attempt;
            row.job.result = Some(result);
            row.job.error = None;
            row.job.lease_until = None;
            row.end_attempt(receipt, Outcome::Completed, None, now);
        });

        if let Err(error) = self.enqueue_follow_ups(job, follow_ups, now) {
            if let Some(snapshot) = snapshot {
                *self = snapshot;
            }
            return Err(error);
        }
        self.pass_unread_signals(job);
        if drops_steps {
            self.change(job, |row| {
                row.steps = Vec::new();
                row.has_steps = false;
            });
        }
        Ok(AttemptWrite::Done)
    }

    pub(crate) fn complete_without_result(
        &mut self,
        receipt: Receipt,
        reason: String,
        follow_ups: Vec<NewJob>,
        now: Timestamp,
    ) -> Result<AttemptWrite, StoreError> {
        let job = receipt.lease.job;
        let written = self.complete(receipt, String::new(), follow_ups, now)?;
        if written == AttemptWrite::Done {
            self.change(job, |row| {
                row.job.result = None;
                row.job.error = Some(reason);
            });
        }
        Ok(written)
    }

    /// Records a failed attempt. The job becomes failed if it will be retried, and dead otherwise.
    pub fn fail(&mut self, receipt: Receipt, failure: AttemptFailure, now: Timestamp) -> AttemptWrite {
        self.add_late_receipt(&receipt, now);
        let AttemptFailure { outcome, error, next } = failure;
        self.count_end(&receipt, outcome, now);
        let lease = receipt.lease.clone();
        let group_hold = receipt.group_hold;
        let holds = self.change_held(&lease, |row| {
            row.job.attempts = receipt.attempt.saturating_sub(u32::from(outcome == Outcome::Stuck));
            row.end_attempt(receipt, outcome, Some(error.clone()), now);
            row.fail(error.clone(), next, now);
            row.job.crashes = Crashes::default();
        });
        if holds && let Some(length) = group_hold {
            self.hold_group(lease.job, now.after(length.min(MAX_DELAY)), now);
        }
        written(holds)
    }

    /// Makes a running job pending again, due after `delay`. The attempt doesn't count towards the job's limit.
    pub fn snooze(&mut self, receipt: Receipt, delay: Duration, now: Timestamp) -> AttemptWrite {
        self.add_late_receipt(&receipt, now);
        self.count_end(&receipt, Outcome::Snoozed, now);
        let skips_delay = self.skips_snooze(receipt.lease.job);
        let lease = receipt.lease.clone();
        let holds = self.change_held(&lease, |row| {
            row.job.status = Status::Pending;
            row.job.scheduled_at = if skips_delay { now } else { now.after(snooze_delay(delay)) };
            row.job.crashes = Crashes::default();
            row.job.lease_until = None;
            row.end_attempt(receipt, Outcome::Snoozed, None, now);
        });
        written(holds)
    }

    /// Returns a running job to its original position in the queue. The attempt gets the outcome `requeued`.
    pub fn requeue(&mut self, receipt: Receipt, now: Timestamp) -> AttemptWrite {
        self.requeue_with(receipt, Outcome::Requeued, None, now)
    }

    /// Like [`requeue`](Self::requeue), with the outcome `continued`.
    pub fn continue_later(&mut self, receipt: Receipt, now: Timestamp) -> AttemptWrite {
        let job = receipt.lease.job;
        let written = self.requeue_with(receipt, Outcome::Continued, None, now);
        if written == AttemptWrite::Done {
            self.change(job, |row| row.job.crashes = Crashes::default());
        }
        written
    }

    /// Ends an attempt that a crash of its worker interrupted. `verdict` says whether the job is requeued or dead.
    pub(crate) fn crashed(&mut self, verdict: &Verdict, now: Timestamp) {
        let receipt = verdict.receipt.clone();
        match verdict.failure() {
            Some(failure) => self.fail(receipt, failure, now),
            None => self.requeue_with(receipt, Outcome::Requeued, Some(verdict.error.clone()), now),
        };
        self.change(verdict.receipt.lease.job, |row| row.job.crashes = verdict.crashes);
    }

    fn requeue_with(
        &mut self,
        receipt: Receipt,
        outcome: Outcome,
        error: Option<String>,
        now: Timestamp,
    ) -> AttemptWrite {
        self.add_late_receipt(&receipt, now);
        self.count_end(&receipt, outcome, now);
        let lease = receipt.lease.clone();
        let holds = self.change_held(&lease, |row| {
            row.job.status = Status::Pending;
            row.job.lease_until = None;
            row.end_attempt(receipt, outcome, error, now);
        });
        written(holds)
    }

    /// Adds a finished attempt to the activity statistics, unless its lease is stale.
    fn count_end(&mut self, receipt: &Receipt, outcome: Outcome, now: Timestamp) {
        if self.held(&receipt.lease).is_some() {
            self.activity.end(receipt, outcome, now);
        }
    }

    /// If the job was cancelled while its guest ran, adds the guest's resource usage and last log lines to that
    /// attempt. What a plugin has consumed is counted however its lease has ended.
    fn add_late_receipt(&mut self, receipt: &Receipt, now: Timestamp) {
        if self.held(&receipt.lease).is_some() {
            return;
        }
        let was_cancelled = self.rows.get_mut(&receipt.lease.job).is_some_and(|row| {
            row.holds(&receipt.lease)
                && row.job.status == Status::Cancelled
                && row.history.complete_cancelled(receipt, now)
        });
        let row = self.rows.get(&receipt.lease.job);
        let is_repeated = row.is_some_and(|row| row.history.has_receipt(receipt.lease.token));
        if was_cancelled || (receipt.digest.is_some() && !is_repeated) {
            self.activity.add_late(receipt, now);
        }
    }

    /// Returns jobs that never started to their original positions in the queue, without recording an attempt.
    pub fn unclaim(&mut self, leases: &[Lease]) {
        for lease in leases {
            self.change_held(lease, |row| {
                row.job.status = Status::Pending;
                row.job.lease_until = None;
                row.undo_attempt();
            });
        }
    }
}

impl crate::history::Row {
    /// Makes the job failed or dead, as `next` says. The caller must add the attempt to the history.
    pub(crate) fn fail(&mut self, error: String, next: jobq_queue::Next, now: Timestamp) {
        let job = &mut self.job;
        job.status = next.status();
        job.scheduled_at = next.due(now).unwrap_or(job.scheduled_at);
        job.completed_at = if job.status.is_terminal() { Some(now) } else { None };
        job.error = Some(error);
        job.lease_until = None;
    }
}

const fn written(holds: bool) -> AttemptWrite {
    if holds { AttemptWrite::Done } else { AttemptWrite::LeaseLost }
}
