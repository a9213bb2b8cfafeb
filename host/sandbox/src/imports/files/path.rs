//! Limits on the paths that a guest passes to the host.
//!
//! When the kernel can't resolve a path in one call, for example because of a concurrent rename, wasmtime-wasi walks it
//! and holds a descriptor for each level. One lookup follows up to 40 symbolic links, and each target adds its levels.

use std::os::fd::{AsFd, OwnedFd};

use rustix::fs::{Mode, OFlags, openat};

/// The maximum length of a path, in bytes. Paths are copied into host memory.
pub(crate) const MAX_PATH: usize = 64 << 10;

/// The maximum number of names in a path, not counting `.` and `..`.
pub(crate) const MAX_DEPTH: usize = 128;

/// The maximum number of levels in the target of a new symbolic link.
pub(crate) const MAX_LINK_DEPTH: usize = 20;

/// The most file descriptors that resolving one path can hold: one per level of the path, and of each of the 40
/// symbolic links that it may follow.
pub(crate) const MAX_LOOKUP_DESCRIPTORS: usize = MAX_DEPTH + 40 * MAX_LINK_DEPTH;

/// Whether `path` exceeds [`MAX_PATH`] or has more than `max_depth` levels, not counting `.` and `..`.
pub(crate) fn is_too_long(path: &[u8], max_depth: usize) -> bool {
    let levels = path.split(|byte| *byte == b'/').filter(|name| !matches!(*name, b"" | b"." | b".."));
    path.len() > MAX_PATH || levels.count() > max_depth
}

/// Opens the directory `name` in `dir`. Fails if it is a symbolic link, which a guest may have planted.
pub(crate) fn open_subdir(dir: impl AsFd, name: impl rustix::path::Arg) -> rustix::io::Result<OwnedFd> {
    openat(dir, name, OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())
}
