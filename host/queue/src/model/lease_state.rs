//! The stored state of a lease. A daemon reads it when an external worker reports on a job, because the daemon may have
//! restarted since the claim.

use std::time::Duration;

use crate::{AttemptRules, Id, JobType, Outcome, Resumed, Tags, Timestamp, TraceParent};

/// The state of the attempt that a lease belongs to.
#[derive(Clone, Debug, PartialEq)]
pub enum LeaseState {
    /// The attempt is running and the lease is valid.
    Held(Box<HeldJob>),
    /// The attempt ended with this outcome.
    Ended(Outcome),
    /// The job was deleted or unclaimed, or there never was such a lease.
    Unknown,
}

/// A running job and its attempt.
#[derive(Clone, Debug, PartialEq)]
pub struct HeldJob {
    /// The job's id.
    pub id: Id,
    /// The job's type.
    pub job_type: JobType,
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// The job's own attempt limit, which overrides its type's.
    pub max_attempts: Option<u32>,
    /// The job's own timeout, which overrides its type's.
    pub timeout: Option<Duration>,
    /// When the job was due.
    pub scheduled_at: Timestamp,
    /// When the job was claimed.
    pub started_at: Timestamp,
    /// The rules that the claim stored.
    pub rules: AttemptRules,
    /// Whether earlier attempts have stored steps.
    pub has_steps: bool,
    /// What those attempts mean for this one.
    pub resumed: Resumed,
    /// The job's group.
    pub group: Option<String>,
    /// The job's tags.
    pub tags: Tags,
    /// The trace that the job continues.
    pub trace_parent: Option<TraceParent>,
    /// The size of this attempt's log in bytes. Each line counts as at least [`HeldJob::MIN_LINE`].
    pub logged: u64,
}

impl HeldJob {
    /// The minimum number of bytes that a log line counts for.
    pub const MIN_LINE: u64 = 16;
}
