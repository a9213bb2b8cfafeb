//! Keeps a copy of an SDK in an application, for editors, type checkers and unit tests. Handlers don't need it at run
//! time, because the engine has its own.
//!
//! The copy's version number never changes, so upgrading jobq never changes an application's lock file.

use std::path::Path;
use std::{fs, io};

use crate::commands::plugin::project::{STATE_DIR, lock, template};

/// Makes `dir`, which is relative to `root`, a copy of the embedded directory `source`. Returns whether it is new.
pub(super) fn write(root: &Path, source: &str, dir: &str) -> io::Result<bool> {
    let _lock = lock(root)?;
    ignore_in_git(&root.join(STATE_DIR))?;
    let dir = root.join(dir);
    let files = template::copy_all(source, "");
    if files.iter().all(|file| file.is_current_below(&dir)) {
        return Ok(false);
    }

    let is_new = !dir.exists();
    if !is_new {
        fs::remove_dir_all(&dir)?;
    }
    files.iter().try_for_each(|file| file.write_below(&dir))?;
    Ok(is_new)
}

/// Makes Git ignore `dir`, without touching the user's own `.gitignore`.
pub(super) fn ignore_in_git(dir: &Path) -> io::Result<()> {
    let file = dir.join(".gitignore");
    if file.exists() { Ok(()) } else { fs::write(file, "*\n") }
}
