//! Stores incidents, and how many of them each hook has reported.

use std::collections::BTreeMap;

use jobq_queue::{HookState, Incident, Job};

/// The deaths of jobs, which hooks report.
#[derive(Clone, Debug, Default)]
pub(crate) struct Incidents {
    /// The most recent incidents, oldest first.
    pub(crate) all: Vec<Incident>,
    /// The number of the most recent incident, or 0 if there has been none.
    pub(crate) newest: i64,
    pub(crate) hooks: BTreeMap<String, HookState>,
}

impl Incidents {
    /// Records the death of a job, unless there is no hook to report it. Jobs that deliver a hook's message are exempt,
    /// or a failing hook would report itself.
    pub(crate) fn job_died(&mut self, job: &Job) {
        if self.hooks.is_empty() || job.tags.get(HookState::TAG).is_some() {
            return;
        }
        self.newest += 1;
        self.all.retain(|incident| incident.number > self.newest - Incident::KEPT);
        self.all.push(Incident {
            number: self.newest,
            at: job.completed_at.unwrap_or(job.created_at),
            job_type: job.job_type.clone(),
            job_id: job.id.to_string(),
            error: job.error.as_ref().map(|error| error.chars().take(Incident::MAX_ERROR).collect()),
        });
    }
}
