//! The implementation for other Unix systems.

use std::io;
use std::os::fd::BorrowedFd;
use std::path::Path;

use sysctl::{Ctl, Sysctl as _};

/// The names of the boot id on macOS and on Linux.
const BOOT_IDS: [&str; 2] = ["kern.bootsessionuuid", "kernel.random.boot_id"];

/// Returns the boot id, which changes on every reboot, if the system has one.
pub(crate) fn boot_id() -> Option<String> {
    let id = BOOT_IDS.into_iter().find_map(|name| Ctl::new(name).ok()?.value_string().ok())?;
    Some(id.trim().to_owned())
}

/// A placeholder for the watch on a database's files. This system can't provide one, so the queue polls instead.
///
/// macOS reports writes to a file only when it is closed, and SQLite keeps its log open. See
/// <https://github.com/notify-rs/notify/issues/613>.
pub(crate) enum FileEvents {}

impl FileEvents {
    pub(crate) const fn of(_database: &Path, _log: &Path, _index: &Path) -> io::Result<Option<Self>> {
        Ok(None)
    }

    pub(crate) fn ignoring_writes<T>(&self, _write: impl FnOnce() -> T) -> T {
        match *self {}
    }

    pub(crate) const fn fd(&self) -> BorrowedFd<'_> {
        match *self {}
    }

    pub(crate) const fn drain(&self) -> bool {
        match *self {}
    }
}
