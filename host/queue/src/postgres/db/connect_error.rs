//! Why no connection was made, classified by what the user has to change.

use std::fmt;

use tokio_postgres::error::{DbError, SqlState};
use tokio_rustls::rustls;

use super::connector::CleartextRefused;
use super::driver_error::{is_cleartext_refused, is_lost, text, tls_failure};

/// PgBouncer gives all its errors the code for a protocol violation, so only the text tells a refusal from a server
/// that is away. These are parts of its refusals, including those that it passes on from the server.
const POOLER_REFUSALS: [(&str, Cause); 12] = [
    ("password authentication failed", Cause::Password),
    ("SASL authentication failed", Cause::Password),
    ("permission denied", Cause::Forbidden),
    ("authentication failed", Cause::Refused),
    ("certificate required", Cause::Refused),
    ("does not exist", Cause::Refused),
    ("login rejected", Cause::Refused),
    ("no such", Cause::Refused),
    ("not allowed", Cause::Refused),
    ("pg_hba.conf", Cause::Refused),
    ("SSL required", Cause::Refused),
    ("unsupported startup parameter", Cause::Refused),
];

/// The failures of one or more tries to connect.
#[derive(Debug, Default, thiserror::Error)]
#[error("{}", .reasons.join("; "))]
pub(crate) struct ConnectError {
    reasons: Vec<String>,
    /// The cause of the last failure.
    pub(crate) cause: Cause,
    /// The server's hint for the last failure.
    pub(crate) hint: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The server is away, busy, or not of the kind that is wanted. Another host or a later try may succeed.
    #[default]
    Unreachable,
    /// The password is wrong or missing.
    Password,
    /// The server's certificate isn't trusted.
    Untrusted,
    /// The role lacks a privilege.
    Forbidden,
    /// Anything else that one of the two sides refuses.
    Refused,
}

impl ConnectError {
    pub(super) fn new(cause: Cause, reason: impl fmt::Display) -> Self {
        Self { reasons: vec![reason.to_string()], cause, hint: None }
    }

    /// Adds the failure of a later try.
    pub(super) fn followed_by(mut self, later: Self) -> Self {
        for reason in later.reasons {
            if !self.reasons.contains(&reason) {
                self.reasons.push(reason);
            }
        }
        Self { reasons: self.reasons, ..later }
    }

    /// Says which of several hosts has failed.
    pub(super) fn at(self, host: impl fmt::Display) -> Self {
        Self { reasons: vec![format!("{host}: {self}")], ..self }
    }
}

impl From<tokio_postgres::Error> for ConnectError {
    fn from(error: tokio_postgres::Error) -> Self {
        let text = text(&error);
        if let Some(error) = error.as_db_error() {
            return Self { hint: error.hint().map(str::to_owned), ..Self::new(cause_of(error), text) };
        }
        if is_cleartext_refused(&error) {
            let hint = "turn on TLS or SCRAM at the server, or add `sslmode=disable` to the URL to send it anyway";
            return Self { hint: Some(hint.to_owned()), ..Self::new(Cause::Refused, CleartextRefused) };
        }
        match tls_failure(&error) {
            Some(rustls::Error::InvalidCertificate(_)) => Self::new(Cause::Untrusted, text),
            Some(_) => Self::new(Cause::Refused, text),
            None if is_lost(&error) => Self::new(Cause::Unreachable, text),
            // The driver has no other way to tell this error from others.
            None if text.ends_with("password missing") => {
                Self::new(Cause::Password, "the server asks for a password, and none was found")
            }
            None => Self::new(Cause::Refused, text),
        }
    }
}

fn cause_of(error: &DbError) -> Cause {
    match *error.code() {
        SqlState::INVALID_PASSWORD => Cause::Password,
        SqlState::INSUFFICIENT_PRIVILEGE => Cause::Forbidden,
        SqlState::PROTOCOL_VIOLATION => {
            let refusal = POOLER_REFUSALS.iter().find(|(text, _)| error.message().contains(text));
            refusal.map_or(Cause::Unreachable, |(_, cause)| *cause)
        }
        // The classes of connection failures, of exhausted resources, and of a server that is starting or stopping.
        _ if matches!(error.code().code().get(..2), Some("08" | "53" | "57")) => Cause::Unreachable,
        _ => Cause::Refused,
    }
}
