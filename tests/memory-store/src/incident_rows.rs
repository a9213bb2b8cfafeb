//! Stores incidents, and how many of them each hook has reported.

use std::collections::BTreeMap;

use jobq_queue::{HookState, Incident, IncidentKind, Job, Timestamp};

/// The events that hooks report, such as a job's death or a version's quarantine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Incidents {
    /// The most recent incidents, oldest first.
    pub(crate) all: Vec<Incident>,
    /// The number of the most recent incident, or 0 if there has been none.
    pub(crate) newest: i64,
    pub(crate) hooks: BTreeMap<String, HookState>,
}

impl Incidents {
    /// Records the death of a job. Jobs that deliver a hook's message are exempt, or a failing hook would report
    /// itself.
    pub(crate) fn job_died(&mut self, job: &Job) {
        if job.tags.get(HookState::TAG).is_none() {
            let at = job.completed_at.unwrap_or(job.created_at);
            self.note(IncidentKind::Died, at, &job.job_type, job.id.as_str(), job.error.as_deref());
        }
    }

    /// Records an incident, unless there is no hook to report it.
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
