//! Finds the dead and cancelled jobs whose end another job has acted on. Only a manual retry may run them again.

use jobq_queue::{DependencyState, JobRef, Status};

use crate::dependencies::Entry;
use crate::table::Table;

impl Table {
    /// Records that another job has acted on the end of `job`, if that is dead or cancelled.
    pub(crate) fn mark_acted_on(&mut self, job: JobRef) {
        if let Some(row) = self.rows.get_mut(&job)
            && matches!(row.job.status, Status::Dead | Status::Cancelled)
        {
            row.is_acted_on = true;
        }
    }

    /// Marks the parents of a job that has started, before its dependencies are deleted.
    pub(crate) fn mark_parents_acted_on(&mut self, child: JobRef) {
        let parents = self.dependencies.parents_of(child).filter(|(_, entry)| has_released(entry));
        for parent in parents.map(|(parent, _)| parent).collect::<Vec<_>>() {
            self.mark_acted_on(parent);
        }
    }

    pub(crate) fn is_acted_on(&self, job: JobRef) -> bool {
        let has_acted = |child: JobRef| {
            has_released(&self.dependencies.entries[&(child, job)]) && self.rows[&child].job.started_at.is_some()
        };
        self.rows[&job].is_acted_on || self.dependencies.children_of(job).any(has_acted)
    }
}

fn has_released(entry: &Entry) -> bool {
    !entry.is_awaited && matches!(entry.state, DependencyState::Met | DependencyState::Waived)
}
