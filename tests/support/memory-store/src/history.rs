//! The row that the table keeps for each job, with its last 100 attempts, their log lines, and its steps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{
    AttemptRecord, AttemptRules, Id, Job, LogLine, ManualChange, Outcome, Receipt, SignalRecord, StepRecord, Timestamp,
};

/// A job with its attempts, log lines and steps.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) job: Job,
    pub(crate) exclusive_schedule: Option<String>,
    /// The rules that the latest claim stored.
    pub(crate) rules: AttemptRules,
    pub(crate) history: History,
    /// The job's steps, in the order in which they first began.
    pub(crate) steps: Vec<Step>,
    /// Whether the job has ever begun a step. Deleting individual steps doesn't reset this.
    pub(crate) has_steps: bool,
    pub(crate) stuck: Option<Stuck>,
    /// Whether another job has acted on this job's end, and left no dependency that shows it.
    pub(crate) is_acted_on: bool,
    /// The signals that the job has received, with their values, by name.
    pub(crate) signals: BTreeMap<String, (SignalRecord, String)>,
}

/// The record that a job is stuck.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stuck {
    /// The fencing token of its latest stuck attempt.
    pub(crate) lease: i64,
    pub(crate) since: Timestamp,
}

/// A step of one job.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) record: StepRecord,
    pub(crate) value: Option<Vec<u8>>,
    /// The step's error in the form in which later attempts get it.
    pub(crate) details: Option<String>,
    pub(crate) file_changes: Option<String>,
    /// The jobs that the step waits for.
    pub(crate) awaited: Option<BTreeSet<Id>>,
    /// The holder of the key of each job that the step enqueued in vain.
    pub(crate) aliases: BTreeMap<Id, Holder>,
    /// The jobs that the step has inserted.
    pub(crate) created: BTreeSet<Id>,
}

/// The job that held the key of a step's follow-up.
#[derive(Clone, Debug)]
pub(crate) struct Holder {
    pub(crate) id: Id,
    /// The job that had enqueued the holder, if it has the same type as the step's job.
    pub(crate) creator: Option<Id>,
}

/// The attempts and log lines of one job, and its manual changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) attempts: Vec<AttemptRecord>,
    pub(crate) lines: Vec<LogLine>,
    pub(crate) changes: Vec<ManualChange>,
}

impl History {
    pub(crate) fn log(&mut self, lease: i64, attempt: u32, lines: Vec<LogLine>) {
        self.lines.extend(lines.into_iter().map(|line| LogLine { lease, attempt, ..line }));
    }

    pub(crate) fn changed(&mut self, action: &str, detail: String, author: &str, now: Timestamp) {
        let who = author.to_owned();
        self.changes.push(ManualChange { time: now, who, action: action.to_owned(), detail });
        let extra = self.changes.len().saturating_sub(ManualChange::KEPT);
        self.changes.drain(..extra);
    }

    /// Adds the guest's resource usage and log lines to an attempt that was ended by cancelling its job.
    pub(crate) fn complete_cancelled(&mut self, receipt: &Receipt, now: Timestamp) -> bool {
        let token = receipt.lease.token;
        let Some(entry) = self.attempts.last_mut() else { return false };
        let lacks_usage = entry.lease == token && entry.outcome == Outcome::Cancelled && entry.digest.is_none();
        if !lacks_usage {
            return false;
        }

        entry.started_at = now.before(receipt.duration);
        entry.duration = whole_millis(receipt.duration);
        entry.computed = receipt.computed.map(whole_millis);
        entry.fuel = receipt.fuel;
        entry.peak_memory = receipt.peak_memory;
        entry.warm = receipt.warm;
        entry.digest = receipt.digest;
        self.log(token, receipt.attempt, receipt.lines.clone());
        true
    }

    /// Returns whether a plugin's receipt has been recorded for the attempt with this fencing token.
    pub(crate) fn has_receipt(&self, token: i64) -> bool {
        self.attempts.iter().any(|entry| entry.lease == token && entry.digest.is_some())
    }

    /// Returns the attempts as they are read, with `denied` derived from the log.
    pub(crate) fn shown_attempts(&self) -> Vec<AttemptRecord> {
        let is_denied =
            |lease| self.lines.iter().any(|line| line.lease == lease && line.level == Some(LogLine::DENIAL));
        self.attempts.iter().map(|entry| AttemptRecord { denied: is_denied(entry.lease), ..entry.clone() }).collect()
    }

    fn add(&mut self, entry: AttemptRecord) {
        let is_completion = entry.outcome == Outcome::Completed;
        self.attempts.push(entry);
        if !is_completion && self.attempts.len() > AttemptRecord::KEPT {
            self.attempts.remove(0);
            let oldest = self.attempts.first().map_or(i64::MIN, |entry| entry.lease);
            self.lines.retain(|line| line.lease >= oldest);
        }
    }
}

impl Row {
    /// Records an attempt that its worker has just ended, with its last log lines.
    pub(crate) fn end_attempt(&mut self, receipt: Receipt, outcome: Outcome, error: Option<String>, now: Timestamp) {
        let Receipt { lease, attempt, duration, computed, fuel, peak_memory, warm, digest, lines, was_stuck, .. } =
            receipt;
        if outcome == Outcome::Stuck {
            self.stuck = Some(Stuck { lease: lease.token, since: self.stuck.map_or(now, |stuck| stuck.since) });
        } else if was_stuck {
            self.stuck = None;
        }
        self.history.log(lease.token, attempt, lines);
        let started_at = now.before(duration);
        let duration = whole_millis(duration);
        self.job.started_at = Some(started_at);
        let worker = Some(lease.worker.to_string());
        let lease = lease.token;
        self.history.add(AttemptRecord {
            attempt,
            outcome,
            error,
            lease,
            started_at,
            duration,
            computed: computed.map(whole_millis),
            fuel,
            peak_memory,
            warm,
            digest,
            worker,
            denied: false,
        });
    }

    /// Records the end of the running attempt when there is no receipt, because the worker was lost or the job was
    /// cancelled.
    pub(crate) fn end_attempt_without_receipt(&mut self, outcome: Outcome, error: Option<String>, now: Timestamp) {
        let started_at = self.job.started_at.unwrap_or(now);
        self.history.add(AttemptRecord {
            attempt: self.job.attempts.saturating_add(1),
            outcome,
            error,
            lease: self.job.lease,
            started_at,
            duration: now.since(started_at),
            computed: None,
            fuel: None,
            peak_memory: None,
            warm: false,
            digest: None,
            worker: self.job.worker.clone(),
            denied: false,
        });
    }

    /// Clears `worker` and restores `started_at`, which were set by a claim whose guest never started.
    pub(crate) fn undo_attempt(&mut self) {
        self.job.worker = None;
        self.job.started_at = self.history.attempts.last().map(|entry| entry.started_at);
    }
}

fn whole_millis(duration: Duration) -> Duration {
    Duration::from_millis(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX))
}
