//! The error type of store operations.

use thiserror::Error;

/// An error from a store operation.
///
/// Nothing was written, with one exception: if PostgreSQL becomes unreachable during a commit and stays so for ten
/// minutes, the outcome is unknown.
#[derive(Clone, Debug, Error)]
pub enum StoreError {
    /// Another process holds the database's lock. A retry may help.
    #[error("the database is locked by another process")]
    Busy,
    /// The disk is full. Contains the name of the database file or server. A retry can succeed once space is freed.
    #[error("no space is left on the disk of {0}")]
    Full(String),
    /// The database cannot be written.
    #[error("the queue cannot be written: {0}")]
    ReadOnly(String),
    /// A row violates a constraint of the table. A retry never helps.
    #[error("the queue refuses it: {0}")]
    Refused(String),
    /// The database server can't be reached. The store keeps reconnecting, and logs when the connection is lost and
    /// restored.
    #[error("the database can't be reached: {0}")]
    Unreachable(String),
    /// The disk, the file or SQLite itself failed.
    #[error("the database failed: {0}")]
    Failed(String),
    /// The database was deleted or replaced while it was open.
    #[error(
        "`{0}` was deleted or replaced while it was open; anything written now is lost\n\
             hint: restart jobq to use the file that is there now"
    )]
    Gone(String),
    /// The database is corrupt, because of a disk error or because something else wrote to it.
    #[error("the database is damaged: {0}\nhint: stop every program that uses it, and restore a backup")]
    Corrupt(String),
    /// SQLite's count of the queue's jobs went back while it was open. An overwritten file and a reset of the count
    /// leave the same rows, so the store can't tell which has happened, and writing to the former would corrupt it.
    #[error(
        "the last job in `{database}` is number {found}, but was number {known}: an older copy was written over the \
         file, or the queue's row in `sqlite_sequence` was reset\n\
         hint: after a copy, stop every program that uses the file, and restore a backup; after a reset, as by a test \
         framework, restart jobq, and exclude the queue's tables from the reset"
    )]
    Rewound {
        /// The path of the database.
        database: String,
        /// The highest `seq` that the database now knows of.
        found: i64,
        /// The highest `seq` that it knew of before.
        known: i64,
    },
    /// A table of the queue was dropped while it was open.
    #[error("table `{0}` was dropped while the queue was open\nhint: restore a backup")]
    NoTable(String),
    /// The store has been closed, or one of its threads has panicked.
    #[error("the store is closed")]
    Closed,
}

impl StoreError {
    /// Returns whether the same call may succeed later, with time or free disk space.
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::Busy | Self::Full(_) | Self::ReadOnly(_) | Self::Unreachable(_) | Self::Failed(_))
    }

    /// Returns whether any further writes would be lost, in which case a daemon must exit.
    pub const fn is_fatal(&self) -> bool {
        matches!(self, Self::Gone(_) | Self::Corrupt(_) | Self::Rewound { .. } | Self::NoTable(_) | Self::Closed)
    }
}
