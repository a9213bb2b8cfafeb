//! An empty directory that stays empty.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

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

    /// Returns a path under `/proc` through which this process can open the deleted directory.
    pub(crate) fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.0.as_raw_fd()).into()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn nothing_can_be_created_in_it() {
        let dir = EmptyDir::create(&std::env::temp_dir()).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        assert_eq!(File::create(dir.path().join("a")).unwrap_err().kind(), io::ErrorKind::NotFound);
        assert_eq!(fs::create_dir(dir.path().join("a")).unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
