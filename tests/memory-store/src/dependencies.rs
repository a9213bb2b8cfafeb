//! The dependencies of jobs on other jobs, as a value with an index.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{DependencyState, JobRef, Timestamp};

/// The dependencies of all jobs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dependencies {
    /// By child and parent.
    pub(crate) entries: BTreeMap<(JobRef, JobRef), Entry>,
    /// Each parent with its children.
    pub(crate) children: BTreeSet<(JobRef, JobRef)>,
    /// Parents whose state has changed since their children were last updated.
    pub(crate) changed: BTreeSet<JobRef>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub(crate) any_end: bool,
    pub(crate) state: DependencyState,
    /// When the child may run, were it not for its parents.
    pub(crate) due_at: Timestamp,
}

impl Dependencies {
    pub(crate) fn parents_of(&self, child: JobRef) -> impl Iterator<Item = (JobRef, &Entry)> {
        let all = (child, JobRef::from_seq(i64::MIN))..=(child, JobRef::from_seq(i64::MAX));
        self.entries.range(all).map(|((_, parent), entry)| (*parent, entry))
    }

    pub(crate) fn children_of(&self, parent: JobRef) -> impl Iterator<Item = JobRef> {
        let all = (parent, JobRef::from_seq(i64::MIN))..=(parent, JobRef::from_seq(i64::MAX));
        self.children.range(all).map(|(_, child)| *child)
    }

    /// Notes that the state of a job has changed, if others depend on it.
    pub(crate) fn parent_changed(&mut self, job: JobRef) {
        if self.children_of(job).next().is_some() {
            self.changed.insert(job);
        }
    }

    pub(crate) fn has_waiting_children(&self, job: JobRef) -> bool {
        self.children_of(job).any(|child| self.entries[&(child, job)].state == DependencyState::Waiting)
    }

    /// Sets when a job that waits for its parents may run after them. `false` if it doesn't wait.
    pub(crate) fn set_due(&mut self, job: JobRef, due_at: Timestamp) -> bool {
        let waits = self.parents_of(job).any(|(_, entry)| entry.state == DependencyState::Waiting);
        let all = (job, JobRef::from_seq(i64::MIN))..=(job, JobRef::from_seq(i64::MAX));
        self.entries.range_mut(all).filter(|_| waits).for_each(|(_, entry)| entry.due_at = due_at);
        waits
    }

    /// Forgets what a deleted job has waited for.
    pub(crate) fn delete(&mut self, job: JobRef) {
        let parents: Vec<JobRef> = self.parents_of(job).map(|(parent, _)| parent).collect();
        for parent in parents {
            self.entries.remove(&(job, parent));
            self.children.remove(&(parent, job));
        }
        self.parent_changed(job);
    }
}
