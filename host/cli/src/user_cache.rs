//! The user's cache directories.

use std::path::PathBuf;

/// The user's cache of compiled plugins. `jobq plugin` commands store compiled code here when they run outside a
/// project. Daemons read this cache in addition to their own.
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
