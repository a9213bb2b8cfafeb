//! Errors from opening a PostgreSQL queue, with hints where the user can fix the problem.

use thiserror::Error;

use super::db::connect_error::{Cause, ConnectError};
use super::db::error::Error;
use super::url::PostgresUrl;
use crate::TableName;

/// An error from opening a PostgreSQL queue.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The schema has no such queue.
    #[error("the database has no queue `{table}`\nhint: `jobq run` and `jobq migrate` create it")]
    NoTable {
        /// The queue's table.
        table: TableName,
    },
    /// An older jobq created the table, and this role or mode isn't allowed to migrate it.
    #[error(
        "queue `{table}` needs a migration for this version of jobq\n\
         hint: have the owner of its tables run the SQL that `jobq schema` prints"
    )]
    Older {
        /// The queue's table.
        table: TableName,
    },
    /// No release of jobq has written this schema version, so there is no migration from it. Nothing was changed.
    #[error(
        "queue `{table}` has schema version {version}, which no release of jobq has written\n\
         hint: use the development build that created it, or create a new queue"
    )]
    Unreleased {
        /// The queue's table.
        table: TableName,
        /// Its schema version.
        version: i64,
    },
    /// A relation of that name exists and is not a queue.
    #[error("`{table}` exists in the schema and is not a queue\nhint: set `queue.table` to an unused name")]
    UnrelatedTable {
        /// The queue's table.
        table: TableName,
    },
    /// The table of the queue was dropped.
    #[error(
        "the table of queue `{table}` was dropped\n\
         hint: restore it, or drop the other tables of the queue (`{table}__…`) and delete its row in `jobq_queues`"
    )]
    DroppedTable {
        /// The queue's table.
        table: TableName,
    },
    /// A newer version of jobq migrated the table, and this one does not work on it any more.
    #[error(
        "queue `{table}` has schema version {version}, which needs a jobq that supports version {compatible_with} or \
         newer; this one supports version {known}\n\
         hint: upgrade jobq"
    )]
    Newer {
        /// The queue's table.
        table: TableName,
        /// Its schema version.
        version: i64,
        /// The oldest version that is compatible with it.
        compatible_with: i64,
        /// The version that this jobq creates.
        known: i64,
    },
    /// The database can't store all of Unicode.
    #[error(
        "the database has the encoding {0}, which cannot store every payload\n\
         hint: use a database that was created with `ENCODING 'UTF8'`"
    )]
    Encoding(String),
    /// The names of the queue's tables would be longer than PostgreSQL allows.
    #[error("`{table}` is too long for a PostgreSQL queue name: the limit is {max} characters")]
    LongName {
        /// The queue's table.
        table: TableName,
        /// The maximum length of the name.
        max: usize,
    },
    /// The role may not read, create or change the tables.
    #[error(
        "{0}\nhint: run `jobq check` to list the privileges that the daemon's role lacks; if it can't create tables, \
         have the database owner run the SQL that `jobq schema` prints and grant the privileges listed in \
         docs/guides/postgres.md"
    )]
    NotAllowed(String),
    /// The server's certificate isn't trusted, or is for another host.
    #[error(
        "{0}\nhint: set `sslrootcert` in the URL to the certificate of the CA that signed the server's. \
         `sslmode=verify-ca` needs X.509 version 3, and `verify-full` also needs a subjectAltName for the host; \
         `sslmode=require` without `sslrootcert` doesn't check it"
    )]
    Untrusted(String),
    /// The server is a hot standby. [`OpenMode::ReadOnly`](crate::OpenMode::ReadOnly) works.
    #[error("the server is a read-only standby\nhint: connect to the primary to change the queue")]
    Standby,
    /// No server is responding, or it is starting or stopping.
    #[error("the server cannot be reached: {0}")]
    Unreachable(String),
    /// Any other error of the server.
    #[error("the database cannot be opened: {0}")]
    Postgres(String),
    /// The thread cannot be created.
    #[error("the database cannot be opened: {0}")]
    Io(#[from] std::io::Error),
}

impl OpenError {
    /// Adds the server's address to an error that says it can't be reached.
    pub(super) fn at(self, url: &PostgresUrl) -> Self {
        match self {
            Self::Unreachable(reason) => Self::Unreachable(format!("{url}: {reason}")),
            error => error,
        }
    }
}

impl From<Error> for OpenError {
    fn from(error: Error) -> Self {
        let text = error.place_in_function().map_or_else(|| error.to_string(), |place| format!("{error}, in {place}"));
        match error {
            Error::Connect(error) => error.into(),
            error if error.is_forbidden() => Self::NotAllowed(text),
            error if error.is_connection_lost() => Self::Unreachable(text),
            error => Self::Postgres(with_hint(text, error.hint())),
        }
    }
}

impl From<ConnectError> for OpenError {
    fn from(error: ConnectError) -> Self {
        let text = error.to_string();
        match error.cause {
            Cause::Unreachable => Self::Unreachable(text),
            Cause::Password => {
                let hint = "check the user, and the password in the URL, PGPASSWORD or the password file";
                Self::Postgres(with_hint(text, Some(hint)))
            }
            Cause::Untrusted => Self::Untrusted(text),
            Cause::Forbidden => Self::NotAllowed(text),
            Cause::Refused => Self::Postgres(with_hint(text, error.hint.as_deref())),
        }
    }
}

fn with_hint(text: String, hint: Option<&str>) -> String {
    match hint {
        Some(hint) => format!("{text}\nhint: {hint}"),
        None => text,
    }
}
