//! Lists `/tmp`, compares two listings, and repeats their difference with a stand-in for each file.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::fs::{AtFlags, CWD, Mode, OFlags, mkdirat, openat, unlinkat};
use serde::{Deserialize, Serialize};

use super::path::open_subdir;

/// The most entries of `/tmp` that are compared.
const MAX_ENTRIES: usize = 1_000;

/// The most bytes of a path that is listed.
const MAX_PATH: usize = 512;

/// The modification time that marks a stand-in, in seconds since the Unix epoch. It stays with a renamed file.
pub(super) const STAND_IN: u64 = 86_399;

/// The size and the modification time of a file.
pub(super) type Stamp = (u64, SystemTime);

/// The entries of `/tmp` by their relative paths. A directory has `None`.
pub(super) type Listing = BTreeMap<String, Option<Stamp>>;

pub(super) type Changes = BTreeMap<String, Change>;

/// What has become of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    File(u64),
    Directory,
    Removed,
}

pub(super) fn stamp(metadata: &Metadata) -> Stamp {
    (metadata.len(), metadata.modified().unwrap_or(UNIX_EPOCH))
}

/// Lists the first entries below `tmp`, without following symbolic links.
pub(super) fn list(tmp: &Path) -> Listing {
    let mut listing = Listing::new();
    let mut dirs = vec![PathBuf::new()];
    while let Some(dir) = dirs.pop() {
        let entries = fs::read_dir(tmp.join(&dir)).into_iter().flatten().flatten();
        for entry in entries.take(MAX_ENTRIES - listing.len()) {
            let path = dir.join(entry.file_name());
            let Ok(metadata) = entry.metadata() else { continue };
            let Some(name) = path.to_str().filter(|name| name.len() <= MAX_PATH) else { continue };
            listing.insert(name.to_owned(), (!metadata.is_dir()).then(|| stamp(&metadata)));
            if metadata.is_dir() {
                dirs.push(path);
            }
        }
    }
    listing
}

pub(super) fn changes(before: &Listing, after: &Listing) -> Changes {
    let mut changes = BTreeMap::new();
    for (path, file) in after.iter().filter(|(path, file)| before.get(*path) != Some(file)) {
        changes.insert(path.clone(), file.map_or(Change::Directory, |(size, _)| Change::File(size)));
    }
    for path in before.keys().filter(|path| !after.contains_key(*path)) {
        changes.insert(path.clone(), Change::Removed);
    }
    changes
}

/// Applies `changes` below `tmp`. It never follows a symbolic link, which the guest may have planted.
pub(super) fn apply(tmp: &Path, changes: &Changes) -> io::Result<()> {
    // The contents of a directory come after it, and have to be removed before it.
    for (path, _) in changes.iter().rev().filter(|(_, change)| **change != Change::Directory) {
        if let Ok((dir, name)) = parent_of(tmp, path, false) {
            _ = unlinkat(&dir, name, AtFlags::empty()).or_else(|_| unlinkat(&dir, name, AtFlags::REMOVEDIR));
        }
    }
    for (path, change) in changes.iter().filter(|(_, change)| **change != Change::Removed) {
        let (dir, name) = parent_of(tmp, path, true)?;
        if let Change::File(size) = *change {
            let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
            let file = File::from(openat(&dir, name, flags, Mode::RUSR | Mode::WUSR)?);
            file.set_len(size)?;
            file.set_modified(UNIX_EPOCH + Duration::from_secs(STAND_IN))?;
        } else {
            _ = mkdirat(&dir, name, Mode::RWXU);
        }
    }
    Ok(())
}

/// Opens the directory that contains `path`, and returns it with the last name.
fn parent_of<'a>(tmp: &Path, path: &'a str, creates: bool) -> io::Result<(OwnedFd, &'a str)> {
    let mut dir = open_subdir(CWD, tmp)?;
    let (parents, name) = path.rsplit_once('/').unwrap_or(("", path));
    for parent in parents.split_terminator('/') {
        if parent == ".." {
            return Err(io::ErrorKind::InvalidFilename.into());
        }
        if creates {
            _ = mkdirat(&dir, parent, Mode::RWXU);
        }
        dir = open_subdir(&dir, parent)?;
    }
    Ok((dir, name))
}
