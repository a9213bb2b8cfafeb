//! Opens and writes the files of the cache.
//!
//! A process holds a shared lock on each entry that it has loaded. Deleting such an entry would free no space, so
//! eviction skips it, whichever process is using it.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::time::SystemTime;

use tempfile::NamedTempFile;

/// The file extension of compiled code.
pub(super) const CODE: &str = "cwasm";

/// The file extension of a segment, which holds the functions that one compilation stored.
pub(super) const FUNCTIONS: &str = "functions";

/// The file extension of an entry that is being written.
pub(super) const TEMPORARY: &str = "tmp";

/// Returns whether `path` has one of the file extensions that the cache uses.
pub(super) fn is_cache_file(path: &Path) -> bool {
    let extensions = [CODE, FUNCTIONS, TEMPORARY];
    path.extension().is_some_and(|found| extensions.iter().any(|ours| found == *ours))
}

/// Opens a regular file of this user for reading.
///
/// The directory may have come with a repository. A symbolic link in it could lead to a device that never ends, or to a
/// file that another user changes after it was checked.
pub(super) fn open_regular(path: &Path) -> io::Result<File> {
    let file = OpenOptions::new().read(true).custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK).open(path)?;
    let meta = file.metadata()?;
    if !meta.is_file() || meta.uid() != rustix::process::geteuid().as_raw() {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is not a regular file of this user"));
    }
    Ok(file)
}

/// Protects an entry from eviction until `file` is closed, and records that it was used now. Failures are ignored,
/// because they only affect eviction.
pub(super) fn mark_in_use(file: &File) {
    _ = file.lock_shared();
    _ = file.set_modified(SystemTime::now());
}

/// Creates a file that can become an entry by being renamed, so that a reader never sees a partial entry.
pub(super) fn temporary_file(dir: &Path) -> io::Result<NamedTempFile> {
    let file = tempfile::Builder::new().suffix(&format!(".{TEMPORARY}")).tempfile_in(dir)?;
    mark_in_use(file.as_file());
    Ok(file)
}
