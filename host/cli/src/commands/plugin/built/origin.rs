//! Distinguishes built plugins from the user's own files, and keeps the built ones out of Git.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use jobq_daemon::preflight::is_bundle;
use sha2::{Digest as _, Sha256};

/// The directory of jobq's own files, in the plugin directory.
pub(super) const STAGING_DIR: &str = ".staged";

/// The line that starts jobq's part of `.gitignore`.
const HEADER: &str = "# jobq builds these files, and rewrites this list.\n";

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
    let Ok(code) = fs::read(file) else { return false };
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
    let old = fs::read_to_string(&file).unwrap_or_default();
    let own_lines = old.split(HEADER).next().unwrap_or_default();
    if own_lines.is_empty() {
        names.insert(".gitignore".to_owned());
    }
    let mut new: String = own_lines.lines().map(|line| format!("{line}\n")).collect();
    new += HEADER;
    new.extend(names.iter().map(|name| format!("/{name}\n")));
    if new == old { Ok(()) } else { fs::write(file, new) }
}
