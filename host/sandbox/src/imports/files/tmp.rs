//! The directories behind each attempt's private `/tmp`. All calls block.
//!
//! An attempt holds a lock on its directory. The kernel releases the lock when the process dies, so an unlocked
//! directory is stale and any process may remove it.

use std::ffi::{CStr, CString};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, CWD, Dir, renameat, statat, unlinkat};
use rustix::io::Errno;

use super::path::open_subdir;

/// The path at which a guest sees its temporary directory.
pub(crate) const TMP: &str = "/tmp";

/// Each directory's name is `PREFIX`, a random part and `SUFFIX`.
const PREFIX: &str = "jobq-attempt-";
const SUFFIX: &str = ".tmp";

/// Creates the attempts' temporary directories: in `preferred` if it is usable, or else in the system's temporary
/// directory.
#[derive(Debug)]
pub(crate) struct TmpDirs {
    pub(crate) preferred: Option<PathBuf>,
}

/// One attempt's temporary directory, which is removed on drop.
pub(crate) struct TmpDir {
    pub(crate) path: PathBuf,
    locked: File,
}

impl TmpDirs {
    /// Returns the directories in which an attempt's directory may be created, in order of preference.
    pub(crate) fn parents(&self) -> impl Iterator<Item = PathBuf> {
        self.preferred.iter().cloned().chain([std::env::temp_dir()])
    }

    pub(crate) fn create(&self) -> io::Result<TmpDir> {
        let mut created = Err(io::ErrorKind::NotFound.into());
        for parent in self.parents() {
            created = TmpDir::create(&parent);
            if created.is_ok() {
                break;
            }
        }
        created
    }

    /// Removes directories left by dead processes.
    pub(crate) fn sweep(&self) {
        let is_ours = |name: &str| name.starts_with(PREFIX) && name.ends_with(SUFFIX);
        let entries = self.parents().flat_map(fs::read_dir).flatten().flatten();
        for entry in entries.filter(|entry| entry.file_name().to_str().is_some_and(is_ours)) {
            // Locking succeeds only for an abandoned directory, and dropping the `TmpDir` removes it.
            drop(TmpDir::lock(entry.path()));
        }
    }
}

impl TmpDir {
    pub(crate) fn create(parent: &Path) -> io::Result<Self> {
        loop {
            let mut builder = tempfile::Builder::new();
            let builder = builder.prefix(PREFIX).suffix(SUFFIX).permissions(Permissions::from_mode(0o700));
            let path = builder.tempdir_in(parent)?.keep();
            match Self::lock(path.clone()) {
                // Another process took the new directory for an abandoned one before it was locked here, and is
                // removing it or already has. Try again.
                Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::NotFound) => {}
                Err(error) => {
                    _ = fs::remove_dir(path);
                    return Err(error);
                }
                Ok(dir) => return Ok(dir),
            }
        }
    }

    fn lock(path: PathBuf) -> io::Result<Self> {
        let locked = File::from(open_subdir(CWD, &path)?);
        if locked.metadata()?.uid() != rustix::process::geteuid().as_raw() {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        locked.try_lock()?;
        // Another process may have removed the directory between the open and the lock.
        fs::symlink_metadata(&path)?;
        Ok(Self { path, locked })
    }

    /// Reopens the directory. The new descriptor doesn't share the lock.
    pub(crate) fn open(&self) -> io::Result<File> {
        Ok(open_subdir(&self.locked, ".")?.into())
    }

    /// Removes the tree without recursion and with few descriptors, because a guest can nest directories without limit.
    /// Subdirectories are moved to the top before they are emptied.
    fn remove(&self) -> io::Result<()> {
        let top = &self.locked;
        let mut moved = 0_u64;
        let mut pending = clear(top)?;
        while let Some(name) = pending.pop() {
            let dir = File::from(open_subdir(top, &name)?);
            for child in clear(&dir)? {
                pending.push(move_to_top(&dir, &child, top, &mut moved)?);
            }
            unlinkat(top, &name, AtFlags::REMOVEDIR)?;
        }
        fs::remove_dir(&self.path)
    }
}

impl Drop for TmpDir {
    fn drop(&mut self) {
        // Try twice, because a file call that outlived its attempt can add an entry during the first try.
        if let Err(error) = self.remove().or_else(|_| self.remove()) {
            tracing::warn!("cannot remove an attempt's {TMP} at `{}`: {error}", self.path.display());
        }
    }
}

/// Moves the directory `name` from `dir` into `top`, and returns its new name: the first unused number after `counter`.
fn move_to_top(dir: &File, name: &CStr, top: &File, counter: &mut u64) -> io::Result<CString> {
    loop {
        *counter += 1;
        let new_name = CString::new(counter.to_string())?;
        if statat(top, &new_name, AtFlags::SYMLINK_NOFOLLOW).is_err() {
            renameat(dir, name, top, &new_name)?;
            return Ok(new_name);
        }
    }
}
/// Removes everything in `dir` except subdirectories, and returns the names of the subdirectories. Never follows a
/// symbolic link.
fn clear(dir: &File) -> io::Result<Vec<CString>> {
    let mut subdirs = Vec::new();
    for entry in Dir::read_from(dir)? {
        let name = entry?.file_name().to_owned();
        match unlinkat(dir, &name, AtFlags::empty()) {
            _ if matches!(name.to_bytes(), b"." | b"..") => {}
            // Linux refuses to unlink a directory with `EISDIR`, and other systems with `EPERM`.
            Err(Errno::ISDIR | Errno::PERM) => subdirs.push(name),
            removed => removed?,
        }
    }
    Ok(subdirs)
}

#[cfg(test)]
mod tests {
    use rustix::fs::{Mode, mkdirat, symlinkat};

    use super::*;

    #[test]
    fn a_deep_tree_is_removed_without_following_links() {
        let parent = tempfile::tempdir().unwrap();
        let outside = tempfile::tempdir().unwrap();
        fs::write(outside.path().join("kept"), "").unwrap();
        let tmp = TmpDir::create(parent.path()).unwrap();
        let mut dir = tmp.open().unwrap();
        for _ in 0..2_500 {
            symlinkat(outside.path(), &dir, "2").unwrap();
            mkdirat(&dir, "1", Mode::RWXU).unwrap();
            dir = open_subdir(&dir, "1").unwrap().into();
        }
        // Recursion would overflow this stack.
        std::thread::Builder::new().stack_size(64 << 10).spawn(|| drop((dir, tmp))).unwrap().join().unwrap();
        assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
        assert!(outside.path().join("kept").exists());
    }

    #[test]
    fn a_sweep_removes_only_abandoned_directories() {
        let parent = tempfile::tempdir().unwrap();
        let in_use = TmpDir::create(parent.path()).unwrap();
        let abandoned = parent.path().join("jobq-attempt-a.tmp");
        let link = parent.path().join("jobq-attempt-b.tmp");
        let other = parent.path().join("c");
        fs::create_dir_all(abandoned.join("nested")).unwrap();
        fs::create_dir_all(other.join("nested")).unwrap();
        std::os::unix::fs::symlink(&other, link).unwrap();
        TmpDirs { preferred: Some(parent.path().to_owned()) }.sweep();
        assert!(in_use.path.exists() && other.join("nested").exists() && !abandoned.exists());
    }
}
