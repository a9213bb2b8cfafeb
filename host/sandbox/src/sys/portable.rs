//! The implementation for other Unix systems.

use std::alloc::{Layout, handle_alloc_error};
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{io, process, thread};

use rustix::fs::Mode;
use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessesToUpdate, System};

use crate::imports::files::tmp::TmpDir;

/// The default limit on file descriptors on macOS.
const DEFAULT_FD_LIMIT: u64 = 256;

/// The time between two checks of [`limit_memory`].
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Returns whether a program is still writing the file at `path`. This call blocks.
///
/// macOS sends no event when a file is closed, so this asks `lsof`, which sees the programs of the same user. Returns
/// `false` if `lsof` isn't installed.
pub fn is_being_written(path: &Path, _is_unclosed: bool) -> bool {
    // `-F a` prints each descriptor's access mode: `aw` for writing, and `au` for reading and writing.
    let Ok(output) = Command::new("lsof").args(["-w", "-n", "-P", "-F", "a", "--"]).arg(path).output() else {
        return false;
    };
    String::from_utf8_lossy(&output.stdout).lines().any(|line| matches!(line, "aw" | "au"))
}

/// Returns how many file descriptors this process may have open. On macOS, that can be less than its resource limit.
pub(crate) fn fd_limit() -> u64 {
    System::open_files_limit().map_or(DEFAULT_FD_LIMIT, |limit| limit as u64)
}

/// Does nothing, because POSIX has nice values only for whole processes.
pub const fn set_thread_nice(_nice: i32) {}

/// Starts a thread that aborts this process, as a failed allocation would, once it uses more than `bytes` of memory.
///
/// macOS counts all of a process's address space towards `RLIMIT_DATA`, and refuses any useful limit.
pub(crate) fn limit_memory(bytes: u64) -> io::Result<()> {
    let watch = move || {
        while private_memory() <= bytes {
            thread::sleep(MEMORY_CHECK_INTERVAL);
        }
        handle_alloc_error(Layout::new::<u8>());
    };
    thread::Builder::new().name("memory".into()).spawn(watch).map(drop)
}

/// Returns the bytes of this process's resident memory, or 0 if the system doesn't report it. This is an upper bound,
/// because it includes the pages of files that have been mapped and read.
pub(crate) fn private_memory() -> u64 {
    let pid = Pid::from_u32(process::id());
    let only_memory = ProcessRefreshKind::nothing().without_tasks().with_memory();
    let Ok(mut system) = System::new() else { return 0 };
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, only_memory);
    system.process(pid).map_or(0, Process::memory)
}

/// Returns `false`, because POSIX has no such flag.
pub(crate) const fn is_mounted_noexec(_dir: &Path) -> bool {
    false
}

/// Creates a file without a name, in the system's temporary directory.
pub(crate) fn anonymous_file() -> io::Result<File> {
    tempfile::tempfile()
}

/// Always fails, because a file without a name can't be given one.
pub(crate) fn create_linkable(_dir: &OwnedFd, _mode: Mode) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Always fails, like [`create_linkable`].
pub(crate) fn link_open_file(_file: &File, _dir: &OwnedFd, _name: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// An empty directory that only this user can open. It is removed on drop, or by the next process if this one dies.
pub(crate) struct EmptyDir(TmpDir);

impl EmptyDir {
    /// Creates a directory in `parent`.
    pub(crate) fn create(parent: &Path) -> io::Result<Self> {
        Ok(Self(TmpDir::create(parent)?))
    }

    /// Returns the directory's path.
    pub(crate) fn path(&self) -> PathBuf {
        self.0.path.clone()
    }
}
