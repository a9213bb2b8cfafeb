//! What a type may connect to over TCP: `host:port`, with a `/tls` suffix if the host handles TLS for the guest.

use std::fmt;
use std::net::IpAddr;

use thiserror::Error;

use super::origin::{Host, OriginError, parse_port, split};

/// Why a string isn't a [`TcpGrant`]. The message says how to fix it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum TcpGrantError {
    /// The text starts with `scheme://`.
    #[error("remove the scheme; for TLS, write /tls after the port")]
    Scheme,
    /// The text has no port.
    #[error("add the port, such as :5432")]
    NoPort,
    /// Something other than `/tls` follows the port.
    #[error("only /tls may follow the port")]
    Suffix,
    /// The host or the port is invalid.
    #[error(transparent)]
    Part(#[from] OriginError),
}

/// A host and port that a guest may connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TcpGrant {
    pub(crate) host: Host,
    pub(crate) port: u16,
    /// Whether jobq handles TLS for the guest, which then reads and writes plaintext.
    pub(crate) tls: bool,
}

impl TcpGrant {
    /// Parses `host:port` or `host:port/tls`.
    ///
    /// # Errors
    ///
    /// Fails if `text` has any other form.
    pub fn parse(text: &str) -> Result<Self, TcpGrantError> {
        if text.contains("://") {
            return Err(TcpGrantError::Scheme);
        }
        let (authority, tls) = match text.split_once('/') {
            None => (text, false),
            Some((authority, "tls")) => (authority, true),
            Some(_) => return Err(TcpGrantError::Suffix),
        };
        let (host, port) = split(authority);
        let host = Host::parse(host)?;
        Ok(Self { host, port: parse_port(port.ok_or(TcpGrantError::NoPort)?)?, tls })
    }

    /// Returns whether this grant and `other` have the same host and port, ignoring TLS.
    pub fn is_same_peer(&self, other: &Self) -> bool {
        self.host == other.host && self.port == other.port
    }

    /// Returns a copy of this grant that names `address` instead of its host.
    pub(crate) fn at(&self, address: IpAddr) -> Self {
        Self { host: Host::Address(address), ..self.clone() }
    }
}

impl fmt::Display for TcpGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}{}", self.host, self.port, if self.tls { "/tls" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_displays_as_it_was_written() {
        for text in ["db.internal:5432", "smtp.example.com:465/tls", "10.0.0.5:25", "[::1]:6379/tls", "redis:6379"] {
            assert_eq!(TcpGrant::parse(text).expect("a grant").to_string(), text);
        }
        assert_eq!(TcpGrant::parse("DB.Internal.:5432").expect("a grant").to_string(), "db.internal:5432");
    }

    #[test]
    fn anything_else_is_refused_with_what_to_do() {
        for (text, error) in [
            ("", TcpGrantError::Part(OriginError::Host)),
            ("db.internal", TcpGrantError::NoPort),
            ("postgres://db.internal:5432", TcpGrantError::Scheme),
            ("db.internal:5432/", TcpGrantError::Suffix),
            ("db.internal:5432/app", TcpGrantError::Suffix),
            ("db.internal:5432/tls/", TcpGrantError::Suffix),
            ("db.internal:", TcpGrantError::Part(OriginError::Port)),
            ("db.internal:0", TcpGrantError::Part(OriginError::Port)),
            ("db.internal:+1", TcpGrantError::Part(OriginError::Port)),
            ("db.internal:65536", TcpGrantError::Part(OriginError::Port)),
            ("user@db.internal:5432", TcpGrantError::Part(OriginError::Host)),
            ("*.internal:5432", TcpGrantError::Part(OriginError::Host)),
            ("::1:5432", TcpGrantError::Part(OriginError::Host)),
            ("2130706433:5432", TcpGrantError::Part(OriginError::Number)),
        ] {
            assert_eq!(TcpGrant::parse(text), Err(error), "{text}");
        }
    }
}
