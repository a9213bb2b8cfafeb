//! A guest's TCP connection, and the bound on what the kernel holds for it.
//!
//! The kernel grows a socket's buffers to megabytes, and keeps unsent data for minutes after the socket is closed.
//! Fixed buffers cost throughput on a long path, so only a tenant's connections have them.

use std::io::{self, ErrorKind, IoSlice};
use std::ops::Deref;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::sockopt;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};

use crate::grants::SocketBuffers;
use crate::sys;

/// The fixed sizes, in bytes. Linux doubles them, to allow for its own bookkeeping.
const SEND_BUFFER: usize = 64 << 10;
const RECEIVE_BUFFER: usize = 128 << 10;

/// How long the kernel tries to deliver the last bytes of a closed connection with fixed buffers.
const ORPHAN_TIMEOUT: Duration = Duration::from_secs(5);

impl SocketBuffers {
    /// Returns the bytes that each open connection counts against `memory`.
    pub(crate) const fn charge(self) -> usize {
        match self {
            Self::Growing => 0,
            Self::Fixed => 2 * (SEND_BUFFER + RECEIVE_BUFFER),
        }
    }
}

/// With fixed buffers, flushing waits until the kernel has sent everything, and dropping discards what it hasn't.
pub(in crate::imports) struct TcpStream {
    socket: tokio::net::TcpStream,
    buffers: SocketBuffers,
}

impl TcpStream {
    pub(super) fn new(socket: tokio::net::TcpStream, buffers: SocketBuffers) -> io::Result<Self> {
        _ = socket.set_nodelay(true);
        if buffers == SocketBuffers::Fixed {
            sockopt::set_socket_send_buffer_size(&socket, SEND_BUFFER)?;
            sockopt::set_socket_recv_buffer_size(&socket, RECEIVE_BUFFER)?;
            sys::be_writable_only_when_sent(&socket);
        }
        Ok(Self { socket, buffers })
    }

    fn has_unsent_bytes(&self) -> bool {
        let mut events = [PollFd::new(&self.socket, PollFlags::OUT)];
        self.buffers == SocketBuffers::Fixed && poll(&mut events, Some(&Timespec::default())) == Ok(0)
    }

    fn poll_sent(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.has_unsent_bytes() {
            ready!(self.socket.poll_write_ready(context))?;
            // This makes tokio forget that the socket was writable, unless it has become so again.
            let check = || if self.has_unsent_bytes() { Err(ErrorKind::WouldBlock.into()) } else { Ok(()) };
            _ = self.socket.try_io(Interest::WRITABLE, check);
        }
        Poll::Ready(Ok(()))
    }
}

impl Deref for TcpStream {
    type Target = tokio::net::TcpStream;

    fn deref(&self) -> &Self::Target {
        &self.socket
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        if self.has_unsent_bytes() {
            _ = sockopt::set_socket_linger(&self.socket, Some(Duration::ZERO));
        } else if self.buffers == SocketBuffers::Fixed {
            sys::give_up_sending_after(&self.socket, ORPHAN_TIMEOUT);
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(context, buffer)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_sent(context)
    }

    /// A socket that has been shut down is always writable, so this is the last chance to see unsent bytes.
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_sent(context))?;
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}
