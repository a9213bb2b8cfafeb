//! The implementation for Linux.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{AtFlags, CWD, MemfdFlags, Mode, OFlags, StatVfsMountFlags, linkat, memfd_create, openat, statvfs};
use rustix::process::{Resource, Rlimit, getrlimit, setpriority_process, setrlimit};
use rustix::thread::gettid;
use socket2::SockRef;
use tokio::net::TcpStream;

/// The directories through which a process can read its own memory, environment or open files.
pub const PROCESS_DIRS: &[&str] = &["/proc"];

/// The directories that can contain a file although its path doesn't show it.
pub const HIDDEN_PARENTS: &[&str] = &[];

/// Returns the contents of `/etc/group`, or an empty string if it can't be read.
pub(crate) fn groups() -> String {
    fs::read_to_string("/etc/group").unwrap_or_default()
}

/// Returns whether a program is still writing the file at `path`. On Linux, this is just `is_unclosed`: whether
/// a file watcher has seen a write, but no close since.
pub const fn is_being_written(_path: &Path, is_unclosed: bool) -> bool {
    is_unclosed
}

/// Returns how many file descriptors this process may have open.
pub(crate) fn fd_limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Returns how many memory mappings this process may have, if that is known.
pub(crate) fn mapping_limit() -> Option<u64> {
    std::fs::read_to_string("/proc/sys/vm/max_map_count").ok()?.trim().parse().ok()
}

/// Sets the nice value of this thread, which its child processes inherit. If that fails, its priority is unchanged.
pub fn set_thread_nice(nice: i32) {
    _ = setpriority_process(Some(gettid()), nice);
}

/// Makes this process's allocations fail beyond `bytes`, and asks the kernel to kill it first if memory runs out.
pub(crate) fn limit_memory(bytes: u64) -> io::Result<()> {
    _ = fs::write("/proc/self/oom_score_adj", "1000");
    Ok(setrlimit(Resource::Data, Rlimit { current: Some(bytes), maximum: Some(bytes) })?)
}

/// Returns the bytes of this process's anonymous memory, or 0 if the system doesn't report it.
pub(crate) fn private_memory() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let field = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap_or_default();
    let kibibytes: u64 = field.trim().trim_end_matches(" kB").parse().unwrap_or(0);
    kibibytes << 10
}

/// Returns whether `dir` is known to be on a file system mounted with `noexec`.
pub(crate) fn is_mounted_noexec(dir: &Path) -> bool {
    statvfs(dir).is_ok_and(|disk| disk.f_flag.contains(StatVfsMountFlags::NOEXEC))
}

/// Creates a file without a name, in memory.
pub(crate) fn anonymous_file() -> io::Result<File> {
    Ok(File::from(memfd_create("jobq-code", MemfdFlags::CLOEXEC)?))
}

/// Creates a file in `dir` that has no name until [`link_open_file`] gives it one. NFS and older overlay file systems
/// can't do this.
pub(crate) fn create_linkable(dir: &OwnedFd, mode: Mode) -> io::Result<File> {
    Ok(openat(dir, ".", OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC, mode)?.into())
}

/// Links a file from [`create_linkable`] into `dir` as `name`.
pub(crate) fn link_open_file(file: &File, dir: &OwnedFd, name: &str) -> io::Result<()> {
    Ok(linkat(CWD, path_of(file), dir, name, AtFlags::SYMLINK_FOLLOW)?)
}

/// Returns a path through which this process can reach `file`, even if it has no name.
fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// A directory that was deleted while it was open. It has no name, and nobody can create anything in it.
#[derive(Debug)]
pub(crate) struct EmptyDir(File);

impl EmptyDir {
    /// Creates a directory in `parent`, and deletes it.
    ///
    /// # Errors
    ///
    /// Fails if no directory can be created in `parent`, or if the deleted directory can't be reopened through
    /// [`path`](Self::path).
    pub(crate) fn create(parent: &Path) -> io::Result<Self> {
        let dir = tempfile::tempdir_in(parent)?;
        let open = Self(File::open(dir.path())?);
        dir.close()?;
        File::open(open.path())?;
        Ok(open)
    }

    /// Returns a path through which this process can open the deleted directory.
    pub(crate) fn path(&self) -> PathBuf {
        path_of(&self.0)
    }
}

/// Makes `socket` writable only while it has sent everything that was written to it.
pub(crate) fn be_writable_only_when_sent(socket: &TcpStream) {
    _ = SockRef::from(socket).set_tcp_notsent_lowat(1);
}

/// Makes the kernel drop the connection once its data has gone unacknowledged for `timeout`.
pub(crate) fn give_up_sending_after(socket: &TcpStream, timeout: Duration) {
    _ = SockRef::from(socket).set_tcp_user_timeout(Some(timeout));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_can_be_created_in_it() {
        let dir = EmptyDir::create(&std::env::temp_dir()).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        assert_eq!(File::create(dir.path().join("a")).unwrap_err().kind(), io::ErrorKind::NotFound);
        assert_eq!(fs::create_dir(dir.path().join("a")).unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
