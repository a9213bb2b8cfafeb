//! Why a request failed: a category, and a message that names the origin.
//!
//! A message never contains the path, the query or a header of a request, because those may contain secrets.

use std::error::Error as _;
use std::io;

use thiserror::Error;
use wasmtime_wasi_http::Error as WasiError;

use super::fields::{MAX_BYTES, TooLarge};
use crate::grants::origin::Origin;

/// The category of a failed request, which decides the error code that the guest gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The request isn't granted, or the attempt has sent too many requests.
    Denied,
    /// A granted host name resolves only to addresses that aren't public, and that the guest may not reach.
    Reserved,
    /// The attempt already has as many open connections as it may have.
    TooManyOpen,
    Url,
    Method,
    Dns,
    DnsTimeout,
    Refused,
    Unroutable,
    Unavailable,
    ConnectTimeout,
    Certificate,
    Handshake,
    HandshakeTimeout,
    /// The certificate authorities of the system can't be loaded.
    Authorities,
    /// The server was silent for longer than the guest's first-byte or between-bytes timeout.
    ReadTimeout,
    /// The request body exceeds this limit, in bytes.
    RequestTooLarge(u64),
    /// The response body exceeds this limit, in bytes.
    ResponseTooLarge(u64),
    /// The request's headers or trailers exceed their limits.
    RequestFieldsTooLarge,
    ResponseFieldsTooLarge,
    Incomplete,
    Malformed,
    Terminated,
}

#[derive(Clone, Debug, Error)]
#[error("{text}")]
pub(crate) struct SendError {
    pub(crate) failure: Failure,
    pub(crate) text: String,
}

impl SendError {
    pub(crate) fn new(failure: Failure, text: impl Into<String>) -> Self {
        Self { failure, text: text.into() }
    }

    pub(super) fn connect(target: impl std::fmt::Display, error: &io::Error) -> Self {
        let failure = match error.kind() {
            io::ErrorKind::ConnectionRefused => Failure::Refused,
            io::ErrorKind::TimedOut => Failure::ConnectTimeout,
            io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable => Failure::Unroutable,
            _ => Failure::Unavailable,
        };
        Self::new(failure, format!("cannot connect to {target}: {}", error.kind()))
    }

    pub(super) fn connect_timeout(target: impl std::fmt::Display) -> Self {
        Self::new(Failure::ConnectTimeout, format!("the connection to {target} timed out"))
    }

    pub(super) fn silence(origin: &Origin) -> Self {
        Self::new(Failure::ReadTimeout, format!("timed out waiting for data from {origin}"))
    }

    pub(super) fn response_too_large(origin: &Origin, max: u64) -> Self {
        let limit = bytesize::ByteSize::b(max);
        let text = format!("a response from {origin} is larger than `max_response` allows ({limit})");
        Self::new(Failure::ResponseTooLarge(max), text)
    }

    /// Classifies an error that hyper reported during an exchange with `origin`.
    pub(super) fn hyper(error: &hyper::Error, origin: &Origin) -> Self {
        if let Some(WasiError::HttpRequestBodySize(Some(limit))) = cause(error) {
            return Self::new(Failure::RequestTooLarge(*limit), format!("a request to {origin} is too large"));
        }
        if let Some(WasiError::HttpRequestTrailerSectionSize(_)) = cause(error) {
            return Self::new(
                Failure::RequestFieldsTooLarge,
                format!("the trailers for {origin} are too large: {TooLarge}"),
            );
        }
        if cause::<WasiError>(error).is_some() {
            return Self::new(Failure::Malformed, format!("the body of a request to {origin} ended early"));
        }

        let kind = cause::<io::Error>(error).map(io::Error::kind);
        if error.is_parse_too_large() {
            return Self::response_fields_too_large(origin);
        }
        if kind == Some(io::ErrorKind::UnexpectedEof) || error.is_incomplete_message() {
            let text = format!("{origin} closed the connection before its response was complete");
            return Self::new(Failure::Incomplete, text);
        }
        let malformed = matches!(kind, Some(io::ErrorKind::InvalidInput | io::ErrorKind::InvalidData));
        if malformed || error.is_parse() || error.is_user() {
            return Self::new(Failure::Malformed, format!("{origin} sent a malformed response: {}", innermost(error)));
        }
        Self::new(Failure::Terminated, format!("the connection to {origin} failed: {}", innermost(error)))
    }

    pub(super) fn response_fields_too_large(origin: &Origin) -> Self {
        Self::new(
            Failure::ResponseFieldsTooLarge,
            format!("the headers or trailers from {origin} are too large: {TooLarge}"),
        )
    }
}

pub(super) fn cause<T: std::error::Error + 'static>(error: &hyper::Error) -> Option<&T> {
    error.source().and_then(|source| source.downcast_ref())
}

fn innermost(error: &hyper::Error) -> String {
    let mut last: &dyn std::error::Error = error;
    while let Some(source) = last.source() {
        last = source;
    }
    last.to_string()
}

impl From<SendError> for WasiError {
    fn from(error: SendError) -> Self {
        match error.failure {
            Failure::Denied => Self::HttpRequestDenied,
            Failure::Reserved => Self::DestinationIpProhibited,
            Failure::TooManyOpen => Self::ConnectionLimitReached,
            Failure::Url => Self::HttpRequestUriInvalid,
            Failure::Method => Self::HttpRequestMethodInvalid,
            Failure::Dns => Self::DnsError { rcode: Some(error.text), info_code: None },
            Failure::DnsTimeout => Self::DnsTimeout,
            Failure::Refused => Self::ConnectionRefused,
            Failure::Unroutable => Self::DestinationIpUnroutable,
            Failure::Unavailable => Self::DestinationUnavailable,
            Failure::ConnectTimeout | Failure::HandshakeTimeout => Self::ConnectionTimeout,
            Failure::Certificate => Self::TlsCertificateError,
            Failure::Handshake => Self::TlsProtocolError,
            Failure::Authorities => Self::ConfigurationError,
            Failure::ReadTimeout => Self::ConnectionReadTimeout,
            Failure::RequestTooLarge(limit) => Self::HttpRequestBodySize(Some(limit)),
            Failure::ResponseTooLarge(limit) => Self::HttpResponseBodySize(Some(limit)),
            Failure::RequestFieldsTooLarge => Self::HttpRequestHeaderSectionSize(Some(MAX_BYTES as u32)),
            Failure::ResponseFieldsTooLarge => Self::HttpResponseHeaderSectionSize(Some(MAX_BYTES as u32)),
            Failure::Incomplete => Self::HttpResponseIncomplete,
            Failure::Malformed => Self::HttpProtocolError,
            Failure::Terminated => Self::ConnectionTerminated,
        }
    }
}
