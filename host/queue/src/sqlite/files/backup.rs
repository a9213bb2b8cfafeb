//! Makes a consistent copy of the database while it is in use.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{self, Path, PathBuf};

use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, OpenFlags};
use thiserror::Error;

use crate::sqlite::db::open;

/// Where a database's header has the two bytes that select its journal mode.
const JOURNAL_MODE_OFFSET: u64 = 18;

/// Takes the copy out of WAL mode, in which even reading it would need shared memory and a writable directory.
const ROLLBACK_MODE: [u8; 2] = [1, 1];

/// An error from [`backup`].
#[derive(Debug, Error)]
pub enum BackupError {
    /// The destination already exists.
    #[error("`{}` already exists\nhint: a backup never overwrites a file; choose another path", _0.display())]
    Exists(PathBuf),
    /// SQLite would take the destination for a file of its own, and delete it.
    #[error("`{}` is the name of one of the database's own files\nhint: choose another path", _0.display())]
    Reserved(PathBuf),
    /// The copy can't be written.
    #[error("cannot write `{}`: {cause}", path.display())]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// The copy is complete, but doesn't have its name.
    #[error("cannot rename the backup to `{}`: {cause}\nhint: it is complete, and is in `{}`", to.display(), copy.display())]
    NotRenamed {
        /// Where the copy is.
        copy: PathBuf,
        /// The name that it should have.
        to: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// Another process keeps readers out of the database.
    #[error("cannot copy the database: it is locked by another process")]
    Locked,
    /// The database can't be read, or the disk is full.
    #[error("cannot copy the database: {0}\nhint: check that the destination has room for all of it")]
    Failed(rusqlite::Error),
}

/// Doesn't make the error a source, because the message already has it and a hint follows.
impl From<rusqlite::Error> for BackupError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Failed(error)
    }
}

/// Copies the whole database, including the application's tables, to the file `to`, and returns its size in bytes. Only
/// the current user can read the copy.
///
/// It copies pages, so it needs none of the application's functions or collations. The file system of `to` needs no
/// locks or links.
///
/// This function blocks. Other connections aren't blocked, but the write-ahead log grows while it runs.
///
/// # Errors
///
/// Fails if `to` exists or can't be written, or if the database can't be read.
pub fn backup(database: &Path, to: &Path) -> Result<u64, BackupError> {
    if to.symlink_metadata().is_ok() {
        return Err(BackupError::Exists(to.to_owned()));
    }
    let source = open::read_only(database)?;
    let directory = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let unwritable = |cause| BackupError::Unwritable { path: to.to_owned(), cause };
    if to.as_os_str().as_bytes().ends_with(b"/") {
        return Err(unwritable(io::Error::other("it must name a file, not a directory")));
    }
    let resolved = directory.canonicalize().map_err(unwritable)?.join(to.file_name().unwrap_or_default());
    if is_journal_of(&source, &resolved) {
        return Err(BackupError::Reserved(to.to_owned()));
    }
    remove_partial_copies(directory, to);
    // The number keeps a backup from publishing the unfinished file of another one to the same path.
    let partial = to.with_added_extension(format!("{}.partial", fastrand::u32(..)));
    let len = copy(&source, &partial).inspect_err(|_| _ = fs::remove_file(&partial))?;
    if let Err(cause) = rename_if_free(&partial, to) {
        return Err(BackupError::NotRenamed { copy: partial, to: to.to_owned(), cause });
    }
    sync_directory(directory).map_err(unwritable)?;
    Ok(len)
}

/// Returns whether SQLite would use the resolved path `file` for a journal of `database`.
fn is_journal_of(database: &Connection, file: &Path) -> bool {
    let suffix = database.path().and_then(|database| file.to_str()?.strip_prefix(database));
    matches!(suffix, Some("-journal" | "-wal" | "-shm"))
}

/// Removes what interrupted backups to the same path have left behind.
fn remove_partial_copies(directory: &Path, to: &Path) {
    let prefix = format!("{}.", to.file_name().unwrap_or_default().display());
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let number = name.to_str().and_then(|name| name.strip_prefix(&prefix)?.strip_suffix(".partial"));
        if number.is_some_and(|number| number.parse::<u32>().is_ok()) {
            _ = fs::remove_file(entry.path());
        }
    }
}

fn copy(source: &Connection, partial: &Path) -> Result<u64, BackupError> {
    let unwritable = |cause| BackupError::Unwritable { path: partial.to_owned(), cause };
    // SQLite accepts an empty file as the destination, so creating it first sets the backup's permissions.
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(partial).map_err(unwritable)?;
    copy_pages(source, &path::absolute(partial).map_err(unwritable)?)?;
    let file = OpenOptions::new().write(true).open(partial).map_err(unwritable)?;
    file.write_all_at(&ROLLBACK_MODE, JOURNAL_MODE_OFFSET).map_err(unwritable)?;
    file.sync_all().and_then(|()| file.metadata()).map(|found| found.len()).map_err(unwritable)
}

fn copy_pages(source: &Connection, partial: &Path) -> Result<(), BackupError> {
    // Nobody else knows the file, so it needs neither locks nor a journal.
    let mut copy = Connection::open_with_flags_and_vfs(partial, OpenFlags::SQLITE_OPEN_READ_WRITE, "unix-none")?;
    copy.execute_batch("PRAGMA journal_mode = off; PRAGMA synchronous = off")?;
    // A single step copies one snapshot. With several, each write to the database would restart the backup.
    match Backup::new(source, &mut copy)?.step(-1)? {
        StepResult::Done => Ok(()),
        _ => Err(BackupError::Locked),
    }
}

/// Checks and renames in two steps, because NFS and FUSE refuse the flag that does both at once.
fn rename_if_free(from: &Path, to: &Path) -> io::Result<()> {
    if to.symlink_metadata().is_ok() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    fs::rename(from, to)
}

/// Does nothing where directories can't be synced, or where this user may add files but not list them.
fn sync_directory(directory: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(directory).and_then(|directory| directory.sync_all()) {
        Err(error) if matches!(error.kind(), InvalidInput | Unsupported | PermissionDenied) => Ok(()),
        synced => synced,
    }
}
