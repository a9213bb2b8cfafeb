//! Which job types have work, for a worker that serves too many types to name them all in each claim.

use std::collections::BTreeSet;

use crate::{JobType, Timestamp};

/// The job types that need a worker's attention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingTypes {
    /// The time by the store's clock.
    pub now: Timestamp,
    /// The types that may have a due job which isn't blocked by a parent.
    pub due: BTreeSet<JobType>,
    /// A later time before which no other type has a due job, or `None` if none of them has a job to wait for.
    pub next_due_at: Option<Timestamp>,
    /// Whether jobs may be blocked by parents that have finished. Any claim releases them.
    pub has_changed_parents: bool,
}

impl WaitingTypes {
    /// Notes a job that is due at `at`, which is after [`now`](Self::now).
    pub fn add_later(&mut self, at: Timestamp) {
        self.next_due_at = Some(self.next_due_at.map_or(at, |earliest| earliest.min(at)));
    }
}
