//! Paces a task that polls the queue, so that it costs nothing while the queue doesn't change.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::state::PoolState;

/// The longest wait, in case a write goes unreported.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The writes to the queue, by any process, since the task last polled.
pub(super) struct Changes(watch::Receiver<()>);

impl Changes {
    pub(super) fn of(pool: &PoolState) -> Self {
        Self(pool.written.subscribe())
    }

    /// Returns when it is worth polling again: after `cooldown`, and once the queue has changed.
    pub(super) async fn wait(&mut self, cooldown: Duration) {
        sleep(cooldown).await;
        _ = timeout(MAX_WAIT, self.0.changed()).await;
    }
}
