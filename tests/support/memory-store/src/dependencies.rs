//! Stores which jobs depend on which, so that both a job's parents and its children can be looked up.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{DependencyState, JobRef};

/// The dependencies of all jobs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dependencies {
    /// Every dependency, keyed by `(child, parent)`.
    pub(crate) entries: BTreeMap<(JobRef, JobRef), Entry>,
    /// The keys of `entries` as `(parent, child)`, for finding the children of a job.
    pub(crate) children: BTreeSet<(JobRef, JobRef)>,
    /// Parents whose state has changed since their children were last updated.
    pub(crate) changed: BTreeSet<JobRef>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    /// Whether the child may run however the parent ends, and not only if the parent completes.
    pub(crate) any_end: bool,
    /// Whether the child's handler added this dependency by waiting for the parent. Such a dependency is temporary.
    pub(crate) is_awaited: bool,
    /// Set if the child waits for other things too. It then isn't blocked, but wakes when one number's parents have finished.
    pub(crate) race: Option<i64>,
    pub(crate) state: DependencyState,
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

    /// Marks `job` as changed if it has children, so that the next claim updates them.
    pub(crate) fn parent_changed(&mut self, job: JobRef) {
        if self.children_of(job).next().is_some() {
            self.changed.insert(job);
        }
    }

    pub(crate) fn has(&self, child: JobRef, state: DependencyState) -> bool {
        self.parents_of(child).any(|(_, entry)| entry.state == state)
    }

    pub(crate) fn set_state(&mut self, child: JobRef, parent: JobRef, state: DependencyState) {
        if let Some(entry) = self.entries.get_mut(&(child, parent)) {
            entry.state = state;
        }
    }

    /// Makes the children of `old` wait for `new` instead.
    pub(crate) fn move_children(&mut self, old: JobRef, new: JobRef) {
        let children: Vec<_> = self.children_of(old).filter(|child| !self.entries[&(*child, old)].is_awaited).collect();
        for child in children {
            self.children.remove(&(old, child));
            self.children.insert((new, child));
            if let Some(entry) = self.entries.remove(&(child, old)) {
                self.entries.insert((child, new), entry);
            }
        }
        self.parent_changed(new);
    }

    /// Removes a deleted job's dependencies on its parents, and marks the job as changed for its children.
    pub(crate) fn delete(&mut self, job: JobRef, has_completed: bool) {
        self.remove(job, |_| true);
        for child in self.children_of(job).collect::<Vec<_>>() {
            if let Some(entry) = self.entries.get_mut(&(child, job))
                && has_completed
                && entry.state != DependencyState::Met
            {
                entry.any_end = true;
                entry.state = DependencyState::Waiting;
            }
        }
        self.parent_changed(job);
    }

    /// Removes each dependency of `job` on a parent for which `predicate` returns `true`.
    pub(crate) fn remove(&mut self, job: JobRef, predicate: impl Fn(&Entry) -> bool) {
        let parents = self.parents_of(job).filter(|(_, entry)| predicate(entry)).map(|(parent, _)| parent);
        for parent in parents.collect::<Vec<_>>() {
            self.entries.remove(&(job, parent));
            self.children.remove(&(parent, job));
        }
    }
}
