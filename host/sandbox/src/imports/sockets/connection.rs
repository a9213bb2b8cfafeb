//! An open connection, and the two streams through which the guest uses it.
//!
//! The host buffers at most one chunk in each direction, so a peer or guest that stops reading applies backpressure.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_trait::async_trait;
use bytes::{Buf, Bytes};
use parking_lot::{Mutex, MutexGuard};
use tokio::io::ReadBuf;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;
use wasmtime_wasi::p2::{InputStream, OutputStream, Pollable, StreamError, StreamResult};

use super::gate::Shared;
use super::transport::Transport;
use super::unsent::Sender;
use crate::grants::tcp::TcpGrant;
use crate::imports::network::{TcpStream, TlsFailure};
use crate::imports::open_connections::OpenConnection;
use crate::waiters::{Waiter, Waiters};

/// The maximum number of bytes to read from the socket at once.
const MAX_READ: usize = 16 << 10;

/// How long a peer has to take the last bytes of a connection that the guest has given up on.
const LINGER: Duration = Duration::from_secs(5);

/// The maximum number of bytes that the guest may write at once.
const MAX_WRITE: usize = 64 << 10;

/// A guest's TCP connection, with at most one buffered chunk in each direction.
pub(super) struct Connection {
    transport: Transport,
    /// The grant that allowed the connection.
    pub(super) peer: TcpGrant,
    /// Whether the guest has asked for TLS. A `/tls` grant encrypts the connection without that.
    pub(super) is_upgraded: bool,
    /// The estimated host memory of the certificate authorities that the guest supplied.
    roots_bytes: usize,
    /// Bytes that have been received, but that the guest hasn't read yet.
    received: Bytes,
    /// Bytes that the guest has written, but that haven't been sent yet.
    unsent: Bytes,
    /// Whether the guest has waited for those bytes to be sent.
    has_waited: bool,
    /// Whether it has then closed the stream anyway, as after a write timeout. It knows that bytes may be lost.
    is_given_up: bool,
    receiving: Direction,
    sending: Direction,
    waiters: Waiters,
    shared: Arc<Shared>,
    _open: OpenConnection,
}

/// The state of either the sending or the receiving half of a connection.
enum Direction {
    Open,
    /// The guest has shut down sending. The direction closes once the unsent bytes are gone.
    Closing,
    Failed(io::Error),
    Closed,
}

impl Direction {
    /// Returns the error for a direction that isn't open. The cause of a failure is reported once, and later calls
    /// report a closed stream.
    fn error(&mut self) -> StreamError {
        let Self::Failed(reason) = self else { return StreamError::Closed };
        let reason = std::mem::replace(reason, ErrorKind::BrokenPipe.into());
        match reason.kind() {
            ErrorKind::BrokenPipe => StreamError::Closed,
            _ => StreamError::LastOperationFailed(reason.into()),
        }
    }
}

impl Connection {
    pub(super) fn new(transport: Transport, peer: TcpGrant, shared: Arc<Shared>, open: OpenConnection) -> Self {
        Self {
            transport,
            peer,
            is_upgraded: false,
            roots_bytes: 0,
            received: Bytes::new(),
            unsent: Bytes::new(),
            has_waited: false,
            is_given_up: false,
            receiving: Direction::Open,
            sending: Direction::Open,
            waiters: Waiters::default(),
            shared,
            _open: open,
        }
    }

    pub(super) fn tcp(&self) -> io::Result<&tokio::net::TcpStream> {
        self.transport.tcp()
    }

    pub(super) fn peer_certificate(&self) -> Option<Vec<u8>> {
        self.transport.peer_certificate()
    }

    /// Whether both directions are open and have no bytes in transit, or the guest has finished sending. A client that
    /// has said goodbye often doesn't wait for the peer to close.
    pub(super) fn is_idle(&mut self) -> bool {
        let has_news = self.poll_received().is_ready();
        match self.sending {
            Direction::Open => !has_news && self.unsent.is_empty(),
            Direction::Closed => true,
            Direction::Closing | Direction::Failed(_) => false,
        }
    }

    /// Whether this connection has these two ends. The socket is asked each time, because the system may give the ends
    /// of a broken connection to a new one.
    pub(super) fn is_between(&self, local_port: u16, remote: SocketAddr) -> bool {
        let Ok(tcp) = self.tcp() else { return false };
        tcp.local_addr().is_ok_and(|local| local.port() == local_port) && tcp.peer_addr().ok() == Some(remote)
    }

    /// Takes the transport for an upgrade. Reads and writes fail until [`Self::finish_upgrade`] is called.
    pub(super) fn take_transport(&mut self) -> Result<Transport, TlsFailure> {
        if matches!(self.transport, Transport::Plain(_)) {
            self.check_handshake_can_start().map_err(|reason| TlsFailure::Protocol(reason.to_owned()))?;
        }
        Ok(std::mem::replace(&mut self.transport, Transport::Taken))
    }

    fn check_handshake_can_start(&mut self) -> Result<(), &'static str> {
        // The guest would take unread bytes for the server's first encrypted ones, although anyone on the network could
        // have sent them (CVE-2011-0411, CVE-2021-23222). Bytes that arrive later go to the handshake, and fail it.
        _ = self.poll_received();
        if !self.received.is_empty() {
            return Err("the server sent plaintext that the handler hasn't read, which an attacker may have injected");
        }
        match (&self.receiving, &self.sending) {
            (Direction::Open, Direction::Open) => Ok(()),
            _ => Err("the connection is closed"),
        }
    }

    pub(super) fn finish_upgrade(&mut self, stream: TlsStream<TcpStream>, roots_bytes: usize) {
        self.transport = Transport::Tls(Box::new(stream));
        self.is_upgraded = true;
        self.roots_bytes = roots_bytes;
        self.shared.roots_bytes.fetch_add(roots_bytes, Ordering::Relaxed);
        // Wake the streams, because the handshake has replaced the socket's waker with its own.
        self.waiters.waker().wake();
    }

    /// Closes the socket after a failed upgrade, and discards the buffered bytes.
    pub(super) fn abort(&mut self) {
        self.transport = Transport::Taken;
        self.received = Bytes::new();
        self.unsent = Bytes::new();
        self.waiters.waker().wake();
    }

    /// Discards the unread bytes and stops reading from the socket.
    pub(super) fn stop_receiving(&mut self) {
        self.receiving = Direction::Closed;
        self.received = Bytes::new();
    }

    /// Shuts down the sending direction, once the bytes that the guest has written are sent.
    pub(super) fn stop_sending(&mut self) {
        if matches!(self.sending, Direction::Open) {
            self.sending = Direction::Closing;
            _ = self.poll_sent();
        }
    }

    /// Returns `Ready` once there are bytes to read, or receiving has ended.
    fn poll_received(&mut self) -> Poll<()> {
        // Keep sending while the guest reads, because the peer may need the unsent bytes before it responds.
        _ = self.poll_sent();
        if !self.received.is_empty() || !matches!(self.receiving, Direction::Open) {
            return Poll::Ready(());
        }
        let mut bytes = [0; MAX_READ];
        let mut buffer = ReadBuf::new(&mut bytes);
        match ready!(self.poll_read(&mut buffer)) {
            Ok(()) if buffer.filled().is_empty() => self.receiving = Direction::Closed,
            Ok(()) if !self.shared.count_transfer(buffer.filled().len()) => self.fail_at_transfer_limit(),
            Ok(()) => self.received = Bytes::copy_from_slice(buffer.filled()),
            Err(error) => self.receiving = Direction::Failed(error),
        }
        Poll::Ready(())
    }

    fn poll_read(&mut self, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.transport.stream()?.poll_read(&mut Context::from_waker(&self.waiters.waker()), buffer)
    }

    /// Returns `Ready` once everything that the guest wrote has been sent, or sending has failed.
    fn poll_sent(&mut self) -> Poll<()> {
        if !matches!(self.sending, Direction::Open | Direction::Closing) {
            return Poll::Ready(());
        }
        match ready!(self.poll_send(&mut Context::from_waker(&self.waiters.waker()))) {
            Err(error) => self.sending = Direction::Failed(error),
            Ok(()) if matches!(self.sending, Direction::Closing) => self.sending = Direction::Closed,
            Ok(()) => {}
        }
        Poll::Ready(())
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            match ready!(self.transport.stream()?.poll_write(context, &self.unsent))? {
                0 => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
                sent => self.unsent.advance(sent),
            }
        }
        ready!(self.transport.stream()?.poll_flush(context))?;
        match self.sending {
            Direction::Closing => self.transport.stream()?.poll_shutdown(context),
            _ => Poll::Ready(Ok(())),
        }
    }

    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        if !matches!(self.sending, Direction::Open) {
            return Err(self.sending.error());
        }
        if !self.unsent.is_empty() || bytes.len() > MAX_WRITE {
            return Err(StreamError::trap("the guest wrote more than `check-write` permitted"));
        }
        if !self.shared.count_transfer(bytes.len()) {
            self.fail_at_transfer_limit();
            return Err(self.sending.error());
        }
        self.unsent = bytes;
        self.has_waited = false;
        _ = self.poll_sent();
        self.check_sending()
    }

    /// Fails both directions. Otherwise a read could wait for the response to bytes that were never sent, or a write for
    /// a peer that is blocked until its own bytes are read.
    fn fail_at_transfer_limit(&mut self) {
        for direction in [&mut self.receiving, &mut self.sending] {
            if matches!(direction, Direction::Open | Direction::Closing) {
                let error = io::Error::new(ErrorKind::QuotaExceeded, "more than `max_transfer` allows");
                *direction = Direction::Failed(error);
            }
        }
        self.waiters.waker().wake();
    }

    fn check_sending(&mut self) -> StreamResult<()> {
        if matches!(self.sending, Direction::Open) { Ok(()) } else { Err(self.sending.error()) }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.shared.roots_bytes.fetch_sub(self.roots_bytes, Ordering::Relaxed);
    }
}

#[async_trait]
impl Sender for Mutex<Connection> {
    fn slow_peer(&self) -> Option<String> {
        let mut connection = self.lock();
        connection.poll_sent().is_pending().then(|| connection.peer.to_string())
    }

    async fn finish(self: Arc<Self>) -> Result<(), String> {
        let share = Share::of(&self);
        let sent = share.wait_for(Connection::poll_sent);
        if self.lock().is_given_up {
            _ = timeout(LINGER, sent).await;
            self.lock().sending = Direction::Closed;
            return Ok(());
        }
        sent.await;
        let connection = self.lock();
        let Direction::Failed(error) = &connection.sending else { return Ok(()) };
        Err(format!("the last bytes that it wrote to {} were not sent: {error}", connection.peer))
    }
}

/// The input stream of a connection.
pub(super) struct Reader(Share);

/// The output stream of a connection.
pub(super) struct Writer(Share);

/// One stream's handle to a shared connection.
struct Share {
    connection: Arc<Mutex<Connection>>,
    waiter: Waiter,
}

impl Share {
    fn of(connection: &Arc<Mutex<Connection>>) -> Self {
        Self { connection: Arc::clone(connection), waiter: connection.lock().waiters.add() }
    }

    fn lock(&self) -> MutexGuard<'_, Connection> {
        self.connection.lock()
    }

    async fn wait_for(&self, poll: fn(&mut Connection) -> Poll<()>) {
        poll_fn(|context| {
            self.waiter.register(context);
            poll(&mut self.lock())
        })
        .await;
    }
}

impl Reader {
    pub(super) fn of(connection: &Arc<Mutex<Connection>>) -> Self {
        Self(Share::of(connection))
    }
}

impl Writer {
    pub(super) fn of(connection: &Arc<Mutex<Connection>>) -> Self {
        let shared = Arc::clone(&connection.lock().shared);
        shared.unsent.watch(Arc::<Mutex<Connection>>::downgrade(connection));
        Self(Share::of(connection))
    }
}

#[async_trait]
impl Pollable for Reader {
    async fn ready(&mut self) {
        self.0.wait_for(Connection::poll_received).await;
    }
}

#[async_trait]
impl InputStream for Reader {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        let mut connection = self.0.lock();
        if connection.poll_received().is_pending() {
            return Ok(Bytes::new());
        }
        if connection.received.is_empty() {
            return Err(connection.receiving.error());
        }
        let size = size.min(connection.received.len());
        Ok(connection.received.split_to(size))
    }
}

#[async_trait]
impl Pollable for Writer {
    async fn ready(&mut self) {
        self.0.lock().has_waited = true;
        self.0.wait_for(Connection::poll_sent).await;
    }
}

#[async_trait]
impl OutputStream for Writer {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> StreamResult<()> {
        // There is nothing to flush, because written bytes are sent as soon as the socket accepts them.
        self.0.lock().check_sending()
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        let mut connection = self.0.lock();
        if connection.poll_sent().is_pending() {
            return Ok(0);
        }
        connection.check_sending().map(|()| MAX_WRITE)
    }

    /// Lets unsent bytes go on without the guest. wasmtime-wasi calls this when the guest drops the stream.
    async fn cancel(&mut self) {
        let mut connection = self.0.lock();
        if connection.poll_sent().is_pending() {
            connection.is_given_up = connection.has_waited;
            let shared = Arc::clone(&connection.shared);
            drop(connection);
            shared.unsent.send_in_background(Arc::<Mutex<Connection>>::clone(&self.0.connection));
        }
    }
}
