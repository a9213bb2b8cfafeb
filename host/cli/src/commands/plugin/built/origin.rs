//! Distinguishes built plugins from the user's own files, and keeps the built ones out of Git.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use jobq_daemon::preflight::is_bundle;
use jobq_sandbox::plugins;
use sha2::{Digest as _, Sha256};

use crate::commands::plugin::project::read_gitignore;

/// The directory of jobq's own files, in the plugin directory.
pub(super) const STAGING_DIR: &str = ".staged";

/// The line that starts jobq's part of `.gitignore`.
const HEADER: &str = "# jobq builds these files, and rewrites this list.";

/// Returns the path in the staging directory that has the name of the plugin `file`, followed by `suffix`.
pub(super) fn staging_path(file: &Path, suffix: &str) -> PathBuf {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    file.with_file_name(STAGING_DIR).join(format!("{name}{suffix}"))
}

/// Whether `file` exists and was written by a build, as opposed to by hand.
pub(crate) fn is_built(file: &Path) -> bool {
    if file.extension().is_some_and(|extension| extension == "wasm") { is_recorded(file) } else { is_bundle(file) }
}

/// A component has no marker, because it is often handed to another project, where it is an ordinary file. Instead, the
/// project that has built it keeps its digest.
fn is_recorded(file: &Path) -> bool {
    let Ok(record) = fs::read_to_string(record_of(file)) else { return false };
    let Ok(code) = plugins::read(file) else { return false };
    record.contains(&digest(&code))
}

/// Records that `file` is a build's output, both before and after `new_code` replaces it.
pub(super) fn record_component(file: &Path, old_code: Option<&[u8]>, new_code: &[u8]) -> io::Result<()> {
    let digests: Vec<String> = old_code.into_iter().chain([new_code]).map(digest).collect();
    fs::write(record_of(file), digests.join("\n"))
}

fn record_of(file: &Path) -> PathBuf {
    staging_path(file, ".built")
}

fn digest(code: &[u8]) -> String {
    hex::encode(Sha256::digest(code))
}

/// Lists the built files and the `coming` ones in the directory's `.gitignore`. A pattern would also match the user's
/// own plugins.
pub(crate) fn ignore_built(dir: &Path, coming: impl IntoIterator<Item = String>) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let existing = fs::read_dir(dir)?.flatten().filter(|file| is_built(&file.path()));
    let mut names: BTreeSet<String> = existing.filter_map(|file| file.file_name().into_string().ok()).collect();
    // A user's file of the same name fails the build, and Git must not ignore it.
    names.extend(coming.into_iter().filter(|name| !dir.join(name).exists()));
    names.insert(format!("{STAGING_DIR}/"));

    let file = dir.join(".gitignore");
    let old = read_gitignore(&file)?;
    let own_lines =
        old.split_inclusive(|byte| *byte == b'\n').take_while(|line| line.trim_ascii() != HEADER.as_bytes());
    let mut new: Vec<u8> = own_lines.flatten().copied().collect();
    if new.is_empty() {
        names.insert(".gitignore".to_owned());
    } else if !new.ends_with(b"\n") {
        new.push(b'\n');
    }
    new.extend(format!("{HEADER}\n").bytes());
    for name in names {
        new.extend(format!("/{name}\n").bytes());
    }
    if new == old { Ok(()) } else { fs::write(file, new) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_users_own_lines_are_kept_byte_for_byte() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(".gitignore");
        let own: &[u8] = b"# caf\xe9\r\n*.log\r\n";
        fs::write(&file, [own, HEADER.as_bytes(), b"\r\n/old.js\r\n"].concat()).unwrap();
        ignore_built(dir.path(), ["new.js".to_owned()]).unwrap();
        assert_eq!(fs::read(&file).unwrap(), [own, HEADER.as_bytes(), b"\n/.staged/\n/new.js\n"].concat());
    }
}
