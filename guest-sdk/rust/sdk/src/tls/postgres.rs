//! Makes [`Tls`] a connector for `postgres` and `tokio-postgres`.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::Socket;
use tokio_postgres::tls::{ChannelBinding, MakeTlsConnect, TlsConnect, TlsStream};

use super::{Error, Tls};

#[cfg(target_arch = "wasm32")]
impl MakeTlsConnect<Socket> for Tls {
    type Stream = Encrypted;
    type TlsConnect = Tls;
    type Error = Infallible;

    fn make_tls_connect(&mut self, host: &str) -> Result<Tls, Infallible> {
        let mut tls = self.clone();
        tls.server_name.get_or_insert_with(|| host.to_owned());
        Ok(tls)
    }
}

/// Without a host, the connector offers no TLS, so that a test can use a local database.
#[cfg(not(target_arch = "wasm32"))]
impl MakeTlsConnect<Socket> for Tls {
    type Stream = tokio_postgres::tls::NoTlsStream;
    type TlsConnect = tokio_postgres::NoTls;
    type Error = Infallible;

    fn make_tls_connect(&mut self, _: &str) -> Result<tokio_postgres::NoTls, Infallible> {
        Ok(tokio_postgres::NoTls)
    }
}

impl TlsConnect<Socket> for Tls {
    type Stream = Encrypted;
    type Error = Error;
    type Future = Ready<Result<Encrypted, Error>>;

    fn connect(self, socket: Socket) -> Self::Future {
        let encrypted = encrypt(socket, &self);
        // The client goes on to the host's next address, and returns only the last error, often a refused connection.
        if let Err(error) = &encrypted {
            log::warn!("{error}");
        }
        ready(encrypted)
    }
}

fn encrypt(socket: Socket, tls: &Tls) -> Result<Encrypted, Error> {
    // A `Socket` reveals its addresses only through `Debug`, which shows those of std's `TcpStream`.
    let description = format!("{socket:?}");
    let local = address_field(&description, "addr")?;
    let peer = address_field(&description, "peer")?;
    tls.start_between(local, peer)?;
    Ok(Encrypted(socket))
}

/// Reads a field of a text such as `TcpStream { addr: 127.0.0.1:50312, peer: 127.0.0.1:5432, fd: 4 }`. A closed socket
/// lacks the field.
fn address_field(description: &str, field: &str) -> Result<SocketAddr, Error> {
    let missing = || Error::Handshake(format!("cannot find the addresses of the connection {description}"));
    let (_, rest) = description.split_once(&format!(" {field}: ")).ok_or_else(missing)?;
    let (address, _) = rest.split_once([',', ' ']).ok_or_else(missing)?;
    address.parse().map_err(|_| missing())
}

/// A connection that the host encrypts.
#[derive(Debug)]
pub struct Encrypted(Socket);

impl TlsStream for Encrypted {
    /// The host doesn't reveal the server's certificate, which channel binding needs.
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
    }
}

impl AsyncRead for Encrypted {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Encrypted {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn the_addresses_of_a_stream_are_found() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let description = format!("{stream:?}");
        assert_eq!(address_field(&description, "addr"), Ok(stream.local_addr().unwrap()));
        assert_eq!(address_field(&description, "peer"), Ok(stream.peer_addr().unwrap()));
    }

    #[test]
    fn an_address_may_be_ipv6_or_missing() {
        let description = "TcpStream { addr: [2001:db8::1]:50312, fd: 4 }";
        assert_eq!(address_field(description, "addr"), Ok("[2001:db8::1]:50312".parse().unwrap()));
        assert!(matches!(address_field(description, "peer"), Err(Error::Handshake(_))));
    }
}
