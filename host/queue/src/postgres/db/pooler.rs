//! Detects a connection pooler, such as PgBouncer, between jobq and the server.
//!
//! At login, the server announces the id of the session's process, which the client needs in order to cancel a query.
//! A pooler may give each transaction a different session, so it has to announce an id of its own.

use std::cell::Cell;
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};
use tokio_postgres::{Client, Error, SimpleQueryMessage};

/// Returns whether the session's process isn't the one that was announced at login. Leaves nothing in the session.
pub(super) async fn is_in_between(client: &Client) -> Result<bool, Error> {
    let announced = announced_process(client).await?.to_string();
    let messages = client.simple_query("SELECT pg_catalog.pg_backend_pid()").await?;
    let is_announced = |message| matches!(message, SimpleQueryMessage::Row(row) if row.get(0) == Some(&announced));
    Ok(!messages.into_iter().any(is_announced))
}

/// Returns the process id that was announced at login. The driver reveals it only in a request to cancel a query, so
/// this records such a request instead of sending it.
async fn announced_process(client: &Client) -> Result<i32, Error> {
    let process = Cell::new(0);
    client.cancel_token().cancel_query_raw(Recorder(&process), Recorder(&process)).await?;
    Ok(process.get())
}

/// Stands in for the socket of a cancel request, and for its TLS layer. It keeps the request's process id.
struct Recorder<'a>(&'a Cell<i32>);

impl AsyncWrite for Recorder<'_> {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, message: &[u8]) -> Poll<io::Result<usize>> {
        // The id follows the message's length and code; see "CancelRequest" in the PostgreSQL manual.
        if let Some(process) = message.get(8..).and_then(<[u8]>::first_chunk) {
            self.0.set(i32::from_be_bytes(*process));
        }
        Poll::Ready(Ok(message.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for Recorder<'_> {
    /// Agrees to TLS, which is the only answer that the driver waits for.
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, answer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        answer.put_slice(b"S");
        Poll::Ready(Ok(()))
    }
}

impl TlsConnect<Self> for Recorder<'_> {
    type Stream = Self;
    type Error = Infallible;
    type Future = Ready<Result<Self, Infallible>>;

    fn connect(self, _: Self) -> Self::Future {
        ready(Ok(self))
    }
}

impl TlsStream for Recorder<'_> {
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
    }
}
