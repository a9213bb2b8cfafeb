//! One run of a job: what a worker reports, and what is recorded.

use std::time::Duration;

use crate::{
    Claimed, Digest, JobType, Lease, LogLine, Next, Outcome, OutcomePolicy, Timestamp, TraceParent, TrialAttempt,
};

/// A row of the attempts table: one attempt that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptRecord {
    /// Number of the attempt.
    pub attempt: u32,
    /// How it ended.
    pub outcome: Outcome,
    /// What went wrong.
    pub error: Option<String>,
    /// Its fencing token.
    pub lease: i64,
    /// When the guest started.
    pub started_at: Timestamp,
    /// How long it ran.
    pub duration: Duration,
    /// Fuel used; `None` if it was not counted.
    pub fuel: Option<u64>,
    /// Peak memory in bytes; `None` if unknown.
    pub peak_memory: Option<u64>,
    /// The `.wasm` that ran.
    pub digest: Option<Digest>,
    /// The worker that ran it; `None` if an earlier version of jobq recorded it.
    pub worker: Option<String>,
}

impl AttemptRecord {
    /// How many of a job's latest attempts are kept, besides the one that completes it.
    pub const KEPT: usize = OutcomePolicy::MAX_ATTEMPTS as usize;
}

/// The facts of one attempt when it ends.
#[derive(Clone, Debug)]
pub struct Receipt {
    /// Its lease.
    pub lease: Lease,
    /// The type of the job.
    pub job_type: JobType,
    /// When the job was due.
    pub scheduled_at: Timestamp,
    /// Its number; the first is 1.
    pub attempt: u32,
    /// How long ago the guest started.
    pub duration: Duration,
    /// Fuel used; `None` if it is not counted.
    pub fuel: Option<u64>,
    /// Peak of all its memories and tables together, in bytes; `None` if no guest ran.
    pub peak_memory: Option<u64>,
    /// The `.wasm` that ran; `None` if none did.
    pub digest: Option<Digest>,
    /// Log lines since the last `Executor::save_progress`.
    pub lines: Vec<LogLine>,
    /// Whether the job has steps that are deleted when it completes.
    pub drops_steps: bool,
    /// Set if the version that ran was on trial. The attempt is then counted in the transaction that ends it.
    pub trial: Option<Box<TrialAttempt>>,
    /// If the attempt failed: for how long no other job of its group may start.
    pub group_hold: Option<Duration>,
    /// The trace that the job continues, for the log.
    pub trace_parent: Option<TraceParent>,
}

impl Receipt {
    /// For an attempt of which only the duration is known.
    pub fn of(job: &Claimed, duration: Duration) -> Self {
        Self {
            lease: job.lease.clone(),
            job_type: job.job_type.clone(),
            scheduled_at: job.scheduled_at,
            attempt: job.attempt,
            duration,
            fuel: None,
            peak_memory: None,
            digest: None,
            lines: Vec::new(),
            drops_steps: false,
            trial: None,
            group_hold: None,
            trace_parent: job.trace_parent.clone(),
        }
    }
}

/// New log lines and progress of a running attempt.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The attempt.
    pub lease: Lease,
    /// New log lines.
    pub lines: Vec<LogLine>,
    /// The latest progress report, if there is a new one: percent and a message.
    pub progress: Option<(u8, String)>,
}

/// How an attempt failed, and what follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptFailure {
    /// Its outcome in the attempts table.
    pub outcome: Outcome,
    /// The error message.
    pub error: String,
    /// Retry or dead letter.
    pub next: Next,
}

/// The result of a write that ends an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptWrite {
    /// The end of the attempt was written.
    Done,
    /// The lease is stale: the job was cancelled, rescued or deleted. Nothing was written.
    LeaseLost,
}
