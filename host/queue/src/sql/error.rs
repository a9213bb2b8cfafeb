//! Why an operation failed.

use thiserror::Error;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// An operation's error. Each backend converts it into its own error type, and decides from that whether to retry.
#[derive(Debug, Error)]
pub(crate) enum Error {
    /// The request, or a row that it touches, is invalid. Other requests in the transaction may still succeed.
    #[error("{0}")]
    Refused(String),
    /// A stored value isn't of the kind that its column holds. Another program wrote it, or the database is damaged.
    #[error("a row has an invalid `{0}`")]
    InvalidColumn(String),
    /// An error from the backend that ran the statement.
    #[error(transparent)]
    Database(Box<dyn std::error::Error + Send + Sync>),
}

impl Error {
    /// Returns the error for a row that an application's trigger silently skipped with `RAISE(IGNORE)` or
    /// `RETURN NULL`.
    pub(crate) fn skipped_by_trigger() -> Self {
        Self::Refused("a trigger on the table skipped the row".to_owned())
    }
}
