//! The results of store operations.

use std::collections::BTreeSet;

use crate::{Id, JobRef, Status};

/// The result for one enqueued job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Enqueued {
    /// The job was added with this id.
    Added(Id),
    /// The job wasn't added, because the job with this id holds its unique key.
    Duplicate(Id),
    /// The job replaced the holder of its unique key, and keeps the holder's id.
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
    /// The job wasn't retried, because the job with this id holds its unique key.
    KeyTaken(Id),
    /// The job has no step with the given name. Contains the names of the steps that it has.
    NoStep(Vec<String>),
    /// The next attempt might not reach the given step, because it would replay the step or wait with this name.
    HiddenBy(String),
    /// The payload can't change, because the next attempt would replay the signal with this name.
    Signalled(String),
    /// There is no such job.
    NotFound,
}

/// The result of a lookup by an id that may be abbreviated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolved {
    /// Exactly one job matches. Contains its full id.
    Job(Id),
    /// Several ids start with the prefix. Contains the first few, in order.
    Ambiguous(Vec<Id>),
    /// No id starts with the prefix.
    NotFound,
}

impl Resolved {
    /// The minimum length of an abbreviated id, in characters.
    pub const MIN_PREFIX: usize = 6;

    /// The maximum number of ids in [`Ambiguous`](Self::Ambiguous).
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

/// The jobs that were selected for a bulk operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selected {
    /// All selected jobs. They are listed by reference, which takes an eighth of the memory of an id.
    pub jobs: Vec<JobRef>,
    /// The ids of the first few selected jobs, for display.
    pub first: Vec<Id>,
}

impl Selected {
    /// The maximum number of ids in [`first`](Self::first).
    pub const FIRST: usize = 10;
}

/// The result of a bulk operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BulkResult {
    /// The number of jobs whose status was changed.
    pub moved: usize,
    /// The number of jobs that were skipped because they had changed status or been deleted since they were selected.
    pub gone: usize,
    /// The number of jobs that were skipped because another job holds their unique key.
    pub key_taken: usize,
    /// The number of jobs that were skipped because they don't have the step to retry from, or might not reach it.
    pub no_step: usize,
    /// The number of jobs that were skipped because a parent that they need has ended without completing.
    pub parent_failed: usize,
}

impl std::ops::AddAssign for BulkResult {
    fn add_assign(&mut self, other: Self) {
        self.moved += other.moved;
        self.gone += other.gone;
        self.key_taken += other.key_taken;
        self.no_step += other.no_step;
        self.parent_failed += other.parent_failed;
    }
}

/// The result of a manual deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deleted {
    /// The number of jobs that were deleted.
    pub deleted: usize,
    /// The number of jobs that were skipped because they were running, had changed status or were already deleted.
    pub gone: usize,
    /// The number of jobs that were kept because something still refers to them, such as a waiting child.
    pub kept: usize,
    /// The distinct reasons for keeping jobs, as messages for the user.
    pub obstacles: BTreeSet<String>,
}

/// A job that was taken from a worker because the worker died or the lease expired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rescued {
    /// The job's id.
    pub id: Id,
    /// The job's type, as stored in its row.
    pub job_type: String,
    /// The worker that held the job's lease.
    pub worker: Option<String>,
    /// The new state: failed or dead, or pending if the attempt doesn't count.
    pub status: Status,
    /// The attempt's error, if a crash of its worker interrupted it.
    pub crash_error: Option<String>,
}

/// A job that was cancelled because its first attempt had not started in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expired {
    /// The job's id.
    pub id: Id,
    /// The job's type, as stored in its row.
    pub job_type: String,
}

impl Expired {
    /// The error message that is stored in an expired job.
    pub const ERROR: &'static str = "expired";
}

/// A position in the sequence of writes to the queue, for [`wait_for_change`](crate::Inspector::wait_for_change).
///
/// The cursor counts the changes that a store has noticed, whichever process made them. The default value comes before
/// all changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeCursor(u64);

impl ChangeCursor {
    /// Returns the cursor that follows one more change.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}
