//! Idle connections, kept for the next request of the same job type to the same origin.
//!
//! A connection is never shared between job types, because a server may tie one type's credentials to the connection.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::{Request, Response};
use hyper::body::Incoming;
use parking_lot::Mutex;
use tokio::task::JoinHandle;

use super::backpressure::ReadGate;
use super::connection::{Connection, NoResponse};
use super::lent_body::LentBody;
use super::request_body::Upload;
use crate::grants::origin::Origin;

/// The maximum number of idle connections across all job types. Each is a file descriptor.
const MAX_KEPT: usize = 64;

/// The maximum number of idle connections per type and origin.
const MAX_PER_KEY: usize = 8;

/// How long an idle connection is kept. Many servers close them after a minute.
const MAX_IDLE: Duration = Duration::from_secs(30);

/// A connection older than this isn't reused, so that a change in DNS takes effect.
const MAX_AGE: Duration = Duration::from_secs(300);

/// Identifies the requests that may reuse a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) job_type: Arc<str>,
    pub(super) origin: Origin,
    /// Whether the connection bypasses any proxy. A reload can change that for an origin.
    pub(super) is_internal: bool,
}

/// The idle connections of all job types, ordered from the longest idle to the most recently used.
#[derive(Default)]
pub(in crate::imports) struct Pool {
    kept: Mutex<Vec<Kept>>,
    sweeper: Mutex<Option<JoinHandle<()>>>,
}

struct Kept {
    key: Key,
    connection: Connection,
    idle_since: Instant,
}

impl Kept {
    fn has_expired(&self) -> bool {
        self.connection.is_closed() || self.idle_since.elapsed() > MAX_IDLE
    }
}

impl Pool {
    /// Takes an idle connection for `key` that is ready and whose address is still `permitted`.
    pub(super) async fn take(self: &Arc<Self>, key: &Key, permitted: impl Fn(IpAddr) -> bool) -> Option<Checkout> {
        loop {
            let mut connection = self.pop(key)?;
            if connection.address.is_none_or(&permitted) && connection.is_ready().await {
                return Some(self.check_out(key.clone(), connection));
            }
        }
    }

    /// Wraps a connection so that it can be returned to the pool after use.
    pub(super) fn check_out(self: &Arc<Self>, key: Key, connection: Connection) -> Checkout {
        Checkout { pool: Arc::clone(self), connection, key, upload: Upload::default() }
    }

    /// Removes and returns the most recently used connection for `key`.
    fn pop(&self, key: &Key) -> Option<Connection> {
        let mut kept = self.kept.lock();
        kept.retain(|kept| !kept.has_expired());
        let at = kept.iter().rposition(|kept| kept.key == *key)?;
        Some(kept.remove(at).connection)
    }

    fn keep(self: &Arc<Self>, key: Key, connection: Connection) {
        if connection.is_closed() || connection.age() > MAX_AGE {
            return;
        }
        {
            let mut kept = self.kept.lock();
            kept.retain(|kept| !kept.has_expired());
            let of_key = kept.iter().filter(|kept| kept.key == key).count();
            // Evict the connection that has been idle longest.
            if of_key >= MAX_PER_KEY {
                if let Some(at) = kept.iter().position(|kept| kept.key == key) {
                    kept.remove(at);
                }
            } else if kept.len() >= MAX_KEPT {
                kept.remove(0);
            }
            kept.push(Kept { key, connection, idle_since: Instant::now() });
        }
        self.sweep_later();
    }

    /// Starts the task that closes expired connections, unless it is running. The task ends when the pool is empty.
    fn sweep_later(self: &Arc<Self>) {
        let mut sweeper = self.sweeper.lock();
        if sweeper.as_ref().is_some_and(|sweeper| !sweeper.is_finished()) {
            return;
        }
        let pool = Arc::downgrade(self);
        *sweeper = Some(tokio::spawn(async move {
            loop {
                tokio::time::sleep(MAX_IDLE / 4).await;
                let Some(pool) = pool.upgrade() else { return };
                let mut sweeper = pool.sweeper.lock();
                let mut kept = pool.kept.lock();
                kept.retain(|kept| !kept.has_expired());
                if kept.is_empty() {
                    *sweeper = None;
                    return;
                }
            }
        }));
    }
}

/// A connection in use. Dropping it closes the connection; [`check_in`](Self::check_in) returns it to the pool instead.
pub(super) struct Checkout {
    pool: Arc<Pool>,
    connection: Connection,
    key: Key,
    pub(super) upload: Upload,
}

impl Checkout {
    pub(super) async fn send(&mut self, request: Request<LentBody>) -> Result<Response<Incoming>, NoResponse> {
        self.upload = request.body().upload.clone();
        self.connection.send(request, &self.key.origin).await
    }

    pub(super) fn gate(&self) -> ReadGate {
        self.connection.gate.clone()
    }

    /// Returns the connection to the pool after its response has been read. It is closed instead if the request body
    /// wasn't sent completely.
    pub(super) fn check_in(self) {
        if self.upload.is_complete() {
            self.pool.keep(self.key, self.connection);
        }
    }
}
