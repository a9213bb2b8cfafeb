//! Incidents, and how far each hook has told them, as a value.

use std::collections::BTreeMap;

use jobq_queue::{HookState, Incident, IncidentKind, Job, Timestamp};

/// What hooks tell.
#[derive(Clone, Debug, Default)]
pub(crate) struct Incidents {
    /// The latest ones, in order.
    pub(crate) all: Vec<Incident>,
    pub(crate) newest: i64,
    pub(crate) hooks: BTreeMap<String, HookState>,
}

impl Incidents {
    pub(crate) fn job_died(&mut self, job: &Job) {
        if job.tags.get(HookState::TAG).is_none() {
            let at = job.completed_at.unwrap_or(job.created_at);
            self.note(IncidentKind::Died, at, &job.job_type, job.id.as_str(), job.error.as_deref());
        }
    }

    /// Notes an incident, if there are hooks.
    pub(crate) fn note(
        &mut self,
        kind: IncidentKind,
        at: Timestamp,
        job_type: &str,
        subject: &str,
        error: Option<&str>,
    ) {
        if self.hooks.is_empty() {
            return;
        }
        self.newest += 1;
        self.all.retain(|incident| incident.number > self.newest - Incident::KEPT);
        self.all.push(Incident {
            number: self.newest,
            kind,
            at,
            job_type: job_type.to_owned(),
            subject: subject.to_owned(),
            error: error.map(|error| error.chars().take(Incident::MAX_ERROR).collect()),
        });
    }
}
