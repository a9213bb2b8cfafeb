//! Start deadlines. One counts from when its job could first run: once it exists, is due, and has no unfinished parent.

use std::time::Duration;

use crate::Timestamp;

/// Returns the deadline of a job that has to start `within` this time.
pub fn deadline(scheduled_at: Timestamp, created_at: Timestamp, within: Duration) -> Timestamp {
    scheduled_at.max(created_at).after(within).min(Timestamp::LATEST_DUE)
}

/// The times that decide when a waiting job may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// When it was enqueued.
    pub created_at: Timestamp,
    /// When it is due.
    pub scheduled_at: Timestamp,
    /// Its own deadline.
    pub start_by: Option<Timestamp>,
}

impl Timing {
    /// Makes the job due at another time. It keeps as much time to start as it had.
    #[must_use]
    pub fn rescheduled(self, due: Timestamp, now: Timestamp) -> Self {
        let within = |start_by: Timestamp| start_by.since(self.scheduled_at.max(self.created_at));
        Self { scheduled_at: due, start_by: self.start_by.map(|start_by| deadline(due, now, within(start_by))), ..self }
    }

    /// Makes the job due when its last parent has finished, or later if it was to be.
    #[must_use]
    pub fn released(self, now: Timestamp) -> Self {
        self.rescheduled(self.scheduled_at.max(now), now)
    }
}
