//! Wakes requests that are waiting for the queue to change. One task watches the store for all of them.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{ChangeCursor, Inspector};
use jobq_worker::Health;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

/// The minimum time between notifications. A busy queue changes thousands of times a second.
const PAUSE: Duration = Duration::from_millis(25);

/// How often to check the database for writes if the store has no way to be notified of them.
const POLL: Duration = Duration::from_millis(100);

/// How often to check the database for writes if the store is notified of them, in case a notification was lost.
const MAX_POLL: Duration = Duration::from_secs(1);

/// How long to wait before watching the store again after an error.
const RETRY: Duration = Duration::from_secs(1);

/// Notifies listeners when the queue has changed, at most every 25 ms.
pub(super) struct ChangeNotifier {
    beats: watch::Receiver<u64>,
    _task: AbortOnDropHandle<()>,
}

impl ChangeNotifier {
    pub(super) fn start(store: Arc<dyn Inspector>, health: &Health) -> Self {
        let (beat, beats) = watch::channel(0);
        Self { beats, _task: AbortOnDropHandle::new(health.spawn(follow(store, beat))) }
    }

    /// Returns a receiver for future notifications.
    pub(super) fn listen(&self) -> watch::Receiver<u64> {
        let mut beats = self.beats.clone();
        beats.mark_unchanged();
        beats
    }
}

async fn follow(store: Arc<dyn Inspector>, beat: watch::Sender<u64>) {
    let mut seen = ChangeCursor::default();
    loop {
        match store.wait_for_change(seen, POLL, MAX_POLL).await {
            Ok(cursor) => {
                seen = cursor;
                beat.send_modify(|count| *count += 1);
                tokio::time::sleep(PAUSE).await;
            }
            Err(error) if error.is_fatal() => return,
            Err(_) => tokio::time::sleep(RETRY).await,
        }
    }
}
