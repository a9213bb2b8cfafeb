//! Stops reading from a connection while its guest isn't reading the response.
//!
//! HTTP/2 flow control counts only body bytes, but in h2 0.4 each buffered frame keeps a whole read buffer alive. A
//! server that surrounds one-byte data frames with other frames could fill hundreds of megabytes within one window.
//!
//! h2 limits the number of small frames (<https://github.com/hyperium/h2/pull/935>), but not the buffers that they keep
//! alive, and no upstream report of that is known. This module can go when h2 bounds those buffers too.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The number of bytes of an HTTP/2 response that a server may send before the guest reads them.
pub(super) const STREAM_WINDOW: u32 = 512 << 10;

/// Reading from the connection pauses after this many unread bytes. This is more than `STREAM_WINDOW`, so that HTTP/2
/// flow control stops a well-behaved server first.
const MAX_UNREAD: usize = STREAM_WINDOW as usize + (64 << 10);

/// Tracks what a connection has received for its current request, and pauses reads when too much is unread.
#[derive(Clone, Default)]
pub(super) struct ReadGate(Arc<Mutex<Received>>);

#[derive(Default)]
struct Received {
    /// Whether any byte has arrived since the current request started.
    any: bool,
    /// The bytes received since the guest last caught up with the response body. `None` while no body is being
    /// received, in which case reads are never paused.
    unread: Option<usize>,
    /// Wakes the connection's task, if it is waiting for the guest to read.
    reader: Option<Waker>,
}

impl ReadGate {
    pub(super) fn start_request(&self) {
        self.0.lock().any = false;
    }

    pub(super) fn has_received(&self) -> bool {
        self.0.lock().any
    }

    /// Records that the guest has read all of the response body that has arrived so far, and resumes reading.
    pub(super) fn drained(&self) {
        self.resume(Some(0));
    }

    /// Resumes reading, and stops counting unread bytes until the next response.
    pub(super) fn end_response(&self) {
        self.resume(None);
    }

    fn resume(&self, unread: Option<usize>) {
        let mut received = self.0.lock();
        received.unread = unread;
        if let Some(reader) = received.reader.take() {
            reader.wake();
        }
    }

    fn poll_room(&self, cx: &Context<'_>) -> Poll<()> {
        let mut received = self.0.lock();
        if received.unread.is_none_or(|unread| unread < MAX_UNREAD) {
            return Poll::Ready(());
        }
        received.reader = Some(cx.waker().clone());
        Poll::Pending
    }

    fn add(&self, len: usize) {
        let mut received = self.0.lock();
        received.any |= len > 0;
        received.unread = received.unread.map(|unread| unread + len);
    }
}

/// A stream whose reads pass through a [`ReadGate`].
pub(super) struct GatedStream<S> {
    pub(super) stream: S,
    pub(super) gate: ReadGate,
}

impl<S: AsyncRead + Unpin> AsyncRead for GatedStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        ready!(self.gate.poll_room(cx));
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        self.gate.add(buf.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for GatedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
