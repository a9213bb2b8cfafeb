//! Attempts: what a worker reports about one run of a job, and what is recorded.

use std::time::Duration;

use crate::{Claimed, Digest, JobType, Lease, LogLine, Next, Outcome, OutcomePolicy, Timestamp, TraceParent};

/// Consecutive finished attempts of a job, within the [page size](super::page_size).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AttemptPage {
    /// The attempts, oldest first.
    pub attempts: Vec<AttemptRecord>,
    /// The `after` of the next page, which is the fencing token of the last attempt here; `None` on the last page.
    pub next: Option<i64>,
}

/// A finished attempt, as stored in the attempts table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptRecord {
    /// The attempt number.
    pub attempt: u32,
    /// How the attempt ended.
    pub outcome: Outcome,
    /// The error message, if the attempt failed.
    pub error: Option<String>,
    /// The attempt's fencing token.
    pub lease: i64,
    /// When the guest started.
    pub started_at: Timestamp,
    /// How long the attempt ran.
    pub duration: Duration,
    /// The part of `duration` in which the guest computed rather than waited; `None` if unknown.
    pub computed: Option<Duration>,
    /// The fuel used, or `None` if the attempt wasn't metered.
    pub fuel: Option<u64>,
    /// Peak memory in bytes; `None` if unknown.
    pub peak_memory: Option<u64>,
    /// Whether the attempt ran in an instance that an earlier attempt had used.
    pub warm: bool,
    /// The digest of the plugin file that ran.
    pub digest: Option<Digest>,
    /// The worker that ran the attempt, or `None` if it is unknown.
    pub worker: Option<String>,
    /// Whether the attempt's log has a line with the level [`LogLine::DENIAL`].
    pub denied: bool,
}

impl AttemptRecord {
    /// The number of recent attempts that are kept per job, in addition to the one that completes it.
    pub const KEPT: usize = OutcomePolicy::MAX_ATTEMPTS as usize;
}

/// What a worker reports about an attempt when it ends.
#[derive(Clone, Debug)]
pub struct Receipt {
    /// The attempt's lease.
    pub lease: Lease,
    /// The type of the job.
    pub job_type: JobType,
    /// Since when the job had been waiting for this attempt, usually its due time.
    pub scheduled_at: Timestamp,
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// How long ago the guest started.
    pub duration: Duration,
    /// The part of `duration` in which the guest computed rather than waited, or `None` if no guest ran.
    pub computed: Option<Duration>,
    /// The fuel used, or `None` if the attempt isn't metered.
    pub fuel: Option<u64>,
    /// The peak combined size of the guest's memories and tables in bytes, or `None` if no guest ran.
    pub peak_memory: Option<u64>,
    /// Whether the guest ran in an instance that an earlier attempt had used.
    pub warm: bool,
    /// The digest of the plugin file that ran, if any.
    pub digest: Option<Digest>,
    /// Log lines since the last `Executor::save_progress`.
    pub lines: Vec<LogLine>,
    /// Whether the job has steps that are deleted when the job completes.
    pub drops_steps: bool,
    /// Whether the job was [stuck](crate::Waiting::Stuck) before this attempt.
    pub was_stuck: bool,
    /// The length of the group hold that begins if the attempt failed. No job of the group starts during a hold.
    pub group_hold: Option<Duration>,
    /// The trace that the job continues, for the log.
    pub trace_parent: Option<TraceParent>,
}

impl Receipt {
    /// Creates a receipt for an attempt when only its duration is known.
    pub fn of(job: &Claimed, duration: Duration) -> Self {
        Self {
            lease: job.lease.clone(),
            job_type: job.job_type.clone(),
            scheduled_at: job.resumed.continued_at.unwrap_or(job.scheduled_at),
            attempt: job.attempt,
            duration,
            computed: None,
            fuel: None,
            peak_memory: None,
            warm: false,
            digest: None,
            lines: Vec::new(),
            drops_steps: false,
            was_stuck: job.resumed.stuck_since.is_some(),
            group_hold: None,
            trace_parent: job.trace_parent.clone(),
        }
    }
}

/// New log lines and progress of a running attempt.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The lease of the running attempt.
    pub lease: Lease,
    /// New log lines.
    pub lines: Vec<LogLine>,
    /// The latest progress report, if there is a new one: percent and a message.
    pub progress: Option<(u8, String)>,
}

/// How an attempt failed, and what happens to the job next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptFailure {
    /// The attempt's outcome in the attempts table.
    pub outcome: Outcome,
    /// The error message.
    pub error: String,
    /// Whether the job is retried or moved to the dead letters.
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
