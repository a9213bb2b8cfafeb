//! Classifies PostgreSQL errors.

use std::time::Duration;

use thiserror::Error;
use tokio_postgres::error::SqlState;

use super::connect_error::{Cause, ConnectError};
use super::driver_error::{is_lost, text};
use crate::StoreError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug, Error)]
pub(crate) enum Error {
    /// The server reported an error, or the connection failed.
    #[error("{}", text(.0))]
    Database(#[from] tokio_postgres::Error),
    /// No connection was made.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// jobq itself refused the operation, for the given reason.
    #[error("{0}")]
    Refused(String),
    /// A sequence was behind its table and has been advanced, so a retry may succeed.
    #[error("a sequence was behind its table")]
    SequenceWasBehind,
    /// The server took too long to respond.
    #[error("no response within {0:?}")]
    Timeout(Duration),
}

impl Error {
    /// Returns whether the error was caused by the data that a command wrote, as with a constraint violation or an
    /// invalid value, rather than by a problem with the server or the connection.
    pub(crate) fn is_about_the_rows(&self) -> bool {
        match self {
            Self::Refused(_) => true,
            Self::Connect(_) | Self::SequenceWasBehind | Self::Timeout(_) => false,
            // An error without a code is either a lost connection or a value that couldn't be converted.
            Self::Database(error) => match error.code() {
                Some(code) => matches!(code.code().get(..2), Some("22" | "23" | "54" | "P0")),
                None => !is_lost(error),
            },
        }
    }

    /// Returns whether the error is specific to one command, so that the others in its batch can succeed without it.
    pub(crate) fn concerns_one_command(&self) -> bool {
        self.is_about_the_rows() || self.is_from_trigger()
    }

    /// Returns whether the error arose inside a trigger, for example because the trigger lacks a table or a privilege.
    /// Conflicts, lost connections and failures of the server itself don't count.
    fn is_from_trigger(&self) -> bool {
        let Self::Database(error) = self else { return false };
        // The server fills in the `where` field for an error inside a function, such as a trigger. The excluded
        // SQLSTATE classes are failures of the server itself.
        let in_function = error.as_db_error().filter(|error| error.where_().is_some());
        in_function.is_some_and(|error| !matches!(error.code().code().get(..2), Some("53" | "57" | "58" | "XX")))
            && !self.is_conflict()
            && !self.is_connection_lost()
    }

    /// Returns the place in a named function, such as an application's trigger, where the error arose.
    pub(crate) fn place_in_function(&self) -> Option<&str> {
        let Self::Database(error) = self else { return None };
        let mut places = error.as_db_error()?.where_()?.lines();
        places.find(|place| place.contains("PL/pgSQL") && !place.contains("inline_code_block"))
    }

    /// Returns whether the transaction conflicted with another one, so that a retry may succeed.
    pub(crate) fn is_conflict(&self) -> bool {
        let conflicts = [
            SqlState::T_R_SERIALIZATION_FAILURE,
            SqlState::T_R_DEADLOCK_DETECTED,
            SqlState::LOCK_NOT_AVAILABLE,
            SqlState::QUERY_CANCELED,
        ];
        match self {
            Self::Database(error) => error.code().is_some_and(|code| conflicts.contains(code)),
            Self::SequenceWasBehind => true,
            Self::Connect(_) | Self::Refused(_) | Self::Timeout(_) => false,
        }
    }

    /// Returns whether a new row had the same primary key as an existing one.
    pub(crate) fn is_duplicate_primary_key(&self) -> bool {
        let Self::Database(error) = self else { return false };
        let Some(error) = error.as_db_error() else { return false };
        *error.code() == SqlState::UNIQUE_VIOLATION && error.constraint().is_some_and(|name| name.ends_with("_pkey"))
    }

    /// Returns whether the connection is unusable, because it is lost, it can't be made, or the server is read-only.
    pub(crate) fn is_connection_lost(&self) -> bool {
        let Self::Database(error) = self else { return matches!(self, Self::Connect(_) | Self::Timeout(_)) };
        match error.code() {
            Some(code) => {
                let shutdown = [SqlState::ADMIN_SHUTDOWN, SqlState::CRASH_SHUTDOWN, SqlState::CANNOT_CONNECT_NOW];
                code.code().starts_with("08")
                    || self.is_read_only()
                    || *code == SqlState::IDLE_SESSION_TIMEOUT
                    || *code == SqlState::TOO_MANY_CONNECTIONS
                    || shutdown.contains(code)
            }
            None => is_lost(error),
        }
    }

    /// Returns whether the server is read-only, as a former primary is after a failover.
    pub(crate) fn is_read_only(&self) -> bool {
        matches!(self, Self::Database(error) if error.code() == Some(&SqlState::READ_ONLY_SQL_TRANSACTION))
    }

    /// Returns whether the server has refused the password.
    pub(crate) fn is_wrong_password(&self) -> bool {
        matches!(self, Self::Connect(error) if error.cause == Cause::Password)
    }

    /// Returns whether the role lacks a privilege.
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Self::Database(error) if error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE))
    }

    pub(crate) fn hint(&self) -> Option<&str> {
        let Self::Database(error) = self else { return None };
        error.as_db_error()?.hint()
    }

    /// If a foreign key has prevented the change, returns the table that has that key.
    pub(crate) fn referring_table(&self) -> Option<&str> {
        let Self::Database(error) = self else { return None };
        let error = error.as_db_error()?;
        let is_reference = [SqlState::FOREIGN_KEY_VIOLATION, SqlState::RESTRICT_VIOLATION].contains(error.code());
        if is_reference { error.table() } else { None }
    }

    /// Combines the results of statements that were pipelined in one transaction. If any failed, returns the error that
    /// aborted the transaction.
    pub(crate) fn first_cause(results: impl IntoIterator<Item = Result<()>>) -> Result<()> {
        let errors = results.into_iter().filter_map(Result::err);
        errors.reduce(|first, next| if first.is_consequence() { next } else { first }).map_or(Ok(()), Err)
    }

    /// Returns whether this error only says that an earlier statement has aborted the transaction.
    fn is_consequence(&self) -> bool {
        matches!(self, Self::Database(error) if error.code() == Some(&SqlState::IN_FAILED_SQL_TRANSACTION))
    }
}

/// Rewords a constraint violation for a user who doesn't see the SQL.
fn refusal(error: &tokio_postgres::Error) -> String {
    let found = error.as_db_error().and_then(|db| Some((db.code(), db.constraint()?)));
    match found {
        Some((&SqlState::CHECK_VIOLATION, constraint)) => format!("the table requires `{constraint}`"),
        Some((&SqlState::FOREIGN_KEY_VIOLATION, _)) => {
            "a foreign key in an application table references this job".to_owned()
        }
        Some((&SqlState::UNIQUE_VIOLATION, constraint)) => format!("another job has the same `{constraint}`"),
        _ => text(error),
    }
}

impl From<Error> for StoreError {
    fn from(error: Error) -> Self {
        let text = error.to_string();
        if error.is_conflict() {
            return Self::Busy;
        }
        let database = match &error {
            Error::Refused(_) => return Self::Refused(text),
            Error::SequenceWasBehind => return Self::Busy,
            Error::Timeout(_) => return Self::Unreachable(text),
            Error::Connect(failure) if matches!(failure.cause, Cause::Forbidden | Cause::Refused) => {
                return Self::Failed(text);
            }
            Error::Connect(_) => return Self::Unreachable(text),
            Error::Database(database) => database,
        };
        match database.code() {
            Some(_) if error.is_from_trigger() && !error.is_about_the_rows() => {
                Self::Failed(format!("in a trigger: {text}"))
            }
            Some(&SqlState::DISK_FULL) => Self::Full(format!("the PostgreSQL server ({text})")),
            Some(&SqlState::READ_ONLY_SQL_TRANSACTION) => Self::ReadOnly(text),
            Some(&SqlState::INSUFFICIENT_PRIVILEGE) => {
                Self::ReadOnly(format!("{text}; run `jobq check` to list the privileges that the daemon's role lacks"))
            }
            Some(&(SqlState::UNDEFINED_TABLE | SqlState::INVALID_SCHEMA_NAME)) => Self::NoTable(text),
            Some(&(SqlState::DATA_CORRUPTED | SqlState::INDEX_CORRUPTED)) => Self::Corrupt(text),
            Some(_) if error.is_about_the_rows() => Self::Refused(refusal(database)),
            _ if error.is_connection_lost() => Self::Unreachable(text),
            _ => Self::Failed(text),
        }
    }
}
