//! Negotiates TLS, and keeps the driver from sending a password in cleartext where that wasn't asked for.
//!
//! tokio-postgres 0.7 answers any request for a password, and has no `require_auth`. With `sslnegotiation=direct`, it
//! hands the new socket to its TLS connector, so this one can send the `SSLRequest` itself and watch what follows. It
//! can go when the driver can refuse a method of authentication.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::future::BoxFuture;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio_postgres::Socket;
use tokio_postgres::tls::{ChannelBinding, MakeTlsConnect, TlsConnect, TlsStream};
use tokio_postgres_rustls::MakeRustlsConnect;

/// See "Message Formats" in the PostgreSQL manual for these two.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
const CLEARTEXT_REQUEST: &[u8] = b"R\0\0\0\x08\0\0\0\x03";

type Encrypt = <MakeRustlsConnect as MakeTlsConnect<Socket>>::TlsConnect;
type Encrypted = <MakeRustlsConnect as MakeTlsConnect<Socket>>::Stream;

#[derive(Debug, Error)]
#[error("the server asks for the password in cleartext, and the connection has no TLS")]
pub(super) struct CleartextRefused;

/// What a connector does with the socket that the driver hands it.
#[derive(Clone, Copy)]
pub(super) enum Start {
    /// The TLS handshake.
    Handshake,
    /// Asks for TLS, and continues without it if the server declines.
    AskForTls,
    /// Doesn't use TLS.
    Plaintext,
}

pub(super) struct Connector<T> {
    pub(super) tls: T,
    pub(super) start: Start,
}

impl MakeTlsConnect<Socket> for Connector<MakeRustlsConnect> {
    type Stream = Stream;
    type TlsConnect = Connector<Encrypt>;
    type Error = Infallible;

    fn make_tls_connect(&mut self, host: &str) -> Result<Self::TlsConnect, Infallible> {
        Ok(Connector { tls: MakeTlsConnect::<Socket>::make_tls_connect(&mut self.tls, host)?, start: self.start })
    }
}

impl TlsConnect<Socket> for Connector<Encrypt> {
    type Stream = Stream;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Stream>>;

    fn connect(self, mut socket: Socket) -> Self::Future {
        Box::pin(async move {
            let is_encrypted = match self.start {
                Start::Handshake => true,
                Start::AskForTls => {
                    socket.write_all(&SSL_REQUEST).await?;
                    socket.read_u8().await? == b'S'
                }
                Start::Plaintext => false,
            };
            if is_encrypted {
                return Ok(Stream::Tls(Box::new(self.tls.connect(socket).await?)));
            }
            Ok(Stream::Plain { socket, first_bytes: Vec::new() })
        })
    }
}

/// A connection to the server.
pub(crate) enum Stream {
    Tls(Box<Encrypted>),
    /// Reading fails if the server's `first_bytes` are a [`CLEARTEXT_REQUEST`]. The driver accepts it nowhere else.
    Plain {
        socket: Socket,
        first_bytes: Vec<u8>,
    },
}

impl Stream {
    fn writer(self: Pin<&mut Self>) -> Pin<&mut (dyn AsyncWrite + Unpin)> {
        match self.get_mut() {
            Self::Tls(stream) => Pin::new(stream),
            Self::Plain { socket, .. } => Pin::new(socket),
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let (socket, first_bytes) = match self.get_mut() {
            Self::Tls(stream) => return Pin::new(stream).poll_read(context, buffer),
            Self::Plain { socket, first_bytes } => (socket, first_bytes),
        };
        let start = buffer.filled().len();
        ready!(Pin::new(socket).poll_read(context, buffer))?;
        let missing = CLEARTEXT_REQUEST.len() - first_bytes.len();
        first_bytes.extend(buffer.filled()[start..].iter().take(missing));
        if first_bytes == CLEARTEXT_REQUEST {
            return Poll::Ready(Err(io::Error::other(CleartextRefused)));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.writer().poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.writer().poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.writer().poll_shutdown(context)
    }
}

impl TlsStream for Stream {
    fn channel_binding(&self) -> ChannelBinding {
        match self {
            Self::Tls(stream) => stream.channel_binding(),
            Self::Plain { .. } => ChannelBinding::none(),
        }
    }
}
