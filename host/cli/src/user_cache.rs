//! The user's cache directories.

use std::path::PathBuf;

/// The directory for the compiled code of plugins that are run outside a project. The user's daemons also read it.
pub(crate) fn users_cache() -> Option<PathBuf> {
    Some(caches()?.join("jobq"))
}

/// The directory for the tools that `jobq plugin build` installs.
pub(crate) fn tools_cache() -> Option<PathBuf> {
    Some(caches()?.join("jobq-tools"))
}

fn caches() -> Option<PathBuf> {
    let absolute = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|dir| dir.is_absolute());
    absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))
}
