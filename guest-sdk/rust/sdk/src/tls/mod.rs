//! TLS for an open TCP connection. The host encrypts, and always verifies the server's certificate.
//!
//! Use it for a protocol that starts in plaintext, such as PostgreSQL's or SMTP with `STARTTLS`. A connection that is
//! encrypted from its first byte needs no code, only a grant that ends in `/tls`.
//!
//! ```no_run
//! use std::io::{BufRead, BufReader, Write};
//! use std::net::TcpStream;
//!
//! use jobq_guest::tls::Tls;
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//!
//! let mut stream = TcpStream::connect("mail.example.com:143")?;
//! stream.write_all(b"a STARTTLS\r\n")?;
//! // The reader is dropped with its buffer, so nothing that arrived in plaintext is read later.
//! let replies: Vec<String> = BufReader::new(&stream).lines().take(2).collect::<Result<_, _>>()?;
//! Tls::new().start(&stream)?;
//! stream.write_all(b"b CAPABILITY\r\n")?; // encrypted
//! # Ok(())
//! # }
//! ```
//!
//! # PostgreSQL
//!
//! With the Cargo feature `postgres`, [`Tls`] is a connector for the `postgres` and `tokio-postgres` crates:
//! `postgres::Client::connect(url, Tls::new())`. It follows the URL's `sslmode`, and doesn't support
//! `channel_binding=require`.
//!
//! # Native builds
//!
//! Without a host, [`Tls::start`] and [`system_roots`] fail with [`Error::NoHost`]. The PostgreSQL connector acts as
//! `NoTls` does: it connects **in plaintext**, or fails if the URL has `sslmode=require`.

#[cfg(feature = "postgres")]
mod postgres;

use std::fmt;
use std::net::{SocketAddr, TcpStream};

use crate::error::Error as Answer;
use crate::host;
use crate::reason::Reason;

/// How to verify a server.
#[derive(Clone, Debug, Default)]
pub struct Tls {
    pub(crate) server_name: Option<String>,
    pub(crate) trusted_roots: Option<String>,
}

impl Tls {
    /// Trusts the host's certificate authorities, and expects the name through which the connection was made.
    pub fn new() -> Tls {
        Tls::default()
    }

    /// Sets the name that the certificate must be valid for. It must be a granted host that leads to the connection's
    /// address and port. Set it if several granted names share an address.
    pub fn server_name(mut self, name: impl Into<String>) -> Tls {
        self.server_name = Some(name.into());
        self
    }

    /// Trusts these certificate authorities instead of the host's. They are PEM, of at most 512 KiB.
    pub fn trusted_roots(mut self, pem: impl Into<String>) -> Tls {
        self.trusted_roots = Some(pem.into());
        self
    }

    /// Performs the handshake, which blocks for at most 10 seconds. Afterwards, you read and write plaintext through
    /// the same stream, and the host encrypts it.
    ///
    /// Anyone on the network can forge what arrives before the handshake, so discard whatever you have buffered.
    ///
    /// # Errors
    /// See [`Error`]. After a failure, the connection is closed.
    pub fn start(&self, stream: &TcpStream) -> Result<(), Error> {
        let closed = |error| Error::Handshake(format!("the connection is closed: {error}"));
        let local = stream.local_addr().map_err(closed)?;
        let peer = stream.peer_addr().map_err(closed)?;
        self.start_between(local, peer)
    }

    /// Like [`start`](Tls::start), for another kind of stream, such as tokio's:
    /// `tls.start_between(stream.local_addr()?, stream.peer_addr()?)`.
    ///
    /// # Errors
    /// The same as [`start`](Tls::start).
    pub fn start_between(&self, local: SocketAddr, peer: SocketAddr) -> Result<(), Error> {
        host::start_tls(local, peer, self)
    }
}

/// Returns the certificates of the authorities that the host trusts, as DER, for a library that does its own TLS.
///
/// # Errors
/// [`Error::Roots`] if the host can't read its certificate store.
pub fn system_roots() -> Result<Vec<Vec<u8>>, Error> {
    host::system_roots()
}

/// Why TLS failed. With `?`, `Invalid` and `NoHost` are fatal, and the others cause a retry.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// There is no such connection, it has been upgraded before, or an option is invalid.
    Invalid(String),
    /// The server's certificate isn't trusted, has expired, or is for another name.
    Certificate(String),
    /// The handshake failed or timed out, or the server sent plaintext that you haven't read.
    Handshake(String),
    /// The host can't read its certificate store.
    Roots(String),
    /// This is a native build.
    NoHost,
}

impl Error {
    /// What this error means for the job.
    pub(crate) fn to_answer(&self, reason: Reason) -> Answer {
        match self {
            Error::Invalid(_) | Error::NoHost => Answer::Fatal(reason),
            Error::Certificate(_) | Error::Handshake(_) | Error::Roots(_) => Answer::Retry(reason),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Invalid(why) | Error::Certificate(why) | Error::Handshake(why) | Error::Roots(why) => {
                write!(f, "TLS failed: {why}")
            }
            Error::NoHost => f.write_str("a native build can't use jobq's TLS; test it with `jobq plugin run`"),
        }
    }
}

impl std::error::Error for Error {}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_native_build_never_pretends_to_encrypt() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        assert_eq!(Tls::new().start(&stream), Err(Error::NoHost));
    }

    #[test]
    fn only_a_mistake_is_fatal_even_inside_another_error() {
        let answer = |error| Answer::from(anyhow::Error::new(error).context("no database"));
        assert_eq!(answer(Error::Invalid("no PEM".into())), Answer::Fatal("no database: TLS failed: no PEM".into()));
        assert!(matches!(answer(Error::Certificate("expired".into())), Answer::Retry(_)));
        assert!(matches!(answer(Error::Handshake("timed out".into())), Answer::Retry(_)));
    }
}
