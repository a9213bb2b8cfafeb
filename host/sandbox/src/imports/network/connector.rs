//! Opens the TCP connections that carry guests' HTTP requests and sockets, with or without TLS.

use std::io;
use std::net::SocketAddr;

use async_trait::async_trait;
use tokio::net::TcpStream;

/// Opens connections. The sandbox calls it only for addresses that the grants allow, and for the proxy.
#[async_trait]
pub trait Connector: Send + Sync {
    /// Connects to `address`.
    ///
    /// # Errors
    ///
    /// Fails if the address can't be reached.
    async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream>;
}

/// The system's network.
pub(super) struct SystemConnector;

#[async_trait]
impl Connector for SystemConnector {
    async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(address).await
    }
}
