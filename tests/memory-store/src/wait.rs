//! Jobs that wait for other jobs.

use jobq_queue::policy::dependency::broken_error;
use jobq_queue::{Dependency, DependencyState, Id, Job, JobRef, Relative, Relatives, Status, Timestamp};

use crate::dependencies::Entry;
use crate::table::Table;

impl Table {
    /// Makes a job wait for another one. `false` if there is none with this id.
    pub(crate) fn add_dependency(&mut self, child: JobRef, dependency: &Dependency) -> bool {
        let Some(parent) = self.indexes.of_id(&dependency.parent) else { return false };
        let due_at = self.rows[&child].job.scheduled_at;
        let entry = Entry { any_end: dependency.any_end, state: DependencyState::Waiting, due_at };
        let known = self.dependencies.entries.entry((child, parent));
        known.and_modify(|known| known.any_end &= entry.any_end).or_insert(entry);
        self.dependencies.children.insert((parent, child));
        self.dependencies.changed.insert(parent);
        self.park(child);
        true
    }

    /// Releases, cancels or revives the children of parents that have changed.
    pub(crate) fn resolve_dependencies(&mut self, now: Timestamp) {
        while let Some(parent) = self.dependencies.changed.pop_first() {
            let found = self.rows.get(&parent).map(|row| (row.job.id.clone(), row.job.status));
            let status = found.as_ref().map(|(_, status)| *status);
            let error = broken_error(found.as_ref().map(|(id, status)| (id, *status)));
            let children: Vec<JobRef> = self.dependencies.children_of(parent).collect();
            for child in children {
                let Some(entry) = self.dependencies.entries.get_mut(&(child, parent)) else { continue };
                if DependencyState::outdated(status).contains(&entry.state) {
                    entry.state = entry.state.after(status, entry.any_end);
                    self.update_child(child, &error, now);
                }
            }
        }
    }

    /// Brings a job in line with the states of its dependencies.
    fn update_child(&mut self, child: JobRef, error: &str, now: Timestamp) {
        let states = || self.dependencies.parents_of(child).map(|(_, entry)| entry.state);
        let is_broken = states().any(|state| state == DependencyState::Broken);
        let is_waiting = states().any(|state| state == DependencyState::Waiting);
        let due_at = self.dependencies.parents_of(child).map(|(_, entry)| entry.due_at).min();
        let Some(job) = self.rows.get(&child).map(|row| &row.job).filter(|job| job.waits_for_parents()) else { return };
        let was_cancelled = job.status == Status::Cancelled && job.error.is_some();
        let is_key_taken = self.blocker(child).is_some();
        if is_broken && !job.status.is_terminal() {
            self.change(child, |row| {
                row.job.status = Status::Cancelled;
                row.job.completed_at = Some(now);
                row.job.error = Some(error.to_owned());
            });
        } else if !is_broken && was_cancelled && !is_key_taken {
            self.change(child, |row| {
                row.job.status = Status::Pending;
                row.job.completed_at = None;
                row.job.error = None;
            });
        }
        if !is_broken && !is_waiting {
            self.change(child, |row| {
                if !row.job.status.is_terminal() {
                    row.job.scheduled_at = due_at.map_or(now, |due_at| due_at.max(now));
                }
            });
        }
    }

    /// For a manual retry: a job whose parents are retried too waits for them again. Otherwise it runs without them.
    pub(crate) fn wait_again(&mut self, child: JobRef) {
        let is_unfinished = |parent: &JobRef| self.rows.get(parent).is_some_and(|row| !row.job.status.is_terminal());
        let broken = self.dependencies.parents_of(child).filter(|(_, entry)| entry.state == DependencyState::Broken);
        let retried: Vec<JobRef> = broken.map(|(parent, _)| parent).filter(is_unfinished).collect();
        for parent in &retried {
            if let Some(entry) = self.dependencies.entries.get_mut(&(child, *parent)) {
                entry.state = DependencyState::Waiting;
            }
        }
        if !retried.is_empty() {
            self.park(child);
        }
    }

    /// The jobs that a job waits for, and those that wait for it.
    pub fn relatives(&self, id: &Id) -> Relatives {
        let Some(job) = self.indexes.of_id(id) else { return Relatives::default() };
        let relative = |relative: JobRef, dependency: DependencyState| {
            let Job { id, status, .. } = &self.rows.get(&relative)?.job;
            Some(Relative { id: id.clone(), status: *status, dependency })
        };
        let parents = self.dependencies.parents_of(job).filter_map(|(parent, entry)| relative(parent, entry.state));
        let mut children: Vec<(DependencyState, JobRef)> = self
            .dependencies
            .children_of(job)
            .map(|child| (self.dependencies.entries[&(child, job)].state, child))
            .collect();
        let order = [DependencyState::Waiting, DependencyState::Broken, DependencyState::Met];
        children.sort_by_key(|(state, child)| (order.iter().position(|listed| listed == state), *child));
        Relatives {
            parents: parents.take(Relatives::LISTED).collect(),
            children: children
                .into_iter()
                .filter_map(|(state, child)| relative(child, state))
                .take(Relatives::LISTED)
                .collect(),
        }
    }

    /// While a job waits, it is due at the last instant there is.
    fn park(&mut self, child: JobRef) {
        self.change(child, |row| row.job.scheduled_at = Timestamp::LATEST_DUE);
    }
}
