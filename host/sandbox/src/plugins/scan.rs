//! The files in the plugin directory: names and fingerprints, no contents.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::names::{FileName, Ignored, stem};

/// The metadata that identifies a file's content. A file whose fingerprint is unchanged is assumed to have the same
/// content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Fingerprint {
    real_path: PathBuf,
    device: u64,
    inode: u64,
    pub(super) len: u64,
    modified: (i64, i64),
    changed: (i64, i64),
}

impl Fingerprint {
    /// The fingerprint of the file at `path`, symlinks followed.
    ///
    /// # Errors
    ///
    /// Fails if its metadata can't be read, or it isn't a regular file.
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let real_path = path.canonicalize()?;
        let meta = fs::metadata(&real_path)?;
        if !meta.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
        }
        Ok(Self::from_metadata(real_path, &meta))
    }

    fn from_metadata(real_path: PathBuf, meta: &Metadata) -> Self {
        Self {
            real_path,
            device: meta.dev(),
            inode: meta.ino(),
            len: meta.len(),
            modified: (meta.mtime(), meta.mtime_nsec()),
            changed: (meta.ctime(), meta.ctime_nsec()),
        }
    }

    /// Whether the file was last modified at least `duration` ago, so that it is probably not being written.
    pub(super) fn is_unchanged_for(&self, duration: Duration) -> bool {
        let (seconds, nanos) = self.modified;
        let since_epoch = Duration::new(seconds.try_into().unwrap_or(0), nanos.try_into().unwrap_or(0));
        let Some(modified) = SystemTime::UNIX_EPOCH.checked_add(since_epoch) else { return false };
        modified.elapsed().is_ok_and(|age| age >= duration)
    }
}

/// Returns the plugin files in `dir`, each with its fingerprint or the error from reading its metadata. A missing
/// directory counts as empty.
///
/// # Errors
///
/// Fails if the directory cannot be read.
pub(super) fn scan(dir: &Path) -> io::Result<BTreeMap<FileName, Result<Fingerprint, String>>> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        Err(error) => return Err(error),
    };
    let mut files = BTreeMap::new();
    for entry in entries {
        let Ok(name) = entry?.file_name().into_string() else { continue };
        if stem(&name).is_none() {
            continue;
        }
        match Fingerprint::of(&dir.join(&name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            found => _ = files.insert(name, found.map_err(|error| error.to_string())),
        }
    }
    Ok(files)
}

/// Returns the files in `dir` that are never loaded and deserve a warning.
pub(super) fn ignored(dir: &Path) -> Vec<Ignored> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let files = entries.filter(|entry| !entry.path().is_dir());
    files.filter_map(|entry| Ignored::by_name(entry.file_name().as_encoded_bytes())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_named_like_a_plugin_has_a_reason() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("x.wasm")).unwrap();
        fs::write(dir.path().join("y.wasm"), b"").unwrap();
        std::os::unix::fs::symlink("loop.wasm", dir.path().join("loop.wasm")).unwrap();
        let files = scan(dir.path()).unwrap();
        assert!(files["x.wasm"].is_err());
        assert!(files["y.wasm"].is_ok());
        assert!(files["loop.wasm"].is_err());
    }

    #[test]
    fn a_missing_directory_is_empty() {
        assert!(scan(Path::new("/nonexistent/plugins")).unwrap().is_empty());
    }
}
