//! Jobs that wait for other jobs: what the state of a parent means for its children. Pure.

use crate::{Id, Status};

/// What a dependency means for the job that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyState {
    /// The parent has not ended.
    Waiting,
    /// The parent has ended as required.
    Met,
    /// The parent did not complete, so the job was cancelled. A retry of the parent brings it back.
    Broken,
}

impl DependencyState {
    /// The word in the output of the commands.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Met => "met",
            Self::Broken => "broken",
        }
    }

    /// The state after the parent got into the state `parent`; `None`: it was deleted.
    pub const fn after(self, parent: Option<Status>, any_end: bool) -> Self {
        match (self, parent) {
            (Self::Met, _) | (_, Some(Status::Completed)) => Self::Met,
            (_, Some(Status::Pending | Status::Running | Status::Failed)) => Self::Waiting,
            (_, Some(Status::Dead | Status::Cancelled) | None) if any_end => Self::Met,
            (_, Some(Status::Dead | Status::Cancelled) | None) => Self::Broken,
        }
    }

    /// The states of dependencies on a parent in the state `parent` that [`after`](Self::after) changes.
    pub const fn outdated(parent: Option<Status>) -> &'static [Self] {
        match parent {
            Some(Status::Completed) => &[Self::Waiting, Self::Broken],
            Some(Status::Pending | Status::Running | Status::Failed) => &[Self::Broken],
            Some(Status::Dead | Status::Cancelled) | None => &[Self::Waiting],
        }
    }
}

/// The error of a job that was cancelled because of its parent.
pub fn broken_error(parent: Option<(&Id, Status)>) -> String {
    match parent {
        Some((id, status)) => format!("parent {id} is {status}"),
        None => "a parent was deleted".to_owned(),
    }
}

/// The error of a job that was cancelled because its dependencies form a cycle.
pub(crate) const CYCLE: &str = "it waits for itself: its dependencies form a cycle";

/// Why a job is not deleted.
pub const CHILDREN_WAIT: &str = "other jobs wait for them";

/// A parent or a child of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relative {
    /// Its id.
    pub id: Id,
    /// Its state.
    pub status: Status,
    /// What the dependency between the two means for the child.
    pub dependency: DependencyState,
}

/// The jobs that a job waits or waited for, and those that wait or waited for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Relatives {
    /// The first [`Relatives::LISTED`] jobs that it waits for, in order of insertion.
    pub parents: Vec<Relative>,
    /// The first [`Relatives::LISTED`] jobs that wait for it, in order of insertion.
    pub children: Vec<Relative>,
}

impl Relatives {
    /// The most parents and children that are returned.
    pub const LISTED: usize = 100;
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATES: [DependencyState; 3] = [DependencyState::Waiting, DependencyState::Met, DependencyState::Broken];

    #[test]
    fn exactly_the_outdated_states_change() {
        for parent in Status::ALL.into_iter().map(Some).chain([None]) {
            for (state, any_end) in STATES.into_iter().flat_map(|state| [(state, false), (state, true)]) {
                // With `any_end`, a dependency is never broken.
                if state == DependencyState::Broken && any_end {
                    continue;
                }
                let changes = state.after(parent, any_end) != state;
                assert_eq!(
                    changes,
                    DependencyState::outdated(parent).contains(&state),
                    "{parent:?} {state:?} {any_end}"
                );
            }
        }
    }

    #[test]
    fn a_dependency_that_was_met_stays_met() {
        for parent in Status::ALL.into_iter().map(Some).chain([None]) {
            assert_eq!(DependencyState::Met.after(parent, false), DependencyState::Met);
        }
    }
}
