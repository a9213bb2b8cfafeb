//! Decides when the writer checkpoints a small log.
//!
//! In WAL mode, a commit isn't in the database file until a checkpoint. An application that shares the file may back it
//! up by copying it, and may not sync its own commits, so no commit stays in the log for long.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// How long after a commit the log is checkpointed. Each checkpoint syncs both files.
const DELAY: Duration = Duration::from_secs(1);

/// Runs while the log may have commits that the database file lacks.
#[derive(Default)]
pub(super) struct FlushTimer {
    due: Mutex<Option<Instant>>,
}

impl FlushTimer {
    /// Starts the timer, and returns `true`, unless it is running. Further commits therefore don't postpone it.
    pub(super) fn start(&self, now: Instant) -> bool {
        let mut due = self.due.lock();
        let was_stopped = due.is_none();
        due.get_or_insert(now + DELAY);
        was_stopped
    }

    /// Returns the time until the checkpoint, or `None` if the timer isn't running.
    pub(super) fn remaining(&self, now: Instant) -> Option<Duration> {
        self.due.lock().map(|due| due.saturating_duration_since(now))
    }

    /// Call this before the checkpoint, so that a commit which it misses starts the timer again.
    pub(super) fn stop(&self) {
        self.due.lock().take();
    }
}
