//! Stores incidents, and how many of them each hook has reported.

use std::collections::BTreeMap;

use jobq_queue::{HookState, Incident, Job};

use crate::tenants::TenantRows;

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
    pub(crate) fn job_died(&mut self, job: &Job, tenants: &TenantRows) {
        if self.hooks.is_empty() || job.tags.get(HookState::TAG).is_some() {
            return;
        }
        self.newest += 1;
        let owner = tenants.owner(&job.job_type);
        let kept = if owner.is_some() { Incident::KEPT_PER_TENANT } else { Incident::KEPT };
        let is_own = |incident: &Incident| tenants.owner(&incident.job_type) == owner;
        if self.all.iter().filter(|incident| is_own(incident)).count() as i64 >= kept
            && let Some(oldest) = self.all.iter().position(is_own)
        {
            self.all.remove(oldest);
        }
        let error = if owner.is_some() { None } else { job.error.as_ref() };
        self.all.push(Incident {
            number: self.newest,
            at: job.completed_at.unwrap_or(job.created_at),
            job_type: job.job_type.clone(),
            job_id: job.id.to_string(),
            error: error.map(|error| error.chars().take(Incident::MAX_ERROR).collect()),
        });
    }
}
