//! A worker's exclusive right to run a job.

use std::fmt;
use std::sync::Arc;

use crate::JobRef;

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
