//! Keeps two attempts from using one SQLite database at once.
//!
//! WASI has no file locks, so a guest's SQLite takes none. The host instead locks the file for as long as the guest has
//! it open. The lock is `flock`, which other daemons on the host respect, but which SQLite itself ignores on Linux.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use wasmtime_wasi::filesystem::{self, OpenMode};

use super::inode::Inode;
use crate::limits::file_threads::FileThreads;

/// The first bytes of a database, and the smallest size of its pages: <https://sqlite.org/fileformat.html>
const MAGIC: &[u8; 16] = b"SQLite format 3\0";
const MIN_PAGE: u64 = 512;

/// How often a lock is tried. A blocking call couldn't be ended at the attempt's time limit.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);

/// A locked file. The lock is released once this and the guest's descriptor have been dropped.
pub(super) struct DatabaseLock(Arc<File>);

/// The locks of one instance, which its connections to one database share.
#[derive(Default)]
pub(super) struct DatabaseLocks {
    held: Vec<(Inode, Weak<DatabaseLock>)>,
    /// The path of the database that the guest is waiting for.
    pub(super) awaited: Option<String>,
}

impl DatabaseLocks {
    /// Waits for the lock of a `file` with `size` bytes, if it is a database or may be about to become one. The lock
    /// is shared unless the file is open for writing.
    pub(super) async fn take(
        &mut self,
        file: &filesystem::File,
        path: String,
        size: u64,
        threads: &FileThreads,
    ) -> io::Result<Option<Arc<DatabaseLock>>> {
        let writes = file.open_mode.contains(OpenMode::WRITE);
        if !file.open_mode.contains(OpenMode::READ) || !size.is_multiple_of(MIN_PAGE) || (size == 0 && !writes) {
            return Ok(None);
        }
        let opened = Arc::clone(&file.file);
        let Some(inode) = threads.run(move || identify_database(&opened, size)).await?? else { return Ok(None) };

        self.held.retain(|(_, lock)| lock.strong_count() > 0);
        let held = self.held.iter().find(|(locked, _)| *locked == inode).and_then(|(_, lock)| lock.upgrade());
        if held.is_some() && !writes {
            return Ok(held);
        }
        let lock = held.unwrap_or_else(|| Arc::new(DatabaseLock(Arc::clone(&file.file))));
        self.held.push((inode, Arc::downgrade(&lock)));
        self.awaited = Some(path);
        let locked = loop {
            let file = Arc::clone(&lock.0);
            match threads.run(move || if writes { file.try_lock() } else { file.try_lock_shared() }).await? {
                Ok(()) => break Ok(Some(lock)),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(RETRY_INTERVAL).await,
                // The file system has no locks. An empty file may not be meant for a database at all.
                Err(TryLockError::Error(_)) if size == 0 || !writes => break Ok(None),
                Err(TryLockError::Error(error)) => break Err(error),
            }
        };
        self.awaited = None;
        locked
    }
}

/// Returns the inode of `file` if it is empty or a database.
fn identify_database(file: &File, size: u64) -> io::Result<Option<Inode>> {
    let mut header = [0; MAGIC.len()];
    if size > 0 && (file.read_exact_at(&mut header, 0).is_err() || header != *MAGIC) {
        return Ok(None);
    }
    Ok(Some(Inode::of(&file.metadata()?)))
}
