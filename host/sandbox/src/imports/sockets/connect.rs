//! Connects to a granted peer, through TLS if its grant says so.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use wasmtime_wasi::p2::bindings::sockets::network::ErrorCode;

use super::connection::Connection;
use super::gate::Shared;
use super::transport::Transport;
use crate::grants::tcp::TcpGrant;
use crate::imports::network::{Protocol, TlsFailure};
use crate::imports::open_connections::OpenConnection;

/// How long connecting may take, including the TLS handshake. An upgrade to TLS may take as long again.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// Connects to `address`, which belongs to `peer`.
pub(super) async fn connect(
    peer: TcpGrant,
    address: SocketAddr,
    shared: Arc<Shared>,
    open: OpenConnection,
) -> Result<Connection, ErrorCode> {
    let end = Instant::now() + TIMEOUT;
    let tcp =
        timeout_at(end, shared.network.connect(address, shared.buffers)).await.map_err(|_| ErrorCode::Timeout)??;
    if !peer.tls {
        return Ok(Connection::new(Transport::Plain(tcp), peer, shared, open));
    }

    match shared.network.secure(Protocol::Other, &peer.host, tcp, end).await {
        Ok(stream) => Ok(Connection::new(Transport::Tls(Box::new(stream)), peer, shared, open)),
        Err(failure) => {
            shared.warnings().add(failure.about(&peer));
            match failure {
                TlsFailure::Timeout => Err(ErrorCode::Timeout),
                _ => Err(ErrorCode::ConnectionAborted),
            }
        }
    }
}
