//! Where a request comes from.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use jobq_config::Settings;
use tokio::sync::OnceCell;

use super::file_access::may_write;
use crate::sys;

/// The client's end of a connection. The server stores it in the extensions of each request.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    address: SocketAddr,
    server: SocketAddr,
    is_trusted: Arc<OnceCell<bool>>,
}

impl Peer {
    pub(crate) fn new(address: SocketAddr, server: SocketAddr) -> Self {
        Self { address, server, is_trusted: Arc::default() }
    }

    pub(crate) const fn ip(&self) -> IpAddr {
        self.address.ip()
    }

    pub(crate) const fn is_local(&self) -> bool {
        self.ip().to_canonical().is_loopback()
    }

    /// Returns whether a local client could change the queue without the API: it runs as root or as the daemon's user,
    /// or may write the SQLite file. If the system doesn't say who owns a socket, every local client is trusted.
    pub(crate) async fn is_trusted(&self, settings: &Settings) -> bool {
        if !sys::KNOWS_SOCKET_OWNERS {
            return true;
        }
        let Self { address, server, .. } = *self;
        let look_up = || async {
            let file = settings.queue.database.file().map(ToOwned::to_owned);
            let is_trusted = move |user: u32| {
                user == 0 || user == rustix::process::geteuid().as_raw() || file.is_some_and(|it| may_write(user, &it))
            };
            let decide = move || sys::socket_owner(address, server).is_some_and(is_trusted);
            tokio::task::spawn_blocking(decide).await.unwrap_or(false)
        };
        *self.is_trusted.get_or_init(look_up).await
    }
}
