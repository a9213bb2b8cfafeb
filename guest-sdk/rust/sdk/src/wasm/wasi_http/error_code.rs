//! Explains the error codes of `wasi:http`, which carry no text.

use wasip2::http::types::ErrorCode;

use crate::http::ErrorKind;

/// Why a request to `origin` has no response.
pub(super) fn request_error(code: ErrorCode, origin: &str, job_type: &str) -> ErrorKind {
    match code {
        ErrorCode::HttpRequestDenied => ErrorKind::Denied(format!(
            "denied; add \"{origin}\" to `http` under [jobs.{job_type}] in jobq.toml. If it is there, the log has the \
             reason, such as the limit of 1,000 requests per attempt"
        )),
        ErrorCode::DestinationIpProhibited => ErrorKind::Denied(format!(
            "{origin} has a private address; add that address to `http` under [jobs.{job_type}] in jobq.toml"
        )),
        ErrorCode::ConnectionLimitReached => ErrorKind::Denied(
            "the attempt has 64 connections open; read or drop a streamed response before opening another".into(),
        ),
        ErrorCode::HttpRequestBodySize(Some(limit)) => {
            ErrorKind::Invalid(format!("the body is longer than {limit} bytes; upload it in parts"))
        }
        ErrorCode::HttpRequestHeaderSectionSize(_) => {
            ErrorKind::Invalid("its headers exceed 64 KiB or 200 lines".into())
        }
        ErrorCode::HttpRequestMethodInvalid => ErrorKind::Invalid("the host doesn't support this method".into()),
        ErrorCode::HttpRequestUriInvalid => ErrorKind::Invalid("the URL is invalid; the log has the reason".into()),
        ErrorCode::HttpRequestUriTooLong => ErrorKind::Invalid("the URL is too long".into()),
        ErrorCode::DnsError(_) | ErrorCode::DnsTimeout => ErrorKind::Connect("the name can't be resolved".into()),
        ErrorCode::ConnectionRefused => ErrorKind::Connect("connection refused".into()),
        ErrorCode::ConnectionTimeout => ErrorKind::Connect("timed out".into()),
        ErrorCode::DestinationIpUnroutable | ErrorCode::DestinationUnavailable => {
            ErrorKind::Connect("the server is unreachable".into())
        }
        ErrorCode::TlsCertificateError => {
            ErrorKind::Tls("the certificate isn't trusted; the log has the reason".into())
        }
        ErrorCode::TlsProtocolError => ErrorKind::Tls("the handshake didn't complete".into()),
        ErrorCode::ConfigurationError => ErrorKind::Tls("the host can't load its certificate authorities".into()),
        code => response_error(code),
    }
}

/// Why a response can't be read.
pub(super) fn response_error(code: ErrorCode) -> ErrorKind {
    let broken = |why: &str| ErrorKind::Broken(why.into());
    match code {
        ErrorCode::HttpResponseBodySize(Some(limit)) => {
            ErrorKind::TooLong(usize::try_from(limit).unwrap_or(usize::MAX))
        }
        ErrorCode::HttpResponseIncomplete => {
            broken("the server closed the connection before the response was complete")
        }
        ErrorCode::HttpResponseHeaderSectionSize(_) => broken("its headers exceed 64 KiB or 200 lines"),
        ErrorCode::ConnectionTerminated => broken("the connection broke"),
        ErrorCode::HttpProtocolError => broken("it isn't valid HTTP"),
        code => ErrorKind::Broken(code.to_string()),
    }
}
