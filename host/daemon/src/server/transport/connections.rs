//! Accepts connections, and limits what slow and hostile clients can use up: descriptors, memory and time.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use axum::Router;
use axum::http::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{self, AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_io_timeout::TimeoutStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_util::sync::CancellationToken;
use tower_service::Service as _;

use super::peer::Peer;
use super::slots::{Slot, Slots};
use super::tls::Certificate;

/// How long a client may take to send the request line and headers. This also limits how long a connection can be idle.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// A client that reads none of its response for this long is considered disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum size of the request line and headers, in bytes.
const MAX_HEAD: usize = 32 << 10;

/// The size of a connection's read buffer, in bytes.
const MAX_BUFFER: usize = 64 << 10;

const MAX_HEADERS: usize = 64;

/// The delay after `accept` fails, usually because the process has run out of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// How long the server keeps reading and discarding a client's input before it closes the connection. Closing with
/// unread input would reset the connection, and the client could lose the response.
const LINGER_TIMEOUT: Duration = Duration::from_secs(2);

/// Accepts and serves connections until `stop` is cancelled, and then waits for their current requests. Dropping the
/// future closes them all. A connection uses TLS if `tls` holds a certificate when the connection is accepted.
pub(crate) async fn accept(
    listener: TcpListener,
    tls: Arc<ArcSwapOption<Certificate>>,
    router: Router,
    stop: CancellationToken,
) {
    let mut slots = Slots::default();
    let mut tasks = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = tasks.join_next() => continue,
            () = stop.cancelled() => break,
        };
        match accepted {
            Ok((stream, peer)) => {
                let Ok(server) = stream.local_addr() else { continue };
                let slot = slots.admit(peer.ip()).await;
                let connection =
                    Connection { peer: Peer::new(peer, server), router: router.clone(), slot, stop: stop.clone() };
                let tls = tls.load().as_ref().map(|certificate| certificate.config.clone());
                tasks.spawn(connection.accept(stream, tls));
            }
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
    drop(listener);
    while tasks.join_next().await.is_some() {}
}

struct Connection {
    peer: Peer,
    router: Router,
    slot: Arc<Slot>,
    stop: CancellationToken,
}

impl Connection {
    async fn accept(self, stream: TcpStream, tls: Option<Arc<ServerConfig>>) {
        _ = stream.set_nodelay(true);
        let Some(config) = tls else { return self.serve(stream).await };
        let accepted = tokio::select! {
            accepted = tokio::time::timeout(HEAD_TIMEOUT, TlsAcceptor::from(config).accept(stream)) => accepted,
            () = self.slot.evicted.cancelled() => return,
            () = self.stop.cancelled() => return,
        };
        if let Ok(Ok(stream)) = accepted {
            self.serve(stream).await;
        }
    }

    /// Serves requests, and then discards any remaining input for a while, as RFC 9112, section 9.6, recommends.
    ///
    /// Closing a socket with unread input resets it, and a client that is still uploading would lose the error
    /// response.
    async fn serve(self, stream: impl AsyncRead + AsyncWrite) {
        let mut stream = TimeoutStream::new(stream);
        stream.set_write_timeout(Some(WRITE_TIMEOUT));
        let mut stream = Box::pin(stream);
        if !self.respond(&mut stream).await {
            return;
        }
        let mut sink = io::sink();
        tokio::select! {
            _ = tokio::time::timeout(LINGER_TIMEOUT, io::copy(&mut stream, &mut sink)) => {}
            () = self.slot.evicted.cancelled() => {}
            () = self.stop.cancelled() => {}
        }
    }

    /// Serves requests until the connection ends. Returns `false` if it failed, was evicted, or was closed because the
    /// daemon is stopping.
    async fn respond(&self, stream: impl AsyncRead + AsyncWrite + Unpin) -> bool {
        let service = service_fn(|mut request: Request<Incoming>| {
            request.extensions_mut().insert(self.peer.clone());
            request.extensions_mut().insert(self.slot.clone());
            self.router.clone().call(request)
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_TIMEOUT)
            .max_header_size(MAX_HEAD)
            .max_headers(MAX_HEADERS)
            .max_buf_size(MAX_BUFFER)
            .serve_connection(TokioIo::new(stream), service);
        tokio::pin!(connection);
        tokio::select! {
            ended = connection.as_mut() => return ended.is_ok(),
            () = self.slot.evicted.cancelled() => return false,
            () = self.stop.cancelled() => {}
        }
        connection.as_mut().graceful_shutdown();
        _ = connection.await;
        false
    }
}
