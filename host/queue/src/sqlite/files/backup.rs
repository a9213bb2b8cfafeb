//! Makes a consistent copy of the database while it is in use.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, RenameFlags, renameat_with};
use thiserror::Error;

use crate::sqlite::db::open;

/// An error from [`backup`].
#[derive(Debug, Error)]
pub enum BackupError {
    /// The destination already exists.
    #[error("`{}` already exists\nhint: a backup never overwrites a file; choose another path", _0.display())]
    Exists(PathBuf),
    /// The copy can't be written.
    #[error("cannot write `{}`: {source}", path.display())]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The database can't be read, or the disk is full.
    #[error("cannot copy the database: {0}")]
    Failed(#[from] rusqlite::Error),
}

/// Copies the whole database, including the application's tables, to the file `to`, and returns its size in bytes. Only
/// the current user can read the copy.
///
/// This function blocks. Other connections aren't blocked, but the write-ahead log grows while it runs.
///
/// # Errors
///
/// Fails if `to` exists or can't be written, or if the database can't be read.
pub fn backup(database: &Path, to: &Path) -> Result<u64, BackupError> {
    if to.exists() {
        return Err(BackupError::Exists(to.to_owned()));
    }
    let connection = open::read_only(database)?;
    let mut partial = to.as_os_str().to_owned();
    partial.push(".partial");
    let partial = PathBuf::from(partial);
    let copied = copy(&connection, &partial).and_then(|len| publish(&partial, to).map(|()| len));
    if copied.is_err() {
        _ = fs::remove_file(&partial);
    }
    copied
}

fn copy(connection: &rusqlite::Connection, partial: &Path) -> Result<u64, BackupError> {
    let unwritable = |source| BackupError::Unwritable { path: partial.to_owned(), source };
    // An interrupted backup may have left this file behind.
    _ = fs::remove_file(partial);
    // SQLite accepts an empty file as the destination, so creating it first sets the backup's permissions.
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(partial).map_err(unwritable)?;
    connection.execute("VACUUM INTO ?1", [partial.to_string_lossy()])?;
    let file = File::open(partial).map_err(unwritable)?;
    file.sync_all().and_then(|()| file.metadata()).map(|found| found.len()).map_err(unwritable)
}

/// Renames the finished backup from `partial` to `to`, and syncs the directory. Fails if `to` already exists.
fn publish(partial: &Path, to: &Path) -> Result<(), BackupError> {
    renameat_with(CWD, partial, CWD, to, RenameFlags::NOREPLACE).map_err(|error| match error {
        rustix::io::Errno::EXIST => BackupError::Exists(to.to_owned()),
        error => BackupError::Unwritable { path: to.to_owned(), source: error.into() },
    })?;
    let directory = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let synced = File::open(directory).and_then(|directory| directory.sync_all());
    synced.map_err(|source| BackupError::Unwritable { path: directory.to_owned(), source })
}
