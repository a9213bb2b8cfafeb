//! Sends the bytes that a guest has written to its connections, even after it has closed them or has returned.

use std::sync::{Arc, Weak};

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::task::JoinSet;

/// The sending half of a connection.
#[async_trait]
pub(super) trait Sender: Send + Sync {
    /// Returns the peer, if it hasn't been sent everything yet.
    fn slow_peer(&self) -> Option<String>;

    /// Sends the remaining bytes. Fails with a description of their loss.
    async fn finish(self: Arc<Self>) -> Result<(), String>;
}

/// The connections of one instance that can have unsent bytes.
#[derive(Default)]
pub(super) struct Unsent {
    senders: Mutex<Vec<Weak<dyn Sender>>>,
    /// Each task keeps a connection open until its bytes are sent.
    closing: Mutex<JoinSet<()>>,
    /// Describes the first bytes that couldn't be sent after the guest had stopped looking.
    lost: Arc<Mutex<Option<String>>>,
}

impl Unsent {
    pub(super) fn watch(&self, sender: Weak<dyn Sender>) {
        let mut senders = self.senders.lock();
        senders.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&sender));
        senders.push(sender);
    }

    pub(super) fn send_in_background(&self, sender: Arc<dyn Sender>) {
        let sending = self.send(sender);
        let mut closing = self.closing.lock();
        while closing.try_join_next().is_some() {}
        closing.spawn(sending);
    }

    /// Returns a peer that hasn't been sent everything yet.
    pub(super) fn slow_peer(&self) -> Option<String> {
        self.senders().iter().find_map(|sender| sender.slow_peer())
    }

    /// Waits until every connection has sent its bytes. Fails with a description of those that were lost.
    pub(super) async fn finish(&self) -> Result<(), String> {
        let pending: Vec<_> = self.senders().into_iter().filter(|sender| sender.slow_peer().is_some()).collect();
        for sender in pending {
            self.send(sender).await;
        }
        let mut closing = std::mem::take(&mut *self.closing.lock());
        while closing.join_next().await.is_some() {}
        self.lost.lock().take().map_or(Ok(()), Err)
    }

    /// Closes the connections that the guest no longer has.
    pub(super) fn abandon(&self) {
        self.closing.lock().abort_all();
    }

    fn senders(&self) -> Vec<Arc<dyn Sender>> {
        self.senders.lock().iter().filter_map(Weak::upgrade).collect()
    }

    fn send(&self, sender: Arc<dyn Sender>) -> impl Future<Output = ()> + use<> {
        let lost = Arc::clone(&self.lost);
        async move {
            if let Err(problem) = sender.finish().await {
                lost.lock().get_or_insert(problem);
            }
        }
    }
}
