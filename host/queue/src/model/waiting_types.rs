//! Which job types have work, for a worker that serves too many types to name them all in each claim.

use std::collections::BTreeMap;

use crate::{JobType, Timestamp};

/// The job types that need a worker's attention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingTypes {
    /// The time by the store's clock.
    pub now: Timestamp,
    /// Each type that has a waiting job which isn't blocked by a parent, and a time before which none of them is due.
    /// Any time up to [`now`](Self::now) means that a job may be due.
    pub due_at: BTreeMap<JobType, Timestamp>,
    /// Whether jobs may be blocked by parents that have finished. Any claim releases them.
    pub has_changed_parents: bool,
}

impl WaitingTypes {
    /// Notes a job of `job_type` that is due at `at`.
    pub fn add(&mut self, job_type: JobType, at: Timestamp) {
        let earliest = self.due_at.entry(job_type).or_insert(at);
        *earliest = at.min(*earliest);
    }
}
