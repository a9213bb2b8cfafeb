//! What the sockets of one instance share: its grants, and the limits and the log of its current attempt.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytesize::ByteSize;
use parking_lot::Mutex;
use wasmtime_wasi::p2::bindings::sockets::network::ErrorCode;

use super::policy::TcpPolicy;
use super::unsent::Unsent;
use crate::grants::tcp::TcpGrant;
use crate::grants::{Grants, SocketBuffers};
use crate::imports::network::{Network, OWN_ADDRESS};
use crate::imports::open_connections::{OpenConnection, OpenConnections};
use crate::limits::Limits;
use crate::output::Output;
use crate::output::warnings::Warnings;
use crate::services::continuation::share;

/// The maximum number of connections that an attempt may start in total, including those that have closed.
const MAX_CONNECTIONS: usize = 1_000;

/// The maximum number of open connections per instance. Each is a file descriptor.
const MAX_OPEN: usize = 64;

/// Admits the connections of one instance, or denies them and logs why.
pub(crate) struct SocketGate {
    pub(super) policy: TcpPolicy,
    pub(super) shared: Arc<Shared>,
    open: Arc<OpenConnections>,
    /// The number of connections that the current attempt has started.
    opened: usize,
}

/// The state that an instance's connections and lookups share while they run.
pub(super) struct Shared {
    pub(super) network: Arc<Network>,
    pub(super) buffers: SocketBuffers,
    warnings: Mutex<Arc<Warnings>>,
    max_transfer: usize,
    transferred: AtomicUsize,
    /// The estimated host memory of the certificate authorities that the guest has supplied for open connections.
    pub(super) roots_bytes: AtomicUsize,
    pub(super) unsent: Unsent,
}

impl SocketGate {
    pub(crate) fn new(
        network: Arc<Network>,
        grants: &Grants,
        limits: &Limits,
        job_type: &str,
        output: Arc<Output>,
    ) -> Self {
        let shared = Shared {
            network,
            buffers: grants.socket_buffers,
            warnings: Mutex::new(Arc::new(Warnings::new(output))),
            max_transfer: limits.max_transfer,
            transferred: AtomicUsize::new(0),
            roots_bytes: AtomicUsize::new(0),
            unsent: Unsent::default(),
        };
        let policy = TcpPolicy::new(grants, job_type.to_owned());
        Self { policy, shared: Arc::new(shared), open: Arc::default(), opened: 0 }
    }

    /// Gives the next attempt its own limits and log. Connections that are still open count as open.
    pub(crate) fn start_attempt(&mut self, output: Arc<Output>) {
        self.opened = 0;
        self.shared.transferred.store(0, Ordering::Relaxed);
        *self.shared.warnings.lock() = Arc::new(Warnings::new(output));
    }

    /// Returns the share of its connections that the attempt has started.
    pub(crate) fn spent_connections(&self) -> f64 {
        share(self.opened as u64, MAX_CONNECTIONS as u64)
    }

    /// Returns the share of `max_transfer` that the attempt has used.
    pub(crate) fn spent_transfer(&self) -> f64 {
        share(self.shared.transferred.load(Ordering::Relaxed) as u64, self.shared.max_transfer as u64)
    }

    /// Returns the estimated bytes of host memory that the open connections use, besides their streams.
    pub(crate) fn held_bytes(&self) -> usize {
        self.shared.roots_bytes.load(Ordering::Relaxed) + self.open.count() * self.shared.buffers.charge()
    }

    /// Returns whether at most half of `MAX_OPEN` connections are open, so that the next attempt can open the rest.
    pub(crate) fn has_room(&self) -> bool {
        self.open.count() <= MAX_OPEN / 2
    }

    pub(crate) fn network(&self) -> Arc<Network> {
        Arc::clone(&self.shared.network)
    }

    /// Waits until everything that the guest has written is sent. Fails with a description of what was lost.
    pub(crate) fn finish_sending(&self) -> impl Future<Output = Result<(), String>> + use<> {
        let shared = Arc::clone(&self.shared);
        async move { shared.unsent.finish().await }
    }

    /// Returns a peer that hasn't been sent everything yet.
    pub(crate) fn slow_peer(&self) -> Option<String> {
        self.shared.unsent.slow_peer()
    }

    /// Logs the connections that are still open. Call it when the attempt has timed out, because they may be the
    /// reason.
    pub(crate) fn log_open_connections(&self) {
        if let Some(names) = self.open.names(None) {
            self.shared.warnings().add(format!("TCP connections still open at the time limit: {names}"));
        }
    }

    /// Logs why something is denied, and returns the error for the guest.
    pub(super) fn deny(&self, reason: &str) -> ErrorCode {
        self.shared.warnings().deny(reason);
        ErrorCode::AccessDenied
    }

    /// Checks a connection to `address` against the grants and limits. Returns the grant that allows it, and a guard
    /// that counts it as open.
    pub(super) fn admit(&mut self, address: SocketAddr) -> Result<(TcpGrant, OpenConnection), ErrorCode> {
        let peer = self.policy.peer(address).map_err(|reason| self.deny(&reason))?;
        if self.shared.network.is_own_api(address) {
            return Err(self.deny(&format!("denied a connection to {peer}: {OWN_ADDRESS}")));
        }

        let too_many = |limit: String| {
            self.shared.warnings().deny(format!("denied a connection to {peer}: one attempt may {limit}"));
            ErrorCode::NewSocketLimit
        };
        if self.opened == MAX_CONNECTIONS {
            return Err(too_many(format!("open at most {MAX_CONNECTIONS}")));
        }
        let Some(open) = self.open.add(&peer, MAX_OPEN) else {
            return Err(too_many(format!("have {MAX_OPEN} open at once")));
        };
        self.opened += 1;
        Ok((peer, open))
    }
}

impl Drop for SocketGate {
    fn drop(&mut self) {
        self.shared.unsent.abandon();
    }
}

impl Shared {
    /// Returns the warnings of the current attempt.
    pub(super) fn warnings(&self) -> Arc<Warnings> {
        Arc::clone(&self.warnings.lock())
    }

    /// Counts bytes that were received or are about to be sent. Returns `false` once the total exceeds `max_transfer`.
    pub(super) fn count_transfer(&self, bytes: usize) -> bool {
        let before = self.transferred.fetch_add(bytes, Ordering::Relaxed);
        let fits = before.saturating_add(bytes) <= self.max_transfer;
        if !fits {
            let limit = ByteSize::b(self.max_transfer as u64);
            self.warnings().add(format!(
                "the TCP connections of this attempt have transferred more than `max_transfer` allows ({limit})"
            ));
        }
        fits
    }
}
