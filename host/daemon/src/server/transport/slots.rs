//! Limits the number of connections. At the limit, a new connection evicts an idle one. A connection counts as idle
//! until its request has been authorised, read and admitted.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

/// The maximum number of open connections. This leaves file descriptors for the rest of the daemon.
pub(crate) const MAX_CONNECTIONS: usize = 512;

/// A connection can't be evicted until it is this old, so that it has time to send its request during a flood of new
/// connections.
const GRACE: Duration = Duration::from_millis(50);

/// A client with at least this many idle connections is greedy, and its connections are evicted first.
///
/// The threshold must not be low. While the connection chosen for eviction is younger than [`GRACE`], the server
/// accepts no others. If a client with a few new connections counted as greedy, the server would keep waiting for those
/// connections, although older ones could be evicted at once.
const GREEDY: usize = 64;

/// The open connections.
#[derive(Default)]
pub(super) struct Slots(Vec<Weak<Slot>>);

/// The record of one open connection, which is stored in the extensions of its requests. Dropping the record makes room
/// for another connection.
pub(crate) struct Slot {
    peer: IpAddr,
    /// The name of the token that authorised the connection's latest request.
    token: Mutex<Option<String>>,
    opened_at: Instant,
    /// When the connection last became idle, or `None` while it is [`Busy`].
    idle_since: Mutex<Option<Instant>>,
    pub(super) evicted: CancellationToken,
}

impl Slot {
    /// Records which access token uses this connection.
    ///
    /// Eviction targets a client with many idle connections, and identifies a client by its address and token. The
    /// address alone isn't enough, because all clients behind a proxy share it, and would be treated as one client.
    pub(crate) fn assign(&self, token: Option<&str>) {
        *self.token.lock() = token.map(str::to_owned);
    }
}

impl Slots {
    /// Returns a slot for a new connection, evicting another if necessary.
    pub(super) async fn admit(&mut self, peer: IpAddr) -> Arc<Slot> {
        while self.is_full() {
            match self.victim() {
                Some(slot) if slot.opened_at.elapsed() >= GRACE => slot.evicted.cancel(),
                Some(slot) => sleep_until(slot.opened_at + GRACE).await,
                None => sleep(GRACE).await,
            }
        }
        let now = Instant::now();
        let slot = Arc::new(Slot {
            peer,
            token: Mutex::default(),
            opened_at: now,
            idle_since: Mutex::new(Some(now)),
            evicted: CancellationToken::new(),
        });
        self.0.push(Arc::downgrade(&slot));
        slot
    }

    fn is_full(&mut self) -> bool {
        self.0.retain(|slot| slot.upgrade().is_some_and(|slot| !slot.evicted.is_cancelled()));
        self.0.len() >= MAX_CONNECTIONS
    }

    /// Chooses the connection to evict. If any client is [`GREEDY`], this is the longest-idle connection of the client
    /// with the most idle connections. Otherwise, it is the longest-idle connection overall.
    fn victim(&self) -> Option<Arc<Slot>> {
        let mut by_client = BTreeMap::<_, Vec<_>>::new();
        for slot in self.0.iter().filter_map(Weak::upgrade) {
            let Some(since) = *slot.idle_since.lock() else { continue };
            let client = (slot.peer, slot.token.lock().clone());
            by_client.entry(client).or_default().push((since, slot));
        }

        let mut ranked = Vec::new();
        for idle in by_client.into_values() {
            let greed = if idle.len() >= GREEDY { idle.len() } else { 0 };
            for (since, slot) in idle {
                let rank = (Reverse(greed), since);
                ranked.push((rank, slot));
            }
        }
        ranked.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, slot)| slot)
    }
}

/// A guard that protects a connection from eviction while its request is being handled.
pub(crate) struct Busy(Arc<Slot>);

impl Busy {
    pub(crate) fn new(slot: Arc<Slot>) -> Self {
        *slot.idle_since.lock() = None;
        Self(slot)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        *self.0.idle_since.lock() = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_greediest_client_loses_its_longest_idle_connection() {
        let modest = IpAddr::from([192, 0, 2, 1]);
        let greedy = IpAddr::from([192, 0, 2, 2]);
        let mut slots = Slots::default();
        let mut open = vec![slots.admit(modest).await];
        while open.len() < MAX_CONNECTIONS {
            open.push(slots.admit(greedy).await);
        }
        let _busy = Busy::new(open[1].clone());
        drop(Busy::new(open[2].clone()));
        open[3].assign(Some("worker"));
        let new = slots.admit(greedy).await;
        let evicted: Vec<usize> = (0..open.len()).filter(|index| open[*index].evicted.is_cancelled()).collect();
        assert_eq!(evicted, [4]);
        assert!(open[4].opened_at.elapsed() >= GRACE && slots.is_full());
        drop(new);
        assert!(!slots.is_full());
    }

    #[tokio::test]
    async fn a_few_new_connections_are_not_awaited_while_older_ones_are_idle() {
        let mut slots = Slots::default();
        let mut open = Vec::new();
        for address in (2..MAX_CONNECTIONS as u32).chain([0, 0]) {
            open.push(slots.admit(IpAddr::from(address.to_be_bytes())).await);
        }
        assert!(Arc::ptr_eq(&slots.victim().unwrap(), &open[0]));
    }
}
