//! Installs the JavaScript SDK as the package `jobq`, for editors, `tsc` and unit tests. Handlers don't need it at run
//! time, because the engine has its own copy.
//!
//! The package has no version number, so upgrading jobq never changes an application's lock file.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::{fs, io};

use anyhow::Context as _;

use crate::commands::plugin::project::{STATE_DIR, lock, template};
use crate::print::output::print_stderr;

/// The package's directory, relative to the application.
pub(super) const DIR: &str = ".jobq/sdk";

/// Writes the package below `root`, and links it into `node_modules`. Returns whether the link is new.
pub(super) fn install(root: &Path) -> anyhow::Result<bool> {
    let install = || {
        let _lock = lock(root)?;
        write_package(root)?;
        link(root)
    };
    install().with_context(|| format!("cannot install the `jobq` package in `{}`", root.join(DIR).display()))
}

fn write_package(root: &Path) -> io::Result<()> {
    ignore_in_git(&root.join(STATE_DIR))?;
    let dir = root.join(DIR);
    let files = template::copy_all("guest-sdk/js/sdk/", "");
    if files.iter().all(|file| file.is_current_below(&dir)) {
        return Ok(());
    }
    if dir.exists() {
        fs::remove_dir_all(&dir)?;
    }
    files.iter().try_for_each(|file| file.write_below(&dir))
}

fn link(root: &Path) -> io::Result<bool> {
    let modules = root.join("node_modules");
    if !modules.exists() {
        fs::create_dir(&modules)?;
        ignore_in_git(&modules)?;
    }

    let link = modules.join("jobq");
    if link.symlink_metadata().is_err() {
        symlink(Path::new("..").join(DIR), &link)?;
        return Ok(true);
    }
    if link.canonicalize().ok() != Some(root.join(DIR).canonicalize()?) {
        print_stderr(format!(
            "warning: `{}` is not a link to {DIR}, so types and tests may not match this jobq; uninstall it",
            link.display()
        ));
    }
    Ok(false)
}

/// Makes Git ignore `dir`, without touching the user's own `.gitignore`.
fn ignore_in_git(dir: &Path) -> io::Result<()> {
    let file = dir.join(".gitignore");
    if file.exists() { Ok(()) } else { fs::write(file, "*\n") }
}
