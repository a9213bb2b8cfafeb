//! Tells whether files have changed, without reading them.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The metadata of some files at one time. A file that doesn't exist or can't be reached has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Stamps(BTreeMap<PathBuf, Option<Stamp>>);

/// The metadata that changes with a file's content or permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Stamp {
    device: u64,
    inode: u64,
    len: u64,
    changed: (i64, i64),
}

impl Stamps {
    /// Adds the current metadata of `path`, following symbolic links.
    pub(super) fn add(&mut self, path: &Path) {
        let stamp = fs::metadata(path).ok().map(|file| Stamp {
            device: file.dev(),
            inode: file.ino(),
            len: file.len(),
            changed: (file.ctime(), file.ctime_nsec()),
        });
        self.0.insert(path.to_owned(), stamp);
    }

    /// Returns the current metadata of the same files.
    pub(super) fn renewed(&self) -> Self {
        let mut renewed = Self::default();
        for path in self.paths() {
            renewed.add(path);
        }
        renewed
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.0.keys().map(PathBuf::as_path)
    }

    pub(super) fn includes(&self, path: &Path) -> bool {
        self.0.contains_key(path)
    }

    pub(super) fn agrees_with(&self, other: &Self, path: &Path) -> bool {
        self.0.get(path) == other.0.get(path)
    }

    /// Returns the files for which `other` has different metadata, or none.
    pub(super) fn differences<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a Path> {
        self.paths().filter(move |path| !self.agrees_with(other, path))
    }

    /// Makes `path` differ from whatever metadata it will have.
    pub(super) fn mark_unread(&mut self, path: &Path) {
        self.0.remove(path);
    }

    pub(super) fn is_empty_file(&self, path: &Path) -> bool {
        matches!(self.0.get(path), Some(Some(stamp)) if stamp.len == 0)
    }
}
