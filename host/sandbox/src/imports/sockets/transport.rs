//! What carries the bytes of a connection. An upgrade replaces it while the guest keeps its streams.

use std::io::{self, ErrorKind};
use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::client::TlsStream;

use crate::imports::network::TcpStream;

/// A TCP connection, or TLS over one.
pub(super) enum Transport {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
    /// An upgrade has taken the stream. If the upgrade fails, it never puts one back.
    Taken,
}

/// A stream that can be both read and written.
pub(super) trait Duplex: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Duplex for T {}

impl Transport {
    /// Returns the stream of the guest's bytes.
    pub(super) fn stream(&mut self) -> io::Result<Pin<&mut dyn Duplex>> {
        match self {
            Self::Plain(tcp) => Ok(Pin::new(tcp)),
            Self::Tls(tls) => Ok(Pin::new(tls)),
            Self::Taken => Err(taken()),
        }
    }

    /// Returns the server's own certificate as DER, if the connection is encrypted.
    pub(super) fn peer_certificate(&self) -> Option<Vec<u8>> {
        let Self::Tls(tls) = self else { return None };
        Some(tls.get_ref().1.peer_certificates()?.first()?.to_vec())
    }

    /// Returns the underlying socket, for its addresses and options.
    pub(super) fn tcp(&self) -> io::Result<&tokio::net::TcpStream> {
        match self {
            Self::Plain(tcp) => Ok(tcp),
            Self::Tls(tls) => Ok(tls.get_ref().0),
            Self::Taken => Err(taken()),
        }
    }
}

fn taken() -> io::Error {
    io::Error::new(ErrorKind::ConnectionAborted, "the connection was closed because its upgrade to TLS failed")
}
