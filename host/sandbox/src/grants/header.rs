//! Credentials that the host adds to a guest's HTTP requests. The guest can't read them.

use http::{HeaderName, HeaderValue};
use thiserror::Error;

use super::origin::HttpGrant;

/// Headers that control the connection, which only the host may set.
pub(crate) const CONNECTION_HEADERS: [&str; 12] = [
    "connection",
    "expect",
    "http2-settings",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    ":authority",
];

/// A header that is added to every request to one origin, replacing any of the same name. `Debug` hides its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretHeader {
    pub(crate) origin: HttpGrant,
    pub(crate) name: HeaderName,
    pub(crate) value: HeaderValue,
}

/// Why a [`SecretHeader`] is invalid. The message says how to fix it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SecretHeaderError {
    /// The origin contains `*`.
    #[error("name one host; with a wildcard, the handler could choose who receives the secret")]
    Wildcard,
    /// The name isn't a token as defined by RFC 9110.
    #[error("use a header name such as Authorization or X-Api-Key")]
    Name,
    /// The header controls routing, framing or the connection.
    #[error("remove it; jobq manages this header itself")]
    Reserved,
    /// The value contains a control character.
    #[error("remove line breaks and other control characters from the value")]
    Value,
}

impl SecretHeader {
    /// Creates a header for `origin`, which must also be in [`Grants::http`](crate::Grants::http).
    ///
    /// # Errors
    ///
    /// Fails if `origin` is a wildcard, or if the name or value can't be sent.
    pub fn new(origin: HttpGrant, name: &str, value: &str) -> Result<Self, SecretHeaderError> {
        if origin.peer().is_none() {
            return Err(SecretHeaderError::Wildcard);
        }
        let name = HeaderName::try_from(name).map_err(|_| SecretHeaderError::Name)?;
        if CONNECTION_HEADERS.contains(&name.as_str()) || matches!(name.as_str(), "host" | "content-length") {
            return Err(SecretHeaderError::Reserved);
        }
        let mut value = HeaderValue::from_str(value.trim_matches([' ', '\t'])).map_err(|_| SecretHeaderError::Value)?;
        // A sensitive value is hidden from `Debug`. HTTP/2 also leaves it out of header compression (HPACK), where the
        // size of a compressed request could confirm a guess at the secret.
        value.set_sensitive(true);
        Ok(Self { origin, name, value })
    }
}
