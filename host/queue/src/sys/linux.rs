//! The implementation for Linux.

use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::{fs, io};

use rustix::fs::inotify::{self, CreateFlags, Reader, WatchFlags};
use rustix::io::Errno;

/// The events of a file that is moved, deleted or replaced.
const LOSS: WatchFlags = WatchFlags::ATTRIB.union(WatchFlags::MOVE_SELF).union(WatchFlags::DELETE_SELF);

/// Returns the boot id, which changes on every reboot. All containers on a host see the same one.
pub(crate) fn boot_id() -> Option<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(id.trim().to_owned())
}

/// Watches for writes to a database's write-ahead log, and for its files being moved or deleted.
///
/// The files are never opened, because closing a descriptor would release SQLite's locks on them. The kernel coalesces
/// unread write events into one.
pub(crate) struct FileEvents {
    inotify: OwnedFd,
    log: PathBuf,
}

impl FileEvents {
    /// Starts watching. Never returns `None` on this system.
    pub(crate) fn of(database: &Path, log: &Path, index: &Path) -> io::Result<Option<Self>> {
        let events = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC)?;
        inotify::add_watch(&events, log, LOSS | WatchFlags::MODIFY)?;
        inotify::add_watch(&events, index, LOSS)?;
        inotify::add_watch(&events, database, LOSS)?;
        Ok(Some(Self { inotify: events, log: log.to_owned() }))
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
