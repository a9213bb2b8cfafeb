//! The directories in which jobq keeps what belongs to a user rather than to a project. They follow the
//! [XDG Base Directory Specification](https://specifications.freedesktop.org/basedir/latest/).

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The locations of a user's cache and its key. The `Default` value has neither.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserDirs {
    /// The default of `plugins.cache_dir`, such as `~/.cache/jobq`.
    pub cache: Option<PathBuf>,
    /// The key that authenticates compiled code, such as `~/.local/state/jobq/cache.key`.
    pub key_file: Option<PathBuf>,
}

impl UserDirs {
    /// Finds the directories from the variables of this process.
    ///
    /// A systemd service's `StateDirectory=` takes the place of its home directory, which is often missing or
    /// inaccessible. A home directory of another user, as under `sudo -E`, isn't used.
    pub fn of_process() -> Self {
        let home = ["STATE_DIRECTORY", "HOME"].into_iter().filter_map(path_in).find(|dir| is_own_directory(dir));
        let in_home = |path: &str| home.as_ref().map(|home| home.join(path));
        let cache = path_in("XDG_CACHE_HOME").or_else(|| in_home(".cache"));
        let state = path_in("XDG_STATE_HOME").or_else(|| in_home(".local/state"));
        Self { cache: cache.map(|dir| dir.join("jobq")), key_file: state.map(|dir| dir.join("jobq/cache.key")) }
    }
}

/// Returns the first path in a variable, unless it is relative. systemd separates several directories with colons.
fn path_in(variable: &str) -> Option<PathBuf> {
    let paths = std::env::var_os(variable)?;
    std::env::split_paths(&paths).next().filter(|path| path.is_absolute())
}

fn is_own_directory(path: &Path) -> bool {
    path.metadata().is_ok_and(|meta| meta.is_dir() && meta.uid() == rustix::process::geteuid().as_raw())
}
