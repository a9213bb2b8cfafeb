//! Opens a queue with the right backend, so that callers don't depend on which one it is.

use std::sync::Arc;

use thiserror::Error;

#[cfg(feature = "postgres")]
use crate::postgres::{self, PostgresOptions, PostgresStore};
use crate::sqlite::{self, QueueOptions, SqliteStore};
use crate::{OpenMode, Store};

/// The location of a queue. Convert it from a backend's options with [`From`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Backend {
    /// A table in a SQLite file.
    Sqlite(QueueOptions),
    /// A table in PostgreSQL, for any number of daemons on several hosts.
    #[cfg(feature = "postgres")]
    Postgres(PostgresOptions),
}

impl Backend {
    /// Returns the SQL that creates the tables of this queue.
    pub fn schema(&self) -> String {
        match self {
            Self::Sqlite(options) => sqlite::schema(&options.table),
            #[cfg(feature = "postgres")]
            Self::Postgres(options) => postgres::schema(options),
        }
    }
}

impl From<QueueOptions> for Backend {
    fn from(options: QueueOptions) -> Self {
        Self::Sqlite(options)
    }
}

#[cfg(feature = "postgres")]
impl From<PostgresOptions> for Backend {
    fn from(options: PostgresOptions) -> Self {
        Self::Postgres(options)
    }
}

/// Opens the queue and migrates its tables. This function blocks.
///
/// # Errors
///
/// See [`OpenError`]. [`OpenError::Missing`] doesn't occur with [`OpenMode::Create`].
pub fn open(backend: impl Into<Backend>, mode: OpenMode) -> Result<Arc<dyn Store>, OpenError> {
    match backend.into() {
        Backend::Sqlite(options) => Ok(Arc::new(SqliteStore::open(options, mode)?)),
        #[cfg(feature = "postgres")]
        Backend::Postgres(options) => Ok(Arc::new(PostgresStore::open(options, mode)?)),
    }
}

/// An error from opening a queue, classified by what the caller can do about it. The message describes the problem, and
/// may suggest a remedy on a line that starts with `hint:`.
#[derive(Debug, Error)]
pub enum OpenError {
    /// There is no such queue.
    #[error("{0}")]
    Missing(String),
    /// The queue's name belongs to something else, or a newer version of jobq has migrated the queue.
    #[error("{0}")]
    Conflict(String),
    /// The queue has been moved to another database.
    #[error("{0}")]
    Moved(String),
    /// The queue needs a migration, which this user or [`OpenMode`] doesn't allow.
    #[error("{0}")]
    Older(String),
    /// This user can't write to the queue. [`OpenMode::ReadOnly`] may work.
    #[error("{0}")]
    ReadOnly(String),
    /// No server is responding.
    #[error("{0}")]
    Unreachable(String),
    /// Anything else.
    #[error("{0}")]
    Failed(String),
}

impl From<sqlite::OpenError> for OpenError {
    fn from(error: sqlite::OpenError) -> Self {
        let text = error.to_string();
        match error {
            sqlite::OpenError::NoDatabase { .. } | sqlite::OpenError::NoTable { .. } => Self::Missing(text),
            sqlite::OpenError::UnrelatedTable { .. }
            | sqlite::OpenError::ImportableTable { .. }
            | sqlite::OpenError::Newer { .. } => Self::Conflict(text),
            sqlite::OpenError::Moved { .. } => Self::Moved(text),
            sqlite::OpenError::Older { .. } => Self::Older(text),
            sqlite::OpenError::ReadOnly { .. } | sqlite::OpenError::WrongOwner { .. } => Self::ReadOnly(text),
            _ => Self::Failed(text),
        }
    }
}

#[cfg(feature = "postgres")]
impl From<postgres::OpenError> for OpenError {
    fn from(error: postgres::OpenError) -> Self {
        let text = error.to_string();
        match error {
            postgres::OpenError::NoTable { .. } => Self::Missing(text),
            postgres::OpenError::Older { .. } => Self::Older(text),
            postgres::OpenError::Standby => Self::ReadOnly(text),
            postgres::OpenError::Unreachable(_) => Self::Unreachable(text),
            postgres::OpenError::UnrelatedTable { .. } | postgres::OpenError::Newer { .. } => Self::Conflict(text),
            _ => Self::Failed(text),
        }
    }
}

/// Checks that jobq could use, upgrade or create the queue's tables in a SQLite file. Changes nothing. This function
/// blocks.
///
/// # Errors
///
/// Fails if the file holds tables that [`open`] would refuse. Problems with the file itself aren't reported.
pub fn check_tables(options: QueueOptions) -> Result<(), OpenError> {
    use sqlite::OpenError::{
        DroppedTable, HardLinks, ImportableTable, MountedAlone, Moved, Newer, UnrelatedTable, Unreleased,
    };
    match SqliteStore::open(options, OpenMode::ReadOnly) {
        Err(
            error @ (UnrelatedTable { .. }
            | ImportableTable { .. }
            | DroppedTable { .. }
            | Unreleased { .. }
            | Newer { .. }
            | Moved { .. }
            | MountedAlone { .. }
            | HardLinks { .. }),
        ) => Err(error.into()),
        _ => Ok(()),
    }
}
