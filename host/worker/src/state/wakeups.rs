//! How the tasks of a pool wake each other, so that none of them has to poll an idle queue.

use tokio::sync::futures::Notified;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use crate::machine::dispatch::Event;

/// What other tasks tell the dispatcher.
pub(crate) enum DispatcherMessage {
    /// An event for the dispatcher's state machine.
    Event(Event),
    /// A request to show that the dispatcher's loop is running.
    Ping(oneshot::Sender<()>),
}

/// The channels to the dispatcher, the heartbeat and the other background loops.
///
/// A task that is busy when it is woken sees the wake-up the next time it waits. Several wake-ups count as one.
pub(crate) struct Wakeups {
    inbox: mpsc::UnboundedSender<DispatcherMessage>,
    dispatcher: Notify,
    heartbeat: Notify,
    deadlines: Notify,
    writes: watch::Sender<u64>,
}

impl Wakeups {
    pub(super) fn new(inbox: mpsc::UnboundedSender<DispatcherMessage>) -> Self {
        Self {
            inbox,
            dispatcher: Notify::new(),
            heartbeat: Notify::new(),
            deadlines: Notify::new(),
            writes: watch::Sender::default(),
        }
    }

    /// Sends a message to the dispatcher. The message is dropped if the dispatcher has ended.
    pub(crate) fn send(&self, message: DispatcherMessage) {
        _ = self.inbox.send(message);
    }

    pub(crate) fn send_event(&self, event: Event) {
        self.send(DispatcherMessage::Event(event));
    }

    /// Waits until the dispatcher responds. Returns `false` if it has ended.
    pub(crate) async fn ping_dispatcher(&self) -> bool {
        let (reply, received) = oneshot::channel();
        self.inbox.send(DispatcherMessage::Ping(reply)).is_ok() && received.await.is_ok()
    }

    /// Tells the dispatcher that there may be jobs to claim.
    pub(crate) fn wake_dispatcher(&self) {
        self.dispatcher.notify_one();
    }

    pub(crate) fn dispatcher_woken(&self) -> Notified<'_> {
        self.dispatcher.notified()
    }

    /// Ends the long pause that the heartbeat takes while no job is running.
    pub(crate) fn wake_heartbeat(&self) {
        self.heartbeat.notify_one();
    }

    pub(crate) fn heartbeat_woken(&self) -> Notified<'_> {
        self.heartbeat.notified()
    }

    /// Starts a search for the overdue jobs of deployed types. Unlike the other wake-ups, this one is dropped if the
    /// task is busy, because the clock may jump before the task waits again.
    pub(crate) fn wake_deadlines(&self) {
        self.deadlines.notify_waiters();
    }

    pub(crate) fn deadlines_woken(&self) -> Notified<'_> {
        self.deadlines.notified()
    }

    /// Tells every task that this process or another has written to the queue.
    pub(crate) fn queue_written(&self) {
        self.wake_heartbeat();
        self.writes.send_modify(|count| *count += 1);
        self.wake_dispatcher();
    }

    /// Returns how often [`queue_written`](Self::queue_written) has been called.
    pub(crate) fn writes(&self) -> u64 {
        *self.writes.borrow()
    }

    /// Returns a receiver that is notified by each [`queue_written`](Self::queue_written).
    pub(crate) fn watch_writes(&self) -> watch::Receiver<u64> {
        self.writes.subscribe()
    }
}
