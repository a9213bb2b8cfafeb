//! A worker's exclusive right to run a job, and what the queue stores about it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::{AttemptRules, Id, JobRef, JobType, Outcome, Tags, Timestamp, TraceParent};

/// The name of a worker in the `worker` column. A daemon takes a new name at each start.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WorkerName(Arc<str>);

impl WorkerName {
    /// Creates a worker name. It can be any text, but must be unique among workers.
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        Self(name.into())
    }

    /// Returns the value as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for WorkerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A worker's lease on one attempt of one job. Every write by a worker includes all three fields.
///
/// The token only grows, so a worker that was presumed dead can be distinguished from the one that took over
/// (Kleppmann, "How to do distributed locking", 2016: fencing tokens). The name distinguishes workers even if a row,
/// and with it the token, was restored from a backup.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    /// The job.
    pub job: JobRef,
    /// The fencing token. It is at least the time of the claim in milliseconds, so it differs even if the table was
    /// reset and another job now has the same [`JobRef`].
    pub token: i64,
    /// The worker that holds it.
    pub worker: WorkerName,
}

/// A lease that is no longer valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StaleLease {
    /// The lease as the worker presented it.
    pub lease: Lease,
    /// Whether the job was cancelled. Otherwise another worker took over, or the job was deleted.
    pub cancelled: bool,
}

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

/// An attempt that is running on any worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningAttempt {
    /// The attempt's lease.
    pub lease: Lease,
    /// Whether the attempt has [reached its deadline](AttemptRules::is_overdue), by the database's clock.
    pub is_overdue: bool,
    /// Whether it is overdue, and its worker [was silent](AttemptRules::was_silent_at_deadline) before that.
    pub is_abandoned: bool,
}
