//! Why a file operation was denied, and what would allow it.

use std::path::Path;

use super::access::Access;
use crate::guest_path::is_in_any;
use crate::imports::files::path::{MAX_DEPTH, MAX_LINK_DEPTH};

/// The directories that only the kernel can fill. No grant can provide their files.
const KERNEL_DIRS: [&str; 3] = ["/dev", "/proc", "/sys"];

/// What `__dirname` is in a JavaScript bundle.
const NOT_BUNDLED: &str = "/not-bundled";

/// The cause of a denial. Operations that were denied for equal reasons share one line in the log.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The path needs a grant at the guest path `dir`.
    Ungranted { dir: String, needs_write: bool },
    /// The path is the empty root directory, or a file directly in it.
    EmptyRoot,
    /// The path is in one of [`KERNEL_DIRS`].
    KernelFile,
    /// The path is in [`NOT_BUNDLED`].
    NotBundled,
    /// The path is in the read-only grant at the guest path `dir`.
    ReadOnly { dir: String },
    /// The path starts in the directory at the guest path `dir`, and leaves it.
    Escape { dir: String },
    /// The path is a FIFO, socket or device. Opening or reading such a file can block forever.
    SpecialFile,
    /// The path, or the target of a symbolic link, is too long or too deep.
    LongPath,
}

impl Reason {
    /// Returns the reason for denying `access` to the absolute `path`, which is in no granted directory.
    pub(super) fn outside_grants(access: Access, path: &str) -> Self {
        if is_in_any(path, &KERNEL_DIRS) {
            return Self::KernelFile;
        }
        if is_in_any(path, &[NOT_BUNDLED]) {
            return Self::NotBundled;
        }
        match directory(access, path) {
            "/" => Self::EmptyRoot,
            dir => Self::Ungranted { dir: dir.to_owned(), needs_write: access.is_change() },
        }
    }

    /// Returns whether the remedy is a grant in `dirs`.
    pub(super) fn needs_a_directory(&self) -> bool {
        matches!(self, Self::Ungranted { .. } | Self::EmptyRoot | Self::ReadOnly { .. } | Self::Escape { .. })
    }

    /// Explains the denial and its remedy. `table` is the header of the job type's table in jobq.toml.
    pub(super) fn explain(&self, table: &str) -> String {
        match self {
            Self::Ungranted { dir, needs_write } => {
                let write = if *needs_write { ", write = true" } else { "" };
                format!(
                    "no directory is granted there; it needs {{ host = \"DIRECTORY\", guest = {dir:?}{write} }} in \
                     `dirs` under `{table}` in jobq.toml"
                )
            }
            Self::EmptyRoot => format!(
                "the root directory, where relative paths start, is empty and read-only; use a path in a directory \
                 that is granted by `dirs` under `{table}` in jobq.toml, or mount a directory of your own as the root"
            ),
            Self::KernelFile => {
                "no grant can provide it; a guest can only open /dev/null, /dev/zero, /dev/random and /dev/urandom"
                    .to_owned()
            }
            Self::NotBundled => "a bundle doesn't have the files that were beside its modules' sources".to_owned(),
            Self::ReadOnly { dir } => format!(
                "{dir} is read-only; it needs `write = true` in its entry of `dirs` under `{table}` in jobq.toml"
            ),
            Self::Escape { dir } => format!(
                "a path can't leave {dir} through `..` or a symbolic link; grant its target in `dirs` under `{table}` \
                 in jobq.toml, and use that path"
            ),
            Self::SpecialFile => {
                "it is a FIFO, socket or device; only regular files and directories can be opened".to_owned()
            }
            Self::LongPath => format!(
                "the fixed limits are 64 KiB and {MAX_DEPTH} levels, or {MAX_LINK_DEPTH} levels for the target of a \
                 symbolic link"
            ),
        }
    }
}

/// Returns the directory to suggest granting for `path`. That is its parent, unless the path is a directory itself: one
/// that is listed, or a top-level name without an extension, such as `/data`.
fn directory(access: Access, path: &str) -> &str {
    if access == Access::List {
        return path;
    }
    match path.rsplit_once('/') {
        Some(("", name)) if Path::new(name).extension().is_some() => "/",
        Some(("", _)) | None => path,
        Some((dir, _)) => dir,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suggested_grant_is_a_directory_that_can_be_granted() {
        let grant = |dir: &str, needs_write| Reason::Ungranted { dir: dir.to_owned(), needs_write };
        for (access, path, expected) in [
            (Access::Lookup, "/data/in.csv", grant("/data", false)),
            (Access::Lookup, "/data", grant("/data", false)),
            (Access::List, "/data/in", grant("/data/in", false)),
            (Access::Change, "/data/in", grant("/data", true)),
            (Access::Change, "/out.csv", Reason::EmptyRoot),
            (Access::List, "/", Reason::EmptyRoot),
            (Access::Change, "/dev/stdout", Reason::KernelFile),
            (Access::Change, "/proc/self/comm", Reason::KernelFile),
        ] {
            assert_eq!(Reason::outside_grants(access, path), expected, "{path}");
        }
    }
}
