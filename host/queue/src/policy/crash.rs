//! Decides which job is to blame when a worker crashes. Pure: no clock, no I/O.
//!
//! Each job counts the crashes that interrupted it. After two it is a suspect, and workers isolate it. A suspect is
//! guilty if its worker crashes while running nothing else. Every other job is requeued without using an attempt,
//! unless it must not be repeated.
//!
//! An external worker counts as crashed if it [loses several attempts together](super::lost_together). Nothing shows
//! that a job was the cause, so an attempt that it loses alone only counts towards the job's retry policy.

use rustix::process::Signal;

use super::retry::not_repeated;
use crate::{
    AttemptFailure, AttemptRules, Crashes, Digest, Id, JobRef, JobType, Lease, Next, Outcome, Receipt, Rescued, Status,
    Timestamp, WorkerName,
};

/// What a worker records when it dies from an abort or a fault. A worker that is killed records nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Crash {
    /// The number of the fatal signal.
    pub signal: i32,
    /// The suspect that was running, if no other attempt was.
    pub alone: Option<Suspect>,
}

/// A running attempt of a suspect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspect {
    /// The job.
    pub job: JobRef,
    /// The attempt's fencing token.
    pub token: i64,
    /// The plugin version, or `None` for a native handler.
    pub digest: Option<Digest>,
}

/// A running job whose worker is gone, as a rescue reads it.
#[derive(Clone, Debug)]
pub struct Lost {
    /// The job's row.
    pub job: JobRef,
    /// The attempt's fencing token.
    pub token: i64,
    /// The job's id.
    pub id: Id,
    /// The job's type, as stored.
    pub job_type: String,
    /// The worker that held the job's lease.
    pub worker: Option<String>,
    /// The number of attempts that the job had used before the interrupted attempt.
    pub attempts: u32,
    /// The job's own attempt limit.
    pub max_attempts: Option<u32>,
    /// When the job was claimed.
    pub started_at: Option<Timestamp>,
    /// When the job was due.
    pub scheduled_at: Timestamp,
    /// The crashes that interrupted the job's earlier attempts.
    pub crashes: Crashes,
    /// The rules that the claim stored.
    pub rules: AttemptRules,
}

impl Lost {
    /// Reports that the job was moved to `status`.
    pub fn rescued(self, status: Status, crash_error: Option<String>) -> Rescued {
        Rescued { id: self.id, job_type: self.job_type, worker: self.worker, status, crash_error }
    }

    /// Requeues a job that an external worker lost together with others, without counting the attempt.
    ///
    /// Returns `None` if the job [may not be repeated](crate::RetryPolicy::may_repeat).
    pub fn spare(&self, now: Timestamp) -> Option<Verdict> {
        if !self.may_repeat() {
            return None;
        }
        let receipt = self.receipt(now)?;
        let error = format!(
            "worker `{}` stopped renewing the leases of several jobs, so this attempt doesn't count",
            receipt.lease.worker
        );
        Some(Verdict { receipt, error, crashes: self.crashes.and_one_more(), outcome: Outcome::Requeued })
    }

    fn may_repeat(&self) -> bool {
        self.rules.of_type.retry.may_repeat(self.max_attempts)
    }

    /// Returns the receipt that the worker couldn't write, or `None` if no worker can have claimed the row.
    fn receipt(&self, now: Timestamp) -> Option<Receipt> {
        Some(Receipt {
            lease: Lease { job: self.job, token: self.token, worker: WorkerName::new(self.worker.as_deref()?) },
            job_type: JobType::parse(&self.job_type).ok()?,
            scheduled_at: self.scheduled_at,
            attempt: self.attempts.saturating_add(1),
            duration: now.since(self.started_at.unwrap_or(now)),
            computed: None,
            fuel: None,
            peak_memory: None,
            warm: false,
            digest: None,
            lines: Vec::new(),
            drops_steps: false,
            was_stuck: false,
            group_hold: None,
            trace_parent: None,
        })
    }
}

/// How a store must end an interrupted attempt.
#[derive(Clone, Debug)]
pub struct Verdict {
    /// The receipt that the worker couldn't write.
    pub receipt: Receipt,
    /// The attempt's error.
    pub error: String,
    /// The job's new number of crashes. A dead job keeps this count, so that it also runs alone after a manual retry.
    pub crashes: Crashes,
    outcome: Outcome,
}

impl Verdict {
    /// Returns the failure that makes the job dead, or `None` if the job is to be requeued.
    pub fn failure(&self) -> Option<AttemptFailure> {
        if !self.outcome.is_failure() {
            return None;
        }
        Some(AttemptFailure { outcome: self.outcome, error: self.error.clone(), next: Next::Dead })
    }

    /// Returns the job's new state.
    pub const fn status(&self) -> Status {
        if self.outcome.is_failure() { Status::Dead } else { Status::Pending }
    }
}

impl Crash {
    /// Decides what this crash means for one of the jobs that it interrupted.
    ///
    /// Returns `None` for a row that no worker can have claimed, such as one with an invalid type.
    pub fn verdict(&self, lost: &Lost, now: Timestamp) -> Option<Verdict> {
        let Lost { job, token, crashes, .. } = *lost;
        let receipt = lost.receipt(now)?;

        let ran_alone = self.alone.filter(|suspect| suspect.job == job && suspect.token == token);
        let guilty = if crashes.is_suspect() { ran_alone } else { None };
        let outcome = if guilty.is_some() {
            Outcome::Trapped
        } else if lost.may_repeat() {
            Outcome::Requeued
        } else {
            Outcome::Lost
        };
        let crashes = crashes.and_one_more();
        let error = self.error(outcome, &receipt.lease, crashes);

        let digest = guilty.and_then(|suspect| suspect.digest);
        let receipt = Receipt { digest, ..receipt };
        Some(Verdict { receipt, error, crashes, outcome })
    }

    fn error(&self, outcome: Outcome, lease: &Lease, Crashes(crashes): Crashes) -> String {
        let signal = self.signal_name();
        let worker = &lease.worker;
        match outcome {
            Outcome::Trapped => format!(
                "this job crashed the daemon ({signal}): it was running during {crashes} crashes, the last time alone\n\
                 No handler should be able to do that. Please report it as a bug in jobq."
            ),
            Outcome::Lost => not_repeated(&format!("worker `{worker}` crashed ({signal})")),
            _ => format!("the daemon crashed ({signal}), so this attempt on `{worker}` doesn't count"),
        }
    }

    fn signal_name(&self) -> &'static str {
        match Signal::from_named_raw(self.signal) {
            Some(Signal::ABORT) => "SIGABRT",
            Some(Signal::SEGV) => "SIGSEGV",
            Some(Signal::BUS) => "SIGBUS",
            Some(Signal::ILL) => "SIGILL",
            Some(Signal::FPE) => "SIGFPE",
            _ => "unknown signal",
        }
    }
}
