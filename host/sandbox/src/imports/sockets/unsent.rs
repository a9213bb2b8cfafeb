//! Sends the bytes that a guest has written to its connections, even after it has closed them or has returned.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::connection::{Connection, Writer};

/// How long a peer has to take the last bytes of a connection that the guest has given up on.
const LINGER: Duration = Duration::from_secs(5);

/// The connections of one instance that can have unsent bytes.
#[derive(Default)]
pub(super) struct Unsent {
    connections: Mutex<Vec<Weak<Mutex<Connection>>>>,
    /// Each task keeps a connection open until its bytes are sent.
    closing: Mutex<JoinSet<()>>,
    /// Describes the first bytes that couldn't be sent after the guest had stopped looking.
    lost: Arc<Mutex<Option<String>>>,
}

impl Unsent {
    pub(super) fn watch(&self, connection: &Arc<Mutex<Connection>>) {
        let new = Arc::downgrade(connection);
        let mut connections = self.connections.lock();
        connections.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&new));
        connections.push(new);
    }

    pub(super) fn send_in_background(&self, connection: &Arc<Mutex<Connection>>) {
        let sending = self.send(Arc::clone(connection));
        let mut closing = self.closing.lock();
        while closing.try_join_next().is_some() {}
        closing.spawn(sending);
    }

    /// Returns the connections that have unsent bytes.
    pub(super) fn pending(&self) -> Vec<Arc<Mutex<Connection>>> {
        let connections: Vec<_> = self.connections.lock().iter().filter_map(Weak::upgrade).collect();
        connections.into_iter().filter(|connection| connection.lock().poll_sent().is_pending()).collect()
    }

    /// Waits until every connection has sent its bytes. Fails with a description of those that were lost.
    pub(super) async fn finish(&self) -> Result<(), String> {
        for connection in self.pending() {
            self.send(connection).await;
        }
        let mut closing = std::mem::take(&mut *self.closing.lock());
        while closing.join_next().await.is_some() {}
        self.lost.lock().take().map_or(Ok(()), Err)
    }

    /// Closes the connections that the guest no longer has.
    pub(super) fn abandon(&self) {
        self.closing.lock().abort_all();
    }

    fn send(&self, connection: Arc<Mutex<Connection>>) -> impl Future<Output = ()> + use<> {
        let lost = Arc::clone(&self.lost);
        async move {
            let writer = Writer::of(&connection);
            if connection.lock().is_given_up {
                _ = timeout(LINGER, writer.sent()).await;
                return connection.lock().drop_unsent();
            }
            writer.sent().await;
            let connection = connection.lock();
            if let Some(error) = connection.send_failure() {
                let peer = &connection.peer;
                lost.lock().get_or_insert(format!("the last bytes that it wrote to {peer} were not sent: {error}"));
            }
        }
    }
}
