//! The follow-up jobs of a fake job, which are committed with their step or attempt.

use crate::follow_up::FollowUp;

#[derive(Clone, Debug, Default)]
pub(super) struct FakeFollowUps {
    committed: Vec<Entry>,
    pending: Vec<Entry>,
    last_id: u64,
    /// The number of jobs that the running attempt has enqueued.
    pub(super) in_attempt: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) id: String,
    pub(super) job: FollowUp,
    /// The step that owns the job; `None` if the attempt does.
    step: Option<String>,
}

impl FakeFollowUps {
    /// Returns the id of the job.
    pub(super) fn add(&mut self, step: Option<&str>, job: FollowUp) -> String {
        self.last_id += 1;
        self.in_attempt += 1;
        let id = format!("01934f6e-7a00-7000-9000-{:012}", self.last_id);
        self.pending.push(Entry { id: id.clone(), job, step: step.map(str::to_owned) });
        id
    }

    /// Commits the jobs of a step or, with `None`, those of the attempt.
    pub(super) fn commit(&mut self, step: Option<&str>) {
        self.committed.extend(self.pending.extract_if(.., |entry| entry.step.as_deref() == step));
    }

    /// Drops the jobs that a step hasn't committed.
    pub(super) fn discard(&mut self, step: &str) {
        self.pending.retain(|entry| entry.step.as_deref() != Some(step));
    }

    pub(super) fn end_attempt(&mut self, is_completed: bool) {
        if is_completed {
            self.commit(None);
        }
        self.pending.clear();
        self.in_attempt = 0;
    }

    /// The committed jobs, and those that the running attempt will commit if it completes.
    pub(super) fn list(&self) -> impl Iterator<Item = &Entry> {
        self.committed.iter().chain(self.pending.iter().filter(|entry| entry.step.is_none()))
    }

    pub(super) fn has_any_outside_steps(&self) -> bool {
        self.pending.iter().any(|entry| entry.step.is_none())
    }

    /// Whether a finished step has committed this job.
    pub(super) fn is_child(&self, id: &str) -> bool {
        self.committed.iter().any(|entry| entry.id == id && entry.step.is_some())
    }

    pub(super) fn is_pending(&self, id: &str) -> bool {
        self.pending.iter().any(|entry| entry.id == id)
    }
}
