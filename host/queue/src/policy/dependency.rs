//! Pure rules for job dependencies: how the state of a parent affects its children.

use crate::{CancelledBy, Id, JobLink, Status};

/// The state of a job's dependency on one parent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyState {
    /// The parent has not ended.
    Waiting,
    /// The parent has ended as required.
    Met,
    /// The parent did not complete, so the job was cancelled. Retrying the parent revives the job.
    Broken,
    /// The parent did not complete, but the job was retried by its id and runs without it.
    Waived,
}

impl DependencyState {
    /// Every state, in the order in which a job's children are listed.
    pub const ALL: [Self; 4] = [Self::Waiting, Self::Broken, Self::Waived, Self::Met];

    /// Returns the name used in the database and in command output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Met => "met",
            Self::Broken => "broken",
            Self::Waived => "waived",
        }
    }

    /// Parses the name stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.as_str() == word)
    }

    /// The state of a dependency on a parent with this status, or on a deleted one.
    pub const fn of(parent: Option<Status>, any_end: bool) -> Self {
        match parent {
            Some(Status::Pending | Status::Running | Status::Failed) => Self::Waiting,
            Some(Status::Completed) => Self::Met,
            Some(Status::Dead | Status::Cancelled) | None if any_end => Self::Met,
            Some(Status::Dead | Status::Cancelled) | None => Self::Broken,
        }
    }

    /// Returns the states that are out of date for a parent with this status, and must be recomputed with
    /// [`of`](Self::of).
    pub const fn outdated(parent: Option<Status>) -> &'static [Self] {
        match parent {
            Some(Status::Pending | Status::Running | Status::Failed) => &[Self::Broken, Self::Waived, Self::Met],
            Some(Status::Completed) => &[Self::Waiting, Self::Broken, Self::Waived],
            Some(Status::Dead | Status::Cancelled) | None => &[Self::Waiting],
        }
    }

    /// Returns the state after the child was retried. The child ignores a parent that ended without completing, but
    /// waits for one that is also being retried.
    #[must_use]
    pub const fn after_retry(self, parent: Option<Status>, any_end: bool) -> Self {
        match (self, Self::of(parent, any_end)) {
            (Self::Met, Self::Broken) => Self::Met,
            (_, Self::Broken) => Self::Waived,
            (_, current) => current,
        }
    }
}

/// What happens to a job whose dependencies have changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consequence {
    /// The job keeps its status.
    Nothing,
    /// The job is cancelled.
    Cancel,
    /// The job is already running, so its broken dependencies are waived.
    Waive,
    /// The job is pending again, unless another job has taken its key or has acted on its cancellation.
    Revive,
}

impl Consequence {
    /// Decides what happens to a job. `is_broken` is whether any of its dependencies is broken.
    pub const fn of(status: Status, cancelled_by: Option<CancelledBy>, is_broken: bool) -> Self {
        match (status, cancelled_by, is_broken) {
            (Status::Pending | Status::Failed, _, true) => Self::Cancel,
            (Status::Running, _, true) => Self::Waive,
            (Status::Cancelled, Some(CancelledBy::Parent), false) => Self::Revive,
            _ => Self::Nothing,
        }
    }
}

/// Returns the error message for a job that was cancelled because of its parent.
pub fn broken_error(parent: Option<(&Id, Status)>) -> String {
    match parent {
        Some((id, status)) => format!("parent {id} is {status}"),
        None => "a parent was deleted".to_owned(),
    }
}

/// The error message for a job that was cancelled because its dependencies form a cycle.
pub const CYCLE: &str = "it waits for itself: its dependencies form a cycle";

/// The error message for a job that isn't revived with its parent, because another job has acted on its cancellation.
pub const ACTED_ON: &str =
    "not revived, because another job has already acted on its cancellation; retry it to run it anyway";

/// The reason that is reported for not deleting a job whose children still wait for it.
pub const CHILDREN_WAIT: &str = "dependent jobs are still waiting";

/// The reason that pruning reports for keeping jobs that were cancelled because of a parent.
pub const PARENT_REMAINS: &str = "retrying a parent would revive them";

/// A parent or a child of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relative {
    /// The related job's id.
    pub id: Id,
    /// The related job's state.
    pub status: Status,
    /// The state of the dependency between the two jobs.
    pub dependency: DependencyState,
}

/// A job's dependencies, dependents and follow-ups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Relatives {
    /// The first [`Relatives::LISTED`] jobs that the job waits for, in order of insertion.
    pub parents: Vec<Relative>,
    /// Whether any of its dependencies is [waived](DependencyState::Waived), even one on a parent that isn't listed.
    pub lacks_parent: bool,
    /// The first [`Relatives::LISTED`] jobs that wait for the job, by dependency state and then oldest first.
    pub children: Vec<Relative>,
    /// The last [`Relatives::LISTED`] jobs that the job's handler added, oldest first.
    pub follow_ups: Vec<JobLink>,
}

impl Relatives {
    /// The maximum number of jobs in each list.
    pub const LISTED: usize = 100;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_leaves_nothing_outdated() {
        for parent in Status::ALL.map(Some).into_iter().chain([None]) {
            for any_end in [false, true] {
                assert!(
                    !DependencyState::outdated(parent).contains(&DependencyState::of(parent, any_end)),
                    "{parent:?}"
                );
            }
        }
    }
}
