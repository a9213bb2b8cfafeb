//! Checks that the three files of an open database haven't been replaced, and monitors the size of the log.
//!
//! Only the log is opened here. SQLite's locks are on the other two files, and closing any descriptor for them would
//! release those locks.

use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use bytesize::ByteSize;
use rusqlite::Connection;
use rustix::fs::statvfs;

use super::file_change::{FileSnapshot, FileStamp};
use super::wal::{LogState, MEASURE, WalSize};
use crate::{Storage, StoreError};

/// A log with more bytes than this means that checkpoints can't keep up.
const LARGE_LOG: u64 = 256 << 20;

/// The bytes that a bulk change writes in one transaction if there is plenty of room, unless they belong to one job.
pub(crate) const MAX_BATCH: u64 = 16 << 20;

/// The offset of the first salt in the log's header. The salt is a number that changes whenever the log restarts. See
/// <https://www.sqlite.org/fileformat2.html#wal_file_format>.
const SALT: u64 = 16;

/// A file's device and inode numbers, which change if another file takes its place.
type Identity = (u64, u64);

/// Tracks the database file and its `-wal` and `-shm` files, to detect when one is deleted or replaced. It also
/// remembers the store's first fatal error.
pub(crate) struct DbFiles {
    /// The database's path as the caller gave it, which may be a symbolic link.
    named: PathBuf,
    database: OpenedFile,
    log: OpenedFile,
    /// The log, kept open for reading its header and its size.
    log_header: File,
    index: OpenedFile,
    /// Set by the first fatal error. Nothing is written after it.
    fatal: OnceLock<StoreError>,
    /// Whether free pages may hold deleted data, because there was no room to overwrite it.
    has_deleted_data: AtomicBool,
}

/// The resolved path of a file, and the identity that the file had when the database was opened.
struct OpenedFile {
    path: PathBuf,
    identity: Identity,
}

impl OpenedFile {
    fn of(path: PathBuf) -> io::Result<Self> {
        let identity = identity(&path.metadata()?);
        Ok(Self { path, identity })
    }
}

impl DbFiles {
    /// Records the files of a database. A connection must have it open, so that the `-wal` and `-shm` files exist.
    pub(crate) fn of(named: &Path) -> io::Result<Self> {
        let database = named.canonicalize()?;
        let beside = |suffix: &str| {
            let mut name = OsString::from(&database);
            name.push(suffix);
            OpenedFile::of(PathBuf::from(name))
        };
        let log = beside("-wal")?;
        let index = beside("-shm")?;
        let log_header = File::open(&log.path)?;
        let database = OpenedFile::of(database)?;
        Ok(Self {
            named: named.to_owned(),
            database,
            log,
            log_header,
            index,
            fatal: OnceLock::new(),
            has_deleted_data: AtomicBool::new(false),
        })
    }

    /// The database's path, with symbolic links resolved.
    pub(crate) fn database(&self) -> &Path {
        &self.database.path
    }

    /// The write-ahead log.
    pub(crate) fn log(&self) -> &Path {
        &self.log.path
    }

    /// Checks that every file is still the one that was opened. This costs three `stat` calls, or about 3 µs.
    ///
    /// # Errors
    ///
    /// If a fatal error was recorded earlier, returns that error without checking the files. Otherwise, returns
    /// [`StoreError::Gone`] if a file is missing or was replaced.
    pub(crate) fn check(&self) -> Result<(), StoreError> {
        self.check_no_fatal_error()?;
        let files = [(&self.named, &self.database), (&self.log.path, &self.log), (&self.index.path, &self.index)];
        for (path, file) in files {
            if path.metadata().ok().is_none_or(|found| identity(&found) != file.identity) {
                return Err(self.record_error(StoreError::Gone(file.path.display().to_string())));
            }
        }
        Ok(())
    }

    /// Returns the fatal error that was recorded earlier, if there is one.
    pub(crate) fn check_no_fatal_error(&self) -> Result<(), StoreError> {
        self.fatal.get().cloned().map_or(Ok(()), Err)
    }

    /// The modification time and size of the database.
    pub(crate) fn stamp(&self) -> Option<FileStamp> {
        let file = self.database.path.metadata().ok()?;
        Some(FileStamp { modified: (file.mtime(), file.mtime_nsec()), size: file.len() })
    }

    /// Returns the size of the log, and the salt in its header, which changes whenever the log restarts.
    pub(crate) fn log_state(&self, connection: &Connection) -> rusqlite::Result<LogState> {
        let size = connection.prepare_cached(MEASURE)?.query_row([], WalSize::read)?;
        let mut salt = [0; 4];
        let salt = self.log_header.read_exact_at(&mut salt, SALT).ok().map(|()| u32::from_be_bytes(salt));
        Ok(LogState { size, salt })
    }

    /// Reads the database file's modification time and size, and the state of the log just before and just after that.
    /// Returns `None` if the file is missing.
    pub(crate) fn inspect(&self, connection: &Connection) -> rusqlite::Result<Option<FileSnapshot>> {
        let before = self.log_state(connection)?;
        let Some(file) = self.stamp() else { return Ok(None) };
        Ok(Some(FileSnapshot { before, file, after: self.log_state(connection)? }))
    }

    /// Returns the error to report for `error`. The first fatal error is remembered: it stops all writes, and is
    /// reported in place of later ones. An error about a full disk gets the database's path.
    pub(crate) fn record_error(&self, error: StoreError) -> StoreError {
        match error {
            StoreError::Full(_) => StoreError::Full(format!("`{}`", self.database.path.display())),
            error if error.is_fatal() => self.fatal.get_or_init(|| error).clone(),
            error => error,
        }
    }

    /// Returns the sizes of the files and the free space on their disk, in bytes.
    pub(crate) fn sizes(&self) -> Storage {
        let database = self.database.path.metadata().map_or(0, |file| file.len());
        let disk = statvfs(&self.database.path).ok();
        let free = disk.as_ref().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize));
        let capacity = disk.map(|disk| disk.f_blocks.saturating_mul(disk.f_frsize));
        Storage { database, log: self.log_size(), free, capacity, ..Storage::default() }
    }

    /// Returns the size of the log's file in bytes.
    pub(crate) fn log_size(&self) -> u64 {
        self.log_header.metadata().map_or(0, |log| log.len())
    }

    /// Returns how many bytes a transaction can write to the log and still leave as much room for others. `size` is the
    /// size of the database, including the pages that only the log has.
    pub(crate) fn room_for_log(&self, size: u64) -> u64 {
        let files = self.sizes();
        // The log's own space is reused after a checkpoint, unless there is no room for one.
        spare(size, &files).map_or(0, |spare| spare.max(files.log) / 2)
    }

    pub(crate) fn has_deleted_data(&self) -> bool {
        self.has_deleted_data.load(Ordering::Relaxed)
    }

    pub(crate) fn set_has_deleted_data(&self, has_deleted_data: bool) {
        self.has_deleted_data.store(has_deleted_data, Ordering::Relaxed);
    }

    /// Returns a warning for the operator if the log is very large or the database has several hard links.
    pub(crate) fn warning(&self) -> Option<String> {
        let size = self.log_size();
        if size > LARGE_LOG {
            let size = ByteSize::b(size);
            return Some(format!(
                "the write-ahead log has grown to {size}: another process is holding a read transaction open, \
                 or writes arrive faster than the disk can store them"
            ));
        }
        let links = self.database.path.metadata().map_or(1, |database| database.nlink());
        if links > 1 {
            return Some(format!(
                "`{}` has {links} hard links: opening the database through more than one can corrupt it",
                self.database.path.display()
            ));
        }
        None
    }
}

fn identity(file: &Metadata) -> Identity {
    (file.dev(), file.ino())
}

/// Returns the space that would be free after a checkpoint of a database of this `size`, or `None` if it wouldn't fit.
pub(super) fn spare(size: u64, files: &Storage) -> Option<u64> {
    let free = disk(files).map_or(u64::MAX, |(free, _)| free);
    free.checked_sub(size.saturating_sub(files.database))
}

/// Returns the free space and the capacity of the disk. Some FUSE mounts report no size.
pub(super) fn disk(files: &Storage) -> Option<(u64, u64)> {
    Some((files.free?, files.capacity.filter(|capacity| *capacity > 0)?))
}
