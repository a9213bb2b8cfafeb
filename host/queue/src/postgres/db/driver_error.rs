//! Reads the causes that `tokio_postgres` wraps in its errors.

use std::error::Error as _;
use std::io;

use tokio_postgres::Error;
use tokio_rustls::rustls;

use super::connector::CleartextRefused;

/// Returns whether the connection has failed or was closed, without a word from the server.
pub(super) fn is_lost(error: &Error) -> bool {
    error.is_closed() || error.source().is_some_and(|source| source.is::<io::Error>())
}

/// Returns the reason, if one of the two sides has rejected the other's TLS.
pub(super) fn tls_failure(error: &Error) -> Option<&rustls::Error> {
    error.source()?.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref()
}

/// Returns whether the server has asked for the password in cleartext, and hasn't got it.
pub(super) fn is_cleartext_refused(error: &Error) -> bool {
    let cause = error.source().and_then(|source| source.downcast_ref::<io::Error>()?.get_ref());
    cause.is_some_and(|cause| cause.is::<CleartextRefused>())
}

/// Returns the server's message without the prefix that `tokio_postgres` adds. For other errors, includes the cause.
pub(super) fn text(error: &Error) -> String {
    match error.as_db_error() {
        Some(error) => error.message().to_owned(),
        None => match error.source() {
            Some(source) => format!("{error}: {source}"),
            None => error.to_string(),
        },
    }
}
