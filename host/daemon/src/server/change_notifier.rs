//! Wakes requests that are waiting for the queue to change. One task watches the store for all of them,
//! and only while there are any.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{ChangeCursor, Inspector};
use jobq_worker::Health;
use tokio::sync::{Notify, watch};
use tokio_util::task::AbortOnDropHandle;

/// The minimum time between notifications. A busy queue changes thousands of times a second.
const PAUSE: Duration = Duration::from_millis(25);

/// How often to check the database for writes if the store has no way to be notified of them.
const POLL: Duration = Duration::from_millis(100);

/// The same in a command's process, where every write is another process's.
const COMMAND_POLL: Duration = Duration::from_millis(20);

/// How often to check the database for writes if the store is notified of them, in case a notification was lost.
const MAX_POLL: Duration = Duration::from_secs(1);

/// How long to wait before watching the store again after an error.
const RETRY: Duration = Duration::from_secs(1);

/// Notifies listeners when the queue has changed, at most every 25 ms.
pub(super) struct ChangeNotifier {
    /// Each listener gets a clone of this.
    beats: watch::Receiver<u64>,
    listener_added: Arc<Notify>,
    _task: AbortOnDropHandle<()>,
}

impl ChangeNotifier {
    /// Starts watching `store`. In a daemon, its `health` supervises the task.
    pub(super) fn start(store: Arc<dyn Inspector>, health: Option<&Health>) -> Self {
        let (beat, beats) = watch::channel(0);
        let listener_added = Arc::new(Notify::new());
        let task = match health {
            Some(health) => health.spawn(follow(store, POLL, beat, listener_added.clone())),
            None => tokio::spawn(follow(store, COMMAND_POLL, beat, listener_added.clone())),
        };
        Self { beats, listener_added, _task: AbortOnDropHandle::new(task) }
    }

    /// Returns a receiver for future notifications. The first may be about an earlier change.
    pub(super) fn listen(&self) -> watch::Receiver<u64> {
        let mut beats = self.beats.clone();
        beats.mark_unchanged();
        self.listener_added.notify_one();
        beats
    }
}

async fn follow(store: Arc<dyn Inspector>, poll: Duration, beat: watch::Sender<u64>, listener_added: Arc<Notify>) {
    let mut seen = ChangeCursor::default();
    loop {
        // The notifier's own receiver isn't a listener.
        while beat.receiver_count() <= 1 {
            listener_added.notified().await;
        }
        match store.wait_for_change(seen, poll, MAX_POLL).await {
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
