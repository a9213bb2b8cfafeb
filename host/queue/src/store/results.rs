//! The results of store operations.

use std::collections::BTreeSet;

use crate::{Id, JobRef, Status};

/// The result for one enqueued job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Enqueued {
    /// It was added under this id.
    Added(Id),
    /// The job with this id holds its key. Nothing was added.
    Duplicate(Id),
    /// It replaced the job with this id, which held its key.
    Replaced(Id),
}

impl Enqueued {
    /// Returns the id of the job in the queue.
    pub const fn id(&self) -> &Id {
        match self {
            Self::Added(id) | Self::Duplicate(id) | Self::Replaced(id) => id,
        }
    }
}

/// The result of cancelling a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancelled {
    /// The job was cancelled. Contains its previous state.
    From(Status),
    /// A job in this state can't be cancelled.
    Forbidden(Status),
    /// There is no such job.
    NotFound,
}

/// The result of a manual retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Retried {
    /// The job is pending again. Contains its previous state.
    From(Status),
    /// A job in this state can't be retried.
    Forbidden(Status),
    /// Another unfinished job holds its key.
    KeyTaken(Id),
    /// The job has no step with the given name. Contains the names of the steps that it has.
    NoStep(Vec<String>),
    /// There is no such job.
    NotFound,
}

/// The result of a lookup by an id that may be abbreviated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolved {
    /// The only match.
    Job(Id),
    /// Several ids start with the prefix. Contains the first few, in order.
    Ambiguous(Vec<Id>),
    /// No id starts with the prefix.
    NotFound,
}

impl Resolved {
    /// The shortest prefix of an id that is accepted.
    pub const MIN_PREFIX: usize = 6;

    /// How many ids an ambiguous result lists.
    pub const LISTED: usize = 10;

    /// Builds the result from the ids that start with a prefix.
    pub fn of_candidates(mut candidates: Vec<Id>) -> Self {
        match candidates.len() {
            0 => Self::NotFound,
            1 => candidates.pop().map_or(Self::NotFound, Self::Job),
            _ => Self::Ambiguous(candidates),
        }
    }
}

/// The jobs that a bulk operation is to change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selected {
    /// The jobs. A reference takes an eighth of the memory of an id.
    pub jobs: Vec<JobRef>,
    /// The ids of the first few, for display.
    pub first: Vec<Id>,
}

impl Selected {
    /// How many ids are returned.
    pub const FIRST: usize = 10;
}

/// The result of a bulk operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BulkResult {
    /// Jobs whose state it changed.
    pub moved: usize,
    /// Jobs that had left the given states or were deleted meanwhile.
    pub gone: usize,
    /// Jobs whose key another unfinished job holds.
    pub key_taken: usize,
    /// Jobs that do not have the given step.
    pub no_step: usize,
}

/// The result of a manual deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deleted {
    /// Jobs deleted.
    pub deleted: usize,
    /// Jobs that were running, had left the given states or were deleted meanwhile.
    pub gone: usize,
    /// Jobs kept because something refers to them.
    pub kept: usize,
    /// Why they were kept.
    pub obstacles: BTreeSet<String>,
}

/// A rescued job: its attempt was lost, or never started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rescued {
    /// The job.
    pub id: Id,
    /// Its type.
    pub job_type: String,
    /// The worker that held it.
    pub worker: Option<String>,
    /// The new state: failed or dead, or pending if the attempt doesn't count.
    pub status: Status,
    /// The attempt's error, if a crash of its worker interrupted it.
    pub crash_error: Option<String>,
}

/// A job that was cancelled because its first attempt had not started in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expired {
    /// The job.
    pub id: Id,
    /// Its type.
    pub job_type: String,
}

impl Expired {
    /// The error of such a job.
    pub const ERROR: &'static str = "expired";
}

/// The number of changes noticed so far, by any process. The default comes before all changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeCursor(u64);

impl ChangeCursor {
    /// Returns the cursor that follows one more change.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}
