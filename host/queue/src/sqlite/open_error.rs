//! Errors from opening a SQLite queue, with hints where the user can fix the problem.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use super::db::lock_wait::LockWaitError;
use crate::UnownedFile;
use crate::model::value::table_name::TableName;

/// An error from opening a SQLite queue.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum OpenError {
    /// There is no such file.
    #[error("there is no database `{}`\nhint: `jobq run` and `jobq migrate` create it", .database.display())]
    NoDatabase {
        /// The file.
        database: PathBuf,
    },
    /// The file has no such queue.
    #[error("the database has no queue `{table}`\nhint: `jobq run` and `jobq migrate` create it")]
    NoTable {
        /// The queue's table.
        table: TableName,
    },
    /// The queue has been moved to another database.
    #[error(
        "this queue has moved to {destination}\n\
         hint: set `queue.database` to that URL. To use this file again, although its jobs may then run twice, run \
         `DELETE FROM {table}__moved` in it"
    )]
    Moved {
        /// The queue's table.
        table: TableName,
        /// The URL of the other database, without its password, and the queue's table there.
        destination: String,
    },
    /// The directory for the database is missing.
    #[error("there is no directory `{}` for the database\nhint: create it, or set `queue.database`", .directory.display())]
    NoDirectory {
        /// The directory.
        directory: PathBuf,
    },
    /// This user can't search a directory in the database's path.
    #[error("this user can't access `{}`, which contains the database", .directory.display())]
    NoAccess {
        /// The directory.
        directory: PathBuf,
    },
    /// This user can't read the database.
    #[error("this user can't read `{}`", .database.display())]
    Unreadable {
        /// The file.
        database: PathBuf,
    },
    /// This user can read the database, but its `-shm` file is missing and this user can't create one.
    #[error(
        "this user can read `{}` only while another process has it open\n\
         hint: run this while the daemon is running, or as a user who can write to the directory: SQLite needs the \
         -wal and -shm files",
        .database.display()
    )]
    NoLogIndex {
        /// The file.
        database: PathBuf,
    },
    /// An older jobq created the table, and this user can't migrate it.
    #[error(
        "queue `{table}` needs a migration for this version of jobq\n\
         hint: run this once as a user who can write to the database"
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
    /// The table needs an upgrade, and an older daemon is using it. Nothing was changed.
    #[error(
        "the queue cannot be upgraded while an older daemon is running: {worker}\n\
         hint: stop it first; a daemon that was killed may count as running for 90 seconds"
    )]
    OlderDaemon {
        /// The daemon's name.
        worker: String,
    },
    /// The file has several hard links. Each would get its own write-ahead log, and they would overwrite each other's
    /// jobs.
    #[error(
        "`{}` has {links} hard links, and SQLite loses data if it is used through more than one\n\
         hint: remove the others (`find / -xdev -samefile FILE` lists them), or make them symbolic links",
        .database.display()
    )]
    HardLinks {
        /// The database.
        database: PathBuf,
        /// The number of links.
        links: u64,
    },
    /// The file is mounted without its directory, as into a container. Each container would get its own write-ahead
    /// log, and lose it when it is removed.
    #[error(
        "`{}` is mounted without its directory, and SQLite loses data unless it shares the -wal and -shm files too\n\
         hint: mount the directory that contains it",
        .database.display()
    )]
    MountedAlone {
        /// The database.
        database: PathBuf,
    },
    /// The path names a directory or a device.
    #[error("`{}` is not a file\nhint: set `queue.database` to the path of the database file", .database.display())]
    NotAFile {
        /// The path.
        database: PathBuf,
    },
    /// The file isn't a SQLite database.
    #[error("`{}` is not a SQLite database\nhint: set `queue.database` to another file", .database.display())]
    NotADatabase {
        /// The file.
        database: PathBuf,
    },
    /// The path is longer than SQLite allows.
    #[error(
        "the database path is {len} bytes long, but SQLite allows only {max}\n\
         hint: set `queue.database` to a shorter path"
    )]
    PathTooLong {
        /// The length of the absolute path in bytes.
        len: usize,
        /// The maximum length in bytes.
        max: usize,
    },
    /// The database can't be written, or files can't be created beside it.
    #[error("`{}` cannot be written\nhint: this user must be able to write both the file and its directory, for the -wal and -shm files", .database.display())]
    ReadOnly {
        /// The file.
        database: PathBuf,
    },
    /// The database belongs to another user, and this user may not write it.
    #[error("{file}\nhint: {}", .file.hint())]
    WrongOwner {
        /// The file.
        file: UnownedFile,
    },
    /// The disk has no space for the `-wal` and `-shm` files.
    #[error(
        "no space is left on the disk of `{}`\nhint: free about 100 KiB first: SQLite needs the -wal and -shm files",
        .database.display()
    )]
    Full {
        /// The file.
        database: PathBuf,
    },
    /// A table, view or index of that name exists and is not a queue.
    #[error("`{table}` exists in the database and is not a queue\nhint: set `queue.table` to an unused name")]
    UnrelatedTable {
        /// The name.
        table: TableName,
    },
    /// A job table of that name exists that jobq didn't create, but can [import](super::import).
    #[error(
        "`{table}` exists in the database and is not a queue\n\
         hint: `jobq import` converts it to a queue and keeps its jobs; to leave it alone, set `queue.table` to an \
         unused name"
    )]
    ImportableTable {
        /// The name.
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
    /// A newer version of jobq migrated the table.
    #[error(
        "queue `{table}` has schema version {version}; this jobq supports versions up to {known}\nhint: upgrade jobq"
    )]
    Newer {
        /// The queue's table.
        table: TableName,
        /// Its version.
        version: i64,
        /// The newest version that this program supports.
        known: i64,
    },
    /// Another process held the lock for longer than `busy_timeout`.
    #[error("the database is locked by another process")]
    Busy,
    /// The linked SQLite has a bug that can corrupt a file.
    #[error("SQLite {found} is too old: versions before 3.51.3 can corrupt a database")]
    OldSqlite {
        /// Its version.
        found: &'static str,
    },
    /// SQLite did not accept a setting.
    #[error("SQLite did not accept `PRAGMA {pragma} = {wanted}`; the value is {found}")]
    Pragma {
        /// The setting.
        pragma: &'static str,
        /// The wanted value.
        wanted: String,
        /// The actual value.
        found: String,
    },
    /// Any other error of SQLite.
    #[error("the database cannot be opened: {0}")]
    Sqlite(#[from] rusqlite::Error),
    /// The file or a thread cannot be created.
    #[error("the database cannot be opened: {0}")]
    Io(#[from] io::Error),
}

impl From<LockWaitError> for OpenError {
    fn from(error: LockWaitError) -> Self {
        match error {
            LockWaitError::Busy => Self::Busy,
            LockWaitError::Sqlite(error) => Self::Sqlite(error),
        }
    }
}
