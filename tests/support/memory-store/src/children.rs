//! Blocks, releases, cancels and revives jobs as their parents change.

use std::collections::BTreeSet;

use jobq_queue::policy::dependency::{ACTED_ON, CYCLE, Consequence, broken_error};
use jobq_queue::policy::expiry::Timing;
use jobq_queue::policy::replace::superseded_error;
use jobq_queue::{CancelledBy, Dependency, DependencyState, Id, Job, JobRef, Relative, Relatives, Status, Timestamp};

use crate::dependencies::Entry;
use crate::table::Table;

impl Table {
    /// Makes `child` wait for a parent. Returns `false` if the parent doesn't exist.
    pub(crate) fn add_dependency(&mut self, child: JobRef, dependency: &Dependency) -> bool {
        let Some(parent) = self.indexes.of_id(&dependency.parent) else { return false };
        let any_end =
            dependency.any_end && self.dependencies.entries.get(&(child, parent)).is_none_or(|known| known.any_end);
        self.insert_dependency(
            child,
            parent,
            Entry { any_end, is_awaited: false, race: None, state: DependencyState::Waiting },
        );
        true
    }

    pub(crate) fn insert_dependency(&mut self, child: JobRef, parent: JobRef, entry: Entry) {
        self.dependencies.entries.insert((child, parent), entry);
        self.dependencies.children.insert((parent, child));
        self.dependencies.changed.insert(parent);
        self.update_blocked(child);
    }

    /// Releases, cancels or revives the children of parents that have changed.
    pub(crate) fn resolve_dependencies(&mut self, now: Timestamp) {
        while let Some(parent) = self.dependencies.changed.pop_first() {
            let found = self.rows.get(&parent).map(|row| row.job.clone());
            let status = found.as_ref().map(|job| job.status);
            let error = broken_error(found.as_ref().map(|job| (&job.id, job.status)));
            let mut revived = Vec::new();
            for child in self.dependencies.children_of(parent).collect::<Vec<_>>() {
                let Entry { any_end, state, .. } = self.dependencies.entries[&(child, parent)];
                if DependencyState::outdated(status).contains(&state) {
                    self.dependencies.set_state(child, parent, DependencyState::of(status, any_end));
                    let is_revived = self.update_child(child, &error, now);
                    self.wake(child, parent, now);
                    if is_revived {
                        revived.push(child);
                    }
                }
            }
            for child in revived {
                self.block_children(child);
            }

            if found.is_some_and(|job| job.waits_for_parents()) && self.is_in_cycle(parent) {
                self.cancel_by(parent, CancelledBy::Queue, CYCLE, now);
            }
        }
    }

    /// Cancels, revives or releases `child` according to the states of its dependencies. Returns whether it was
    /// revived.
    pub(crate) fn update_child(&mut self, child: JobRef, error: &str, now: Timestamp) -> bool {
        let before = self.rows[&child].job.clone();
        let is_broken = self.dependencies.has(child, DependencyState::Broken);
        match (Consequence::of(before.status, before.cancelled_by, is_broken), self.blocker(child, now)) {
            (Consequence::Nothing, _) => {}
            (Consequence::Cancel, _) => self.cancel_by(child, CancelledBy::Parent, error, now),
            (Consequence::Waive, _) => {
                for ((dependent, _), entry) in &mut self.dependencies.entries {
                    if *dependent == child && entry.state == DependencyState::Broken {
                        entry.state = DependencyState::Waived;
                    }
                }
            }
            (Consequence::Revive, _) if self.is_acted_on(child) => {
                self.cancel_by(child, CancelledBy::Queue, ACTED_ON, now)
            }
            (Consequence::Revive, Some(holder)) => {
                self.cancel_by(child, CancelledBy::Replacement, &superseded_error(&holder.id), now);
            }
            (Consequence::Revive, None) => {
                self.change(child, |row| {
                    let job = &mut row.job;
                    job.status = Status::Pending;
                    job.completed_at = None;
                    job.cancelled_by = None;
                    job.error = None;
                });
            }
        }
        self.update_blocked(child);
        let after = &self.rows[&child].job;
        let is_revived = before.status.is_terminal() && !after.status.is_terminal();
        let is_claimable = matches!(after.status, Status::Pending | Status::Failed) && !after.blocked;
        if is_claimable && (before.blocked || is_revived) {
            self.change(child, |row| set_timing(&mut row.job, |timing| timing.released(now)));
        }
        is_revived
    }

    pub(crate) fn cancel_by(&mut self, job: JobRef, by: CancelledBy, error: &str, now: Timestamp) {
        self.change(job, |row| {
            let job = &mut row.job;
            job.status = Status::Cancelled;
            job.cancelled_by = Some(by);
            job.error = Some(error.to_owned());
            job.completed_at.get_or_insert(now);
        });
    }

    /// Updates the dependencies of a finished job that is about to run again, and blocks its children.
    pub(crate) fn rejoin(&mut self, job: JobRef) {
        let parents: Vec<_> = self.dependencies.parents_of(job).map(|(parent, entry)| (parent, *entry)).collect();
        for (parent, entry) in parents {
            let status = self.rows.get(&parent).map(|row| row.job.status);
            let state = entry.state.after_retry(status, entry.any_end);
            if state != entry.state {
                self.dependencies.set_state(job, parent, state);
                self.dependencies.parent_changed(parent);
            }
        }
        self.update_blocked(job);
        self.block_children(job);
    }

    pub(crate) fn block_children(&mut self, parent: JobRef) {
        for child in self.dependencies.children_of(parent).collect::<Vec<_>>() {
            if self.dependencies.entries[&(child, parent)].state != DependencyState::Broken {
                self.dependencies.set_state(child, parent, DependencyState::Waiting);
                self.update_blocked(child);
            }
        }
    }

    pub(crate) fn update_blocked(&mut self, job: JobRef) {
        let blocks = |entry: &Entry| entry.state == DependencyState::Waiting && entry.race.is_none();
        let blocked = self.dependencies.parents_of(job).any(|(_, entry)| blocks(entry));
        self.change(job, |row| row.job.blocked = blocked);
    }

    pub(crate) fn is_in_cycle(&self, job: JobRef) -> bool {
        self.ancestors(job).contains(&job)
    }

    /// Returns the jobs that must finish before `job` can start, including indirect parents.
    pub(crate) fn ancestors(&self, job: JobRef) -> BTreeSet<JobRef> {
        let mut ancestors = BTreeSet::new();
        let mut next = vec![job];
        while let Some(child) = next.pop() {
            if self.rows.get(&child).is_none_or(|row| row.job.status.is_terminal()) {
                continue;
            }
            for (parent, entry) in self.dependencies.parents_of(child) {
                if entry.state == DependencyState::Waiting && ancestors.insert(parent) {
                    next.push(parent);
                }
            }
        }
        ancestors
    }

    /// Returns whether a child still needs `parent`, which then must not be deleted.
    pub(crate) fn is_awaited(&self, parent: JobRef) -> bool {
        self.dependencies.children_of(parent).any(|child| {
            let job = &self.rows[&child].job;
            let state = self.dependencies.entries[&(child, parent)].state;
            let has_not_failed =
                state == DependencyState::Waiting || self.rows[&parent].job.status == Status::Completed;
            !job.status.is_terminal() || (job.cancelled_by == Some(CancelledBy::Parent) && has_not_failed)
        })
    }

    /// Whether retrying a parent would revive this job.
    pub(crate) fn is_revivable(&self, job: JobRef) -> bool {
        let mut broken = self.dependencies.parents_of(job).filter(|(_, entry)| entry.state == DependencyState::Broken);
        self.rows[&job].job.cancelled_by == Some(CancelledBy::Parent)
            && broken.any(|(parent, _)| self.rows.contains_key(&parent))
    }

    /// Returns a job's parents, children and follow-up jobs.
    pub fn relatives(&self, id: &Id) -> Relatives {
        let Some(job) = self.indexes.of_id(id) else { return Relatives::default() };
        let relative = |relative: JobRef, dependency: DependencyState| {
            let Job { id, status, .. } = &self.rows.get(&relative)?.job;
            Some(Relative { id: id.clone(), status: *status, dependency })
        };
        let parents = self.dependencies.parents_of(job).filter(|(_, entry)| !entry.is_awaited);
        let parents = parents.filter_map(|(parent, entry)| relative(parent, entry.state));

        let mut children: Vec<(DependencyState, JobRef)> = Vec::new();
        for child in self.dependencies.children_of(job) {
            let entry = self.dependencies.entries[&(child, job)];
            if !entry.is_awaited {
                children.push((entry.state, child));
            }
        }
        let order = DependencyState::ALL;
        children.sort_by_key(|(state, child)| (order.iter().position(|listed| listed == state), *child));
        let children = children.into_iter().filter_map(|(state, child)| relative(child, state));

        let mut follow_ups = self.latest(Relatives::LISTED, |job| job.enqueued_by.as_ref() == Some(id));
        follow_ups.reverse();
        Relatives {
            follow_ups,
            lacks_parent: self.dependencies.has(job, DependencyState::Waived),
            parents: parents.take(Relatives::LISTED).collect(),
            children: children.take(Relatives::LISTED).collect(),
        }
    }
}

pub(crate) fn set_timing(job: &mut Job, change: impl FnOnce(Timing) -> Timing) {
    let timing = change(Timing { created_at: job.created_at, scheduled_at: job.scheduled_at, start_by: job.start_by });
    job.scheduled_at = timing.scheduled_at;
    job.start_by = timing.start_by;
}
