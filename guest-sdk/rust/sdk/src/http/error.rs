//! Errors of HTTP requests, and what they mean for the job.

use std::error::Error as StdError;
use std::fmt;
use std::time::Duration;

use crate::error::Error as Answer;
use crate::reason::Reason;

/// A failed request. The [module](super) describes how `?` converts it.
///
/// It contains the method and the origin of the request, never its path or query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// Method and origin, such as `POST https://example.com`.
    request: String,
    kind: ErrorKind,
}

/// Why a request failed. The strings are appended to the error message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The request wasn't sent: its method, URL, a header or the body is invalid.
    Invalid(String),
    /// jobq.toml doesn't grant the request, or a redirect of it. The text names the line to add.
    Denied(String),
    /// The host name can't be resolved, or none of its addresses accepts the connection.
    Connect(String),
    /// The TLS handshake failed.
    Tls(String),
    /// The response wasn't complete within this time.
    Timeout(Duration),
    /// The response is incomplete or isn't valid HTTP.
    Broken(String),
    /// The body of the request or response is longer than this many bytes.
    TooLong(usize),
    /// The status isn't 2xx. Only [`error_for_status`](super::Response::error_for_status) returns this.
    Status {
        /// The status, such as 503.
        status: u16,
        /// How long to wait, if the response has a valid `Retry-After`.
        retry_after: Option<Duration>,
        /// The redirect target and the start of the body, formatted as a suffix for the error message.
        detail: String,
    },
    /// The body isn't the expected JSON.
    Json(String),
    /// The reader of an [`upload`](super::Request::upload) failed, and the request was aborted. This is the reader's
    /// error as `?` converts it.
    Upload(Answer),
}

impl Error {
    pub(crate) fn new(request: String, kind: ErrorKind) -> Error {
        Error { request, kind }
    }

    /// Returns the cause of the failure.
    pub fn kind(&self) -> &ErrorKind {
        &self.kind
    }

    /// The status of the response, if it is the reason for the failure.
    pub fn status(&self) -> Option<u16> {
        self.kind.status()
    }
}

impl ErrorKind {
    pub(crate) fn status(&self) -> Option<u16> {
        match self {
            ErrorKind::Status { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// What this error means for the job.
    pub(crate) fn to_answer(&self, reason: Reason) -> Answer {
        match self {
            ErrorKind::Connect(_)
            | ErrorKind::Tls(_)
            | ErrorKind::Timeout(_)
            | ErrorKind::Broken(_)
            | ErrorKind::Json(_) => Answer::Retry(reason),
            ErrorKind::Upload(Answer::Fatal(_)) => Answer::Fatal(reason),
            ErrorKind::Upload(_) => Answer::Retry(reason),
            ErrorKind::Status { status: 408 | 425 | 429 | 500..=599, retry_after, .. } => match retry_after {
                Some(delay) => Answer::RetryAfter(reason, *delay),
                None => Answer::Retry(reason),
            },
            ErrorKind::Invalid(_) | ErrorKind::Denied(_) | ErrorKind::TooLong(_) | ErrorKind::Status { .. } => {
                Answer::Fatal(reason)
            }
        }
    }

    /// Whether the message continues the name of the request without a colon.
    fn is_predicate(&self) -> bool {
        matches!(self, ErrorKind::Status { .. } | ErrorKind::Json(_))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Error { request, kind } = self;
        let colon = if kind.is_predicate() { "" } else { ":" };
        write!(f, "{request}{colon} {kind}")
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ErrorKind::Invalid(why) | ErrorKind::Denied(why) => f.write_str(why),
            ErrorKind::Connect(why) => write!(f, "failed to connect: {why}"),
            ErrorKind::Tls(why) => write!(f, "TLS failed: {why}"),
            ErrorKind::Timeout(time) => write!(f, "no complete response within {time:?}"),
            ErrorKind::Broken(why) => write!(f, "invalid response: {why}"),
            ErrorKind::TooLong(limit) => write!(
                f,
                "the body is longer than {limit} bytes; raise `max_response` in jobq.toml, or the request's `max_body`"
            ),
            ErrorKind::Status { status, detail, .. } => write!(f, "answered {status}{detail}"),
            ErrorKind::Json(why) => write!(f, "didn't return the expected JSON{why}"),
            ErrorKind::Upload(why) => write!(f, "failed to read the body to upload: {why}"),
        }
    }
}

impl StdError for Error {
    /// Returns the kind, so that `?` finds it even inside a wrapper, such as `io::Error`, that exposes only this error's source.
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        Some(&self.kind)
    }
}

impl StdError for ErrorKind {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Result;
    use crate::{fatal, retry};

    fn failed(kind: ErrorKind) -> Error {
        Error::new("GET https://example.com".into(), kind)
    }

    fn denied() -> Error {
        failed(ErrorKind::Denied("not granted; add http = [\"https://example.com\"] under [jobs.hook]".into()))
    }

    #[test]
    fn the_question_mark_decides_between_retry_and_fatal() {
        for kind in [
            ErrorKind::Connect("no".into()),
            ErrorKind::Tls("no".into()),
            ErrorKind::Timeout(Duration::from_secs(1)),
            ErrorKind::Broken("no".into()),
            ErrorKind::Json(": no".into()),
        ] {
            let message = failed(kind.clone()).to_string();
            assert_eq!(Answer::from(failed(kind)), Answer::Retry(message.into()));
        }
        for kind in [ErrorKind::Invalid("no".into()), ErrorKind::Denied("no".into()), ErrorKind::TooLong(1)] {
            let message = failed(kind.clone()).to_string();
            assert_eq!(Answer::from(failed(kind)), Answer::Fatal(message.into()));
        }
    }

    #[test]
    fn a_denied_request_repeats_what_the_host_says_about_the_grant() {
        let message = "GET https://example.com: not granted; add http = [\"https://example.com\"] under [jobs.hook]";
        assert_eq!(Answer::from(denied()), Answer::Fatal(message.into()));
    }

    #[test]
    fn the_question_mark_finds_it_inside_other_errors() {
        fn boxed() -> Result<()> {
            Err(Box::<dyn StdError>::from(denied()))?
        }
        fn anyhow() -> Result<()> {
            Err(anyhow::Error::from(denied()).context("the hook was not called"))?
        }
        fn bare_anyhow() -> Result<()> {
            Err(anyhow::Error::from(denied()))?
        }
        assert_eq!(boxed(), Err(Answer::Fatal(denied().to_string().into())));
        assert_eq!(anyhow(), Err(Answer::Fatal(format!("the hook was not called: {}", denied()).into())));
        assert_eq!(bare_anyhow(), Err(Answer::Fatal(denied().to_string().into())));
    }

    #[test]
    fn an_explicit_retry_or_fatal_takes_precedence() {
        assert_eq!(retry(denied()), Answer::Retry(denied().to_string().into()));
        let timeout = failed(ErrorKind::Timeout(Duration::from_millis(1_500)));
        assert_eq!(fatal(timeout), Answer::Fatal("GET https://example.com: no complete response within 1.5s".into()));
    }
}
