//! The implementation for other Unix systems.

use std::alloc::{Layout, handle_alloc_error};
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{io, process, thread};

use rustix::fs::Mode;
use sysinfo::System;

use crate::imports::files::tmp::TmpDir;

/// The default limit on file descriptors on macOS.
const DEFAULT_FD_LIMIT: u64 = 256;

/// The interval between the memory checks of [`limit_memory`].
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The directories through which a process can read its own memory, environment or open files.
pub const PROCESS_DIRS: &[&str] = &["/proc", "/dev/fd"];

/// The directories that can contain a file although its path doesn't show it. On macOS, `/Users` and `/private` are
/// also in the data volume.
pub const HIDDEN_PARENTS: &[&str] = &["/System/Volumes/Data", "/System/Volumes", "/System"];

/// Returns no groups, because macOS keeps their members in a directory service, and leaves them out of `/etc/group`.
pub(crate) const fn groups() -> String {
    String::new()
}

/// Returns whether a program is still writing the file at `path`. This call blocks.
///
/// macOS sends no event when a file is closed, so this asks `lsof`, which sees the programs of the same user. Returns
/// `false` if `lsof` isn't installed.
pub fn is_being_written(path: &Path, _is_unclosed: bool) -> bool {
    // `-S 2` gives up on an unresponsive mount after two seconds. `-F a` prints each descriptor's access mode: `aw` for
    // writing, and `au` for reading and writing.
    let run = |lsof| Command::new(lsof).args(["-w", "-n", "-P", "-S", "2", "-F", "a", "--"]).arg(path).output();
    let Ok(output) = run("/usr/sbin/lsof").or_else(|_| run("lsof")) else { return false };
    String::from_utf8_lossy(&output.stdout).lines().any(|line| matches!(line, "aw" | "au"))
}

/// Returns how many file descriptors this process may have open. On macOS, that can be less than its resource limit.
pub(crate) fn fd_limit() -> u64 {
    System::open_files_limit().map_or(DEFAULT_FD_LIMIT, |limit| limit as u64)
}

/// Returns `None`, because POSIX has no limit on the number of memory mappings.
pub(crate) const fn mapping_limit() -> Option<u64> {
    None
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

/// Returns the bytes of this process's own memory, even if they are compressed or swapped out, or 0 on an error.
///
/// Resident memory won't do. On Arm, loading code flushes it from the instruction cache, which makes it all resident.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "sysinfo doesn't report a process's footprint")]
pub(crate) fn private_memory() -> u64 {
    // SAFETY: `rusage_info_v0` consists of integers, so zeros are valid. It is the type that `RUSAGE_INFO_V0` writes.
    unsafe {
        let mut usage: libc::rusage_info_v0 = std::mem::zeroed();
        libc::proc_pid_rusage(process::id().cast_signed(), libc::RUSAGE_INFO_V0, (&raw mut usage).cast());
        usage.ri_phys_footprint
    }
}

/// Returns the bytes of this process's resident memory, including mapped files, or 0 if the system doesn't report it.
#[cfg(not(target_os = "macos"))]
pub(crate) fn private_memory() -> u64 {
    use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessesToUpdate};

    let pid = Pid::from_u32(process::id());
    let only_memory = ProcessRefreshKind::nothing().without_tasks().with_memory();
    let Ok(mut system) = System::new() else { return 0 };
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, only_memory);
    system.process(pid).map_or(0, Process::memory)
}

/// Returns `false`, because POSIX has no `noexec` mount flag.
pub(crate) const fn is_mounted_noexec(_dir: &Path) -> bool {
    false
}

/// Creates a file without a name, in the system's temporary directory.
pub(crate) fn anonymous_file() -> io::Result<File> {
    tempfile::tempfile()
}

/// Always fails, because this system can't link an unnamed file into a directory.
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

/// Does nothing, so a socket is writable while its buffer has room.
pub(crate) const fn be_writable_only_when_sent(_socket: &tokio::net::TcpStream) {}

/// Does nothing, so the system's own timeout applies.
pub(crate) const fn give_up_sending_after(_socket: &tokio::net::TcpStream, _timeout: std::time::Duration) {}
