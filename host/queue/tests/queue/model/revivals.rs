//! Checks from outside that only a manual retry reruns a job once another job has acted on its end (I5).

use std::collections::BTreeSet;

use jobq_queue::{Id, Job, Status};

use super::stop::{Checked, ensure};

/// The dead and cancelled jobs that other jobs have acted on.
#[derive(Default)]
pub(super) struct Revivals {
    /// The finished job, the job that acted on it, and the lease under which it did.
    acts: BTreeSet<(Id, Id, i64)>,
}

impl Revivals {
    /// Records that an attempt of `actor` has started after `job`, or has read its result.
    pub(super) fn acted_on(&mut self, job: &Job, actor: &Id, lease: i64) {
        if matches!(job.status, Status::Dead | Status::Cancelled) {
            self.acts.insert((job.id.clone(), actor.clone(), lease));
        }
    }

    /// Records that an attempt was undone before its handler started.
    pub(super) fn unclaimed(&mut self, id: &Id, token: i64) {
        self.acts.retain(|(_, actor, lease)| actor != id || *lease != token);
    }

    /// Checks the rows after an operation, which has manually retried the jobs `retried`.
    pub(super) fn check(&mut self, jobs: &[Job], retried: &[Id]) -> Checked {
        for job in jobs.iter().filter(|job| !job.status.is_terminal()) {
            if retried.contains(&job.id) {
                self.acts.retain(|(id, ..)| *id != job.id);
            }
            let actor = self.acts.iter().find(|(id, ..)| *id == job.id).map(|(_, actor, _)| actor);
            ensure!(actor.is_none(), "I5: {} was revived after {actor:?} had acted on its end", job.id);
        }
        Ok(())
    }
}
