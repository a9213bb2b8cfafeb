//! Start deadlines.
//!
//! A deadline counts from when the job could first run: once it exists, is due, and has no unfinished parent.

use std::time::Duration;

use crate::Timestamp;

/// Returns the deadline of a job that has to start `within` the given duration.
pub fn deadline(scheduled_at: Timestamp, created_at: Timestamp, within: Duration) -> Timestamp {
    scheduled_at.max(created_at).after(within).min(Timestamp::LATEST_DUE)
}

/// The times that decide when a waiting job may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// When the job was enqueued.
    pub created_at: Timestamp,
    /// When the job is due.
    pub scheduled_at: Timestamp,
    /// The job's own start deadline, if it has one.
    pub start_by: Option<Timestamp>,
}

impl Timing {
    /// Reschedules the job, and moves its deadline so that the start window keeps its length.
    #[must_use]
    pub fn rescheduled(self, due: Timestamp, now: Timestamp) -> Self {
        let Some(old_deadline) = self.start_by else { return Self { scheduled_at: due, ..self } };
        let window = old_deadline.since(self.scheduled_at.max(self.created_at));
        Self { scheduled_at: due, start_by: Some(deadline(due, now, window)), ..self }
    }

    /// Releases the job after its last parent has finished. It becomes due now, unless it was scheduled for later.
    #[must_use]
    pub fn released(self, now: Timestamp) -> Self {
        self.rescheduled(self.scheduled_at.max(now), now)
    }
}
