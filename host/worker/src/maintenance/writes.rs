//! Paces a task that polls the queue, so that it costs nothing while the queue doesn't change.

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::state::PoolState;

/// The writes to the queue, by any process, that a task hasn't seen yet.
pub(crate) struct Writes(watch::Receiver<u64>);

impl Writes {
    pub(crate) fn of(pool: &PoolState) -> Self {
        Self(pool.wakeups.watch_writes())
    }

    /// Waits for a write, and then until `not_before`.
    ///
    /// If this future is dropped before it completes, the caller must still poll the queue. The future may already have
    /// consumed the notification of a write, which the next call wouldn't report again.
    pub(crate) async fn next(&mut self, not_before: Instant) {
        _ = self.0.changed().await;
        sleep_until(not_before).await;
        self.0.mark_unchanged();
    }
}
