//! The stored state of a lease. External workers need it because their daemon may have restarted since the claim.

use std::time::Duration;

use crate::{Id, JobType, Outcome, Tags, Timestamp, TraceParent};

/// What became of the attempt of a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseState {
    /// It runs, and the lease is valid.
    Held(Box<HeldJob>),
    /// It has ended like this.
    Ended(Outcome),
    /// The job was deleted or unclaimed, or there never was such a lease.
    Unknown,
}

/// A running job and its attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldJob {
    /// Its id.
    pub id: Id,
    /// Its type.
    pub job_type: JobType,
    /// Number of the attempt; the first is 1.
    pub attempt: u32,
    /// Its own limit of attempts.
    pub max_attempts: Option<u32>,
    /// Its own timeout.
    pub timeout: Option<Duration>,
    /// When it was due.
    pub scheduled_at: Timestamp,
    /// When it was claimed.
    pub started_at: Timestamp,
    /// Whether earlier attempts have stored steps.
    pub has_steps: bool,
    /// Its group.
    pub group: Option<String>,
    /// Its tags.
    pub tags: Tags,
    /// The trace that it continues.
    pub trace_parent: Option<TraceParent>,
    /// Bytes of the log lines of this attempt. Each counts as at least [`HeldJob::MIN_LINE`].
    pub logged: u64,
}

impl HeldJob {
    /// What an empty log line counts.
    pub const MIN_LINE: u64 = 16;
}
