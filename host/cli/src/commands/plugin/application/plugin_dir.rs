//! Keeps the bundles in the plugin directory out of Git, and out of the way of external handlers.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

/// How a JavaScript bundle begins. `guest-sdk/js/bundler/plugin-dir.js` writes this.
const JAVASCRIPT_MARKER: &[u8] = b"// Bundled by jobq from ";

/// The line of `.gitignore` from which on the file is jobq's.
const HEADER: &str = "# jobq builds these files, and rewrites this list.\n";

/// Whether `file` exists and was written by a bundler, as opposed to by hand.
pub(crate) fn is_bundle(file: &Path) -> bool {
    let mut start = [0; JAVASCRIPT_MARKER.len()];
    let is_read = File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok();
    is_read && (start == JAVASCRIPT_MARKER || file.extension().is_some_and(|found| found == "pyz"))
}

/// Lists the existing bundles and the `coming` ones in the directory's `.gitignore`. A pattern would also match scripts
/// that the user has written.
pub(super) fn ignore_bundles(dir: &Path, coming: impl IntoIterator<Item = String>) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let existing = fs::read_dir(dir)?.flatten().filter(|file| is_bundle(&file.path()));
    let mut names: BTreeSet<String> = existing.filter_map(|file| file.file_name().into_string().ok()).collect();
    // A script of the same name makes the build fail, and mustn't vanish from Git meanwhile.
    names.extend(coming.into_iter().filter(|name| !dir.join(name).exists()));
    names.insert(".staged/".to_owned());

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
