//! The cache of the user, for plugins that are run outside of a project.

use std::path::PathBuf;

/// Its directory. A daemon of the same user takes compiled code from there.
pub(crate) fn users_cache() -> Option<PathBuf> {
    let absolute = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|dir| dir.is_absolute());
    let caches = absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))?;
    Some(caches.join("jobq"))
}
