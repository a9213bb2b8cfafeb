//! Uses inotify to watch for writes to the write-ahead log, and for database files that are moved or deleted.
//!
//! The files are never opened, because closing a descriptor would release SQLite's locks on them. The kernel coalesces
//! unread write events into one.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::PathBuf;

use rustix::fs::inotify::{self, CreateFlags, Reader, WatchFlags};
use rustix::io::Errno;

use crate::sqlite::files::db_files::DbFiles;

/// The events of a file that is moved, deleted or replaced.
const LOSS: WatchFlags = WatchFlags::ATTRIB.union(WatchFlags::MOVE_SELF).union(WatchFlags::DELETE_SELF);

/// A watch on the files of one database.
pub(crate) struct FileEvents {
    inotify: OwnedFd,
    log: PathBuf,
}

impl FileEvents {
    pub(crate) fn of(files: &DbFiles) -> io::Result<Self> {
        let events = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC)?;
        inotify::add_watch(&events, files.log(), LOSS | WatchFlags::MODIFY)?;
        inotify::add_watch(&events, files.index(), LOSS)?;
        inotify::add_watch(&events, files.database(), LOSS)?;
        Ok(Self { inotify: events, log: files.log().to_owned() })
    }

    /// Runs `write`, during which writes to the log cause no events.
    pub(crate) fn ignoring_writes<T>(&self, write: impl FnOnce() -> T) -> T {
        // Changing a watch fails only if the log is gone, which the writer finds out for itself.
        _ = inotify::add_watch(&self.inotify, &self.log, LOSS);
        let written = write();
        _ = inotify::add_watch(&self.inotify, &self.log, LOSS | WatchFlags::MODIFY);
        written
    }

    /// Returns a descriptor that is readable while there are events.
    pub(crate) fn fd(&self) -> BorrowedFd<'_> {
        self.inotify.as_fd()
    }

    /// Discards the pending events, and returns whether there were any.
    pub(crate) fn drain(&self) -> bool {
        let mut buffer = [MaybeUninit::uninit(); 1024];
        let mut events = Reader::new(&self.inotify, &mut buffer);
        let mut any = false;
        loop {
            match events.next() {
                Ok(_) => any = true,
                Err(Errno::INTR) => {}
                Err(_) => return any,
            }
        }
    }
}
