//! Opens the file: checks the path, sets the pragmas and reads each of them back.
//!
//! Only SQLite ever opens an existing file. Closing any other descriptor on it would drop SQLite's locks.

use std::fs::File;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, io};

use parking_lot::Mutex;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags, Result};
use rustix::fs::{Access, access};

use super::error::is_full;
use super::lock_wait::LockWait;
use crate::sqlite::files::moved;
use crate::sqlite::migrations;
use crate::sqlite::open_error::OpenError;
use crate::sqlite::options::QueueOptions;
use crate::{Durability, OpenMode, UnownedFile};

/// How long a reader waits for a lock. In WAL mode, it only has to wait while the log is being recovered or removed.
const READ_BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// Opens the write connection, and creates or migrates the queue's tables.
pub(crate) fn writer(options: &QueueOptions, mode: OpenMode) -> Result<Connection, OpenError> {
    let connection = writer_even_if_moved(options, mode)?;
    match moved::destination(&connection, &options.table)? {
        Some(destination) => Err(OpenError::Moved { table: options.table.clone(), destination }),
        None => Ok(connection),
    }
}

/// Like [`writer`], but also opens a queue that has been moved to another database.
pub(crate) fn writer_even_if_moved(options: &QueueOptions, mode: OpenMode) -> Result<Connection, OpenError> {
    if rusqlite::version_number() < 3_051_003 {
        return Err(OpenError::OldSqlite { found: rusqlite::version() });
    }
    let database = &options.database;
    prepare_file(database, mode)?;
    if mode == OpenMode::ReadOnly {
        return reader(options).map_err(|error| match error {
            OpenError::Sqlite(error) => explain_reading(error, database),
            other => other,
        });
    }
    let opened = connect(options).and_then(|connection| {
        migrations::migrate(&connection, options, mode)?;
        Ok(connection)
    });
    opened.map_err(|error| match error {
        OpenError::Sqlite(error) => explain(error, database),
        other => other,
    })
}

/// Opens the connection that stands in for the write connection when the store is read-only.
fn reader(options: &QueueOptions) -> Result<Connection, OpenError> {
    let connection = read_only(&options.database)?;
    migrations::migrate(&connection, options, OpenMode::ReadOnly)?;
    Ok(connection)
}

/// Opens a connection for the checkpoint thread, which also uses it for integrity checks.
pub(crate) fn checkpointer(database: &Path) -> Result<Connection> {
    let connection = read_write(database)?;
    connection.pragma_update(None, "wal_autocheckpoint", 0)?;
    connection.pragma_update(None, "ignore_check_constraints", true)?;
    // Turn off the checkpoint that SQLite runs when a connection closes, because it can't be interrupted.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    connection.busy_timeout(READ_BUSY_TIMEOUT)?;
    Ok(connection)
}

/// Opens a connection that can write to an existing database.
pub(crate) fn read_write(database: &Path) -> Result<Connection> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(database, flags)?;
    // On macOS, `fsync` leaves data in the drive's cache, and only `F_FULLFSYNC` makes it survive a loss of power.
    connection.pragma_update(None, "fullfsync", true)?;
    Ok(connection)
}

pub(crate) fn read_only(database: &Path) -> Result<Connection> {
    let connection =
        Connection::open_with_flags(database, OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    connection.busy_timeout(READ_BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(64);
    Ok(connection)
}

/// Checks the path and creates a missing database with mode 0600. SQLite copies the mode to the `-wal` and `-shm`
/// files.
fn prepare_file(database: &Path, mode: OpenMode) -> Result<(), OpenError> {
    // Only one thread at a time may create a file. Closing the new file's descriptor releases all of this process's
    // locks on it, including those of a connection that another thread has just opened.
    static CREATING: Mutex<()> = Mutex::new(());
    let _creating = CREATING.lock();
    check_path(database, mode)?;
    if mode != OpenMode::Create || database.exists() {
        return Ok(());
    }
    // Unlike `create_new`, this follows a dangling link and tolerates another process that creates the file first.
    let created = File::options().write(true).create(true).truncate(false).mode(0o600).open(database);
    created.map(drop).map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull => OpenError::Full { database: database.to_owned() },
        _ => not_writable(database),
    })
}

#[cfg(target_os = "linux")]
fn is_mount_point(path: &Path) -> bool {
    use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};
    let found = statx(CWD, path, AtFlags::empty(), StatxFlags::empty());
    found.is_ok_and(|file| file.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
}

#[cfg(not(target_os = "linux"))]
const fn is_mount_point(_: &Path) -> bool {
    false
}

/// The length in bytes of the longest path that SQLite opens.
const MAX_PATH: usize = 512;

fn check_path(database: &Path, mode: OpenMode) -> Result<(), OpenError> {
    let len = database.as_os_str().len();
    if len > MAX_PATH {
        return Err(OpenError::PathTooLong { len, max: MAX_PATH });
    }
    let database = database.to_owned();
    match database.metadata() {
        Ok(found) if !found.is_file() => Err(OpenError::NotAFile { database }),
        Ok(found) if found.nlink() > 1 => Err(OpenError::HardLinks { database, links: found.nlink() }),
        Ok(_) if is_mount_point(&database) => Err(OpenError::MountedAlone { database }),
        Ok(_) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            Err(OpenError::NoAccess { directory: closed_directory(&database) })
        }
        Err(_) => match database.parent() {
            Some(directory) if !directory.is_dir() => Err(OpenError::NoDirectory { directory: directory.to_owned() }),
            _ if mode != OpenMode::Create => Err(OpenError::NoDatabase { database }),
            _ => Ok(()),
        },
    }
}

/// Returns the outermost directory in the database's path that this user can't search.
fn closed_directory(database: &Path) -> PathBuf {
    let directories: Vec<&Path> = database.ancestors().skip(1).collect();
    let closed = directories.iter().rev().find(|directory| access(**directory, Access::EXEC_OK).is_err());
    closed.or(directories.first()).map_or_else(PathBuf::new, |directory| (*directory).to_owned())
}

fn connect(options: &QueueOptions) -> Result<Connection, OpenError> {
    let mut connection = read_write(&options.database)?;
    if connection.is_readonly(rusqlite::MAIN_DB)? {
        return Err(not_writable(&options.database));
    }
    let lock_wait = LockWait::to_open(options.busy_timeout);
    lock_wait.set(&mut connection)?;
    let pages: i64 = lock_wait.retry(|| connection.pragma_query_value(None, "page_count", |row| row.get(0)))?;
    if pages == 0 {
        // This must be set before the first write. After that, only `VACUUM` can change it.
        lock_wait.retry(|| connection.pragma_update(None, "auto_vacuum", "INCREMENTAL"))?;
    }
    // Setting the journal mode writes to the file, and a queue that is refused must stay as it is.
    migrations::check_version(&connection, options)?;
    lock_wait.retry(|| connection.query_row("PRAGMA journal_mode = wal", [], |_| Ok(())))?;
    read_back(&connection, "journal_mode", "wal".to_owned())?;
    let synchronous = match options.durability {
        Durability::Full => 2,
        Durability::Normal => 1,
    };
    set(&connection, "synchronous", synchronous)?;
    // Turn off automatic checkpoints, because jobq's writer and checkpoint thread decide when to run one.
    set(&connection, "wal_autocheckpoint", 0)?;
    set(&connection, "journal_size_limit", 64 << 20)?;
    // A negative size is in KiB, so this is 8 MiB. Most commits scan the whole cache, so a larger one is slower.
    set(&connection, "cache_size", -(8 << 10))?;
    set(&connection, "temp_store", 2)?;
    // Deleted jobs may hold personal data: overwrite them.
    set(&connection, "secure_delete", 1)?;
    // The query planner stability guarantee keeps SQLite from replanning a statement when its parameters change.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    connection.set_prepared_statement_cache_capacity(128);
    Ok(connection)
}

fn set(connection: &Connection, pragma: &'static str, value: i64) -> Result<(), OpenError> {
    connection.pragma_update(None, pragma, value)?;
    read_back(connection, pragma, value)
}

fn read_back<T>(connection: &Connection, pragma: &'static str, wanted: T) -> Result<(), OpenError>
where
    T: rusqlite::types::FromSql + PartialEq + fmt::Display,
{
    let found: T = connection.pragma_query_value(None, pragma, |row| row.get(0))?;
    if found == wanted {
        return Ok(());
    }
    Err(OpenError::Pragma { pragma, wanted: wanted.to_string(), found: found.to_string() })
}

/// Returns the error for a database that this user can't write, naming its owner if that is the reason.
fn not_writable(database: &Path) -> OpenError {
    match UnownedFile::at(database) {
        Some(file) => OpenError::WrongOwner { file },
        None => OpenError::ReadOnly { database: database.to_owned() },
    }
}

/// Translates an error from opening the write connection into one that names the file and a remedy.
fn explain(error: rusqlite::Error, database: &Path) -> OpenError {
    if is_full(&error) {
        return OpenError::Full { database: database.to_owned() };
    }
    match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => OpenError::NotADatabase { database: database.to_owned() },
        Some(ErrorCode::ReadOnly | ErrorCode::CannotOpen | ErrorCode::PermissionDenied) => not_writable(database),
        Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => OpenError::Busy,
        _ => OpenError::Sqlite(error),
    }
}

/// Translates an error from opening a read-only connection into one that names the file. If access was refused although
/// the database is readable, the cause is a `-shm` file that this user can't create.
fn explain_reading(error: rusqlite::Error, database: &Path) -> OpenError {
    let refused = matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::ReadOnly | ErrorCode::CannotOpen | ErrorCode::PermissionDenied)
    );
    if !refused {
        return explain(error, database);
    }
    match access(database, Access::READ_OK) {
        Ok(()) => OpenError::NoLogIndex { database: database.to_owned() },
        Err(_) => OpenError::Unreadable { database: database.to_owned() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_that_writes_flushes_the_drives_cache() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let connection = read_write(file.path()).unwrap();
        let is_on: bool = connection.pragma_query_value(None, "fullfsync", |row| row.get(0)).unwrap();
        assert!(is_on);
    }
}
