//! Accepts connections, and limits what slow and hostile clients can use up: descriptors, memory and time.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::Request;
use http_body::{Frame, SizeHint};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_io_timeout::TimeoutStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_util::sync::CancellationToken;
use tower_service::Service as _;

use super::peer::Peer;
use super::tls::Certificate;

/// Connections at once. Each takes a file descriptor, of which the rest of the daemon needs some.
const MAX_CONNECTIONS: usize = 512;

/// How long a client may take for the head of a request, and how long a connection without a request stays open.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// A client that reads none of its response for this long is considered disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// Bytes of the longest head of a request.
const MAX_HEAD: usize = 32 << 10;

/// The most headers of a request.
const MAX_HEADERS: usize = 64;

/// The pause after no connection could be accepted, because the process has no descriptor left.
const PAUSE: Duration = Duration::from_millis(100);

/// How long responses may take to reach their clients when the daemon stops.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);

/// Serves connections until `stop` is cancelled, through TLS while there is a certificate.
pub(crate) async fn accept(
    listener: TcpListener,
    tls: Arc<ArcSwapOption<Certificate>>,
    router: Router,
    stop: CancellationToken,
) {
    let (connections, mut tasks) = (Arc::new(Connections::default()), JoinSet::new());
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = tasks.join_next() => continue,
            () = stop.cancelled() => break,
        };
        match accepted {
            Ok((stream, peer)) => {
                if let Some(slot) = connections.admit() {
                    let connection =
                        Connection { peer: Peer(peer.ip()), router: router.clone(), slot, stop: stop.clone() };
                    let tls = tls.load().as_ref().map(|certificate| certificate.config.clone());
                    tasks.spawn(connection.accept(stream, tls));
                }
            }
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
    drop(listener);
    let all = async { while tasks.join_next().await.is_some() {} };
    // What has not ended by then is aborted with the set.
    _ = tokio::time::timeout(DRAIN_TIMEOUT, all).await;
}

/// A client, and what is needed to serve it.
struct Connection {
    peer: Peer,
    router: Router,
    slot: ConnectionSlot,
    stop: CancellationToken,
}

impl Connection {
    async fn accept(self, stream: TcpStream, tls: Option<Arc<ServerConfig>>) {
        _ = stream.set_nodelay(true);
        let Some(config) = tls else { return self.serve(stream).await };
        let accepted = tokio::select! {
            accepted = tokio::time::timeout(HEAD_TIMEOUT, TlsAcceptor::from(config).accept(stream)) => accepted,
            () = self.slot.client.evicted.cancelled() => return,
            () = self.stop.cancelled() => return,
        };
        if let Ok(Ok(stream)) = accepted {
            self.serve(stream).await;
        }
    }

    async fn serve(self, stream: impl AsyncRead + AsyncWrite) {
        let mut stream = TimeoutStream::new(stream);
        stream.set_write_timeout(Some(WRITE_TIMEOUT));
        let client = self.slot.client.clone();
        let service = service_fn(|mut request: Request<Incoming>| {
            request.extensions_mut().insert(self.peer);
            let busy = Busy::new(client.clone());
            let response_future = self.router.clone().call(request);
            async { response_future.await.map(|response| response.map(|body| TrackedBody { body, _busy: busy })) }
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_TIMEOUT)
            .max_header_size(MAX_HEAD)
            .max_headers(MAX_HEADERS)
            .serve_connection(TokioIo::new(Box::pin(stream)), service);
        tokio::pin!(connection);
        tokio::select! {
            _ = connection.as_mut() => return,
            () = client.evicted.cancelled() => return,
            () = self.stop.cancelled() => {}
        }
        connection.as_mut().graceful_shutdown();
        _ = connection.await;
    }
}

/// The open connections by age.
#[derive(Default)]
struct Connections(Mutex<BTreeMap<u64, Arc<Client>>>);

#[derive(Default)]
struct Client {
    /// Whether one of its requests is in flight.
    is_busy: AtomicBool,
    evicted: CancellationToken,
}

impl Connections {
    /// A slot for a new connection. If there is none, the oldest connection without a request loses its own; `None` if all have
    /// one. So clients that never send a request can't keep others out.
    fn admit(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let mut open = self.0.lock();
        if open.len() >= MAX_CONNECTIONS {
            let idle = open.iter().find(|(_, client)| !client.is_busy.load(Ordering::Relaxed)).map(|(id, _)| *id)?;
            open.remove(&idle)?.evicted.cancel();
        }
        let id = open.last_key_value().map_or(0, |(last, _)| last + 1);
        let client = Arc::<Client>::default();
        open.insert(id, client.clone());
        Some(ConnectionSlot { connections: self.clone(), id, client })
    }
}

/// A connection slot, released on drop.
struct ConnectionSlot {
    connections: Arc<Connections>,
    id: u64,
    client: Arc<Client>,
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut open = self.connections.0.lock();
        // An evicted client's number may be in use again.
        if open.get(&self.id).is_some_and(|client| Arc::ptr_eq(client, &self.client)) {
            open.remove(&self.id);
        }
    }
}

/// Marks a client as busy from its request to the end of the response.
struct Busy(Arc<Client>);

impl Busy {
    fn new(client: Arc<Client>) -> Self {
        client.is_busy.store(true, Ordering::Relaxed);
        Self(client)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.is_busy.store(false, Ordering::Relaxed);
    }
}

/// The body of a response.
struct TrackedBody {
    body: Body,
    _busy: Busy,
}

impl http_body::Body for TrackedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_client_without_a_request_makes_room() {
        let connections = Arc::new(Connections::default());
        let mut slots: Vec<ConnectionSlot> = (0..MAX_CONNECTIONS).map(|_| connections.admit().unwrap()).collect();
        let busy = Busy::new(slots[0].client.clone());
        let new = connections.admit().unwrap();
        assert!(!slots[0].client.evicted.is_cancelled() && slots[1].client.evicted.is_cancelled());
        slots.remove(1);
        assert_eq!(connections.0.lock().len(), MAX_CONNECTIONS, "the evicted client's slot was reused");
        let all: Vec<Busy> = slots.iter().chain([&new]).map(|slot| Busy::new(slot.client.clone())).collect();
        assert!(connections.admit().is_none(), "everybody has a request");
        drop((all, busy, slots, new));
        assert!(connections.0.lock().is_empty());
    }
}
