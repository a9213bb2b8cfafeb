//! Decides which built-in directories a guest gets: the empty root and the private `/tmp`.

use super::tmp;
use crate::grants::DirGrant;
use crate::guest_path::relative;

/// Which built-in directories a guest gets in addition to its grants. Each is omitted if it would hide granted files.
#[derive(Clone, Copy)]
pub(crate) struct Builtin {
    root: bool,
    tmp: bool,
}

impl Builtin {
    /// Both built-in directories, which is what a guest without directory grants gets.
    pub(crate) const ALL: Self = Self { root: true, tmp: true };

    /// Returns the built-in directories for a guest that is granted `dirs`. This may block on the file system.
    pub(crate) fn beside(dirs: &[DirGrant]) -> Self {
        let at = |guest| dirs.iter().find(|dir| dir.guest == guest);
        let root_has_tmp = at("/").is_some_and(|root| root.host.join("tmp").symlink_metadata().is_ok());
        Self { root: at("/").is_none(), tmp: at(tmp::TMP).is_none() && !root_has_tmp }
    }

    /// Whether the normalised `path` is in the built-in `/tmp`, and not in one of the granted `dirs` below that.
    pub(crate) fn is_in_private_tmp(self, path: &str, dirs: &[DirGrant]) -> bool {
        let is_below = |path: &str, dir: &str| relative(path, dir).is_some();
        let is_granted = dirs.iter().any(|dir| is_below(&dir.guest, tmp::TMP) && is_below(path, &dir.guest));
        self.tmp && is_below(path, tmp::TMP) && !is_granted
    }

    /// Returns the guest paths of the built-in directories.
    ///
    /// `/tmp` is last because some runtimes use the first directory as their working directory. If that were `/tmp`, a
    /// file written to a relative path would end up there, and be deleted after the attempt without any error.
    pub(crate) fn paths(self) -> impl Iterator<Item = &'static str> {
        let paths: &[&str] = match (self.root, self.tmp) {
            (true, true) => &["/", tmp::TMP],
            (true, false) => &["/"],
            (false, true) => &[tmp::TMP],
            (false, false) => &[],
        };
        paths.iter().copied()
    }
}
