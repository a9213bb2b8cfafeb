//! The implementation for other Unix systems.

use std::path::PathBuf;
use std::{env, io};

/// Returns a path that starts this executable, until its file is replaced or deleted.
pub(crate) fn this_executable() -> io::Result<PathBuf> {
    env::current_exe()?.canonicalize()
}

/// Returns `None`, because only Linux has cgroups.
pub(crate) const fn cgroup_memory_limit() -> Option<u64> {
    None
}
