//! The follow-up jobs of a fake job, which are committed with their step or attempt.

use crate::follow_up::FollowUp;

#[derive(Clone, Debug, Default)]
pub(super) struct FakeFollowUps {
    committed: Vec<FollowUp>,
    /// Each with the step that owns it; `None` if the attempt does.
    pending: Vec<(Option<String>, FollowUp)>,
    last_id: u64,
}

impl FakeFollowUps {
    /// Returns the id of the job.
    pub(super) fn add(&mut self, step: Option<&str>, job: FollowUp) -> String {
        self.pending.push((step.map(str::to_owned), job));
        self.last_id += 1;
        format!("01934f6e-7a00-7000-9000-{:012}", self.last_id)
    }

    /// Commits the jobs of a step or, with `None`, those of the attempt.
    pub(super) fn commit(&mut self, step: Option<&str>) {
        let owned = self.pending.extract_if(.., |(owner, _)| owner.as_deref() == step);
        self.committed.extend(owned.map(|(_, job)| job));
    }

    /// Drops the jobs that a step hasn't committed.
    pub(super) fn discard(&mut self, step: &str) {
        self.pending.retain(|(owner, _)| owner.as_deref() != Some(step));
    }

    pub(super) fn end_attempt(&mut self, is_completed: bool) {
        if is_completed {
            self.commit(None);
        }
        self.pending.clear();
    }

    /// The committed jobs, and those that the running attempt will commit if it completes.
    pub(super) fn list(&self) -> Vec<FollowUp> {
        let of_attempt = self.pending.iter().filter(|(owner, _)| owner.is_none()).map(|(_, job)| job);
        self.committed.iter().chain(of_attempt).cloned().collect()
    }
}
