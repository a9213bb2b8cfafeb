//! Limits what a connection receives while its guest isn't reading.
//!
//! HTTP/2 flow control counts only body bytes, but each buffered frame keeps a whole read buffer alive. A server that
//! surrounds frames of one byte with other frames could fill hundreds of megabytes within one window.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::connection::{STREAM_WINDOW, Stream};

/// The maximum number of unread bytes. A well-behaved server sends one window and a little framing.
const MAX_UNREAD: usize = 2 * STREAM_WINDOW as usize;

/// The size of an HTTP/2 frame header (RFC 9113, section 4.1).
const FRAME_HEADER: usize = 9;

/// What a connection has received for its current request.
#[derive(Clone, Default)]
pub(super) struct Meter(Arc<Mutex<Received>>);

#[derive(Default)]
struct Received {
    any: bool,
    /// Bytes that may still be buffered. `None` until the response has a body to buffer.
    unread: Option<usize>,
}

impl Meter {
    pub(super) fn start_request(&self) {
        *self.0.lock() = Received::default();
    }

    pub(super) fn has_received(&self) -> bool {
        self.0.lock().any
    }

    /// Records that nothing of the response body is buffered.
    pub(super) fn drained(&self) {
        self.0.lock().unread = Some(0);
    }

    /// Records that the guest has taken a chunk of `len` bytes.
    pub(super) fn consumed(&self, len: usize) {
        if let Some(unread) = &mut self.0.lock().unread {
            *unread = unread.saturating_sub(len + FRAME_HEADER);
        }
    }

    fn receive(&self, len: usize) -> io::Result<()> {
        let mut received = self.0.lock();
        received.any |= len > 0;
        received.unread = received.unread.map(|unread| unread + len);
        if received.unread > Some(MAX_UNREAD) {
            return Err(io::Error::other("the server sent far more than flow control allows"));
        }
        Ok(())
    }
}

/// A stream that reports to a [`Meter`].
pub(super) struct Metered {
    pub(super) stream: Box<dyn Stream>,
    pub(super) meter: Meter,
}

impl AsyncRead for Metered {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        Poll::Ready(self.meter.receive(buf.filled().len() - before))
    }
}

impl AsyncWrite for Metered {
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
