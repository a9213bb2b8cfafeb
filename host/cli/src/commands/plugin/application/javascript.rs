//! The bundler and the SDK of a JavaScript application.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use anyhow::Context as _;

use super::sdk_copy::{self, ignore_in_git};
use crate::commands::plugin::project::{lock, require, template, unpack};
use crate::print::output::print_stderr;

pub(super) const MANIFEST: &str = "package.json";

/// The directory of the package `jobq`, relative to the application.
const SDK_DIR: &str = ".jobq/sdk";

/// Returns the command that runs `guest-sdk/js/bundler/build.js`, without its arguments.
pub(super) fn bundler() -> anyhow::Result<Command> {
    require("node", "install Node 20 or newer; a script in the plugin directory needs neither Node nor a build")?;
    let dir = unpack("bundler", &template::copy_all("guest-sdk/js/bundler/", ""))?;
    let mut command = Command::new("node");
    command.arg(dir.join("build.js"));
    Ok(command)
}

/// Writes the package `jobq` below `root`, and links it into `node_modules`.
///
/// jobq doesn't edit package.json, because the lock file would then be out of date, and only the user knows which
/// package manager writes it.
pub(super) fn install_sdk(root: &Path) -> anyhow::Result<()> {
    let installed = sdk_copy::write(root, "guest-sdk/js/sdk/", SDK_DIR).and_then(|_| link(root));
    let is_new_link = installed
        .with_context(|| format!("cannot install the `jobq` package in `{}`", root.join(SDK_DIR).display()))?;

    let is_unlisted = fs::read_to_string(root.join(MANIFEST)).is_ok_and(|manifest| !manifest.contains(SDK_DIR));
    if is_new_link && is_unlisted {
        print_stderr(format!(
            "note: linked node_modules/jobq, for types and tests. To keep your package manager from removing it, \
             run\n  `npm install --save-dev ./{SDK_DIR}`, or add `jobq@link:{SDK_DIR}` with pnpm or Yarn"
        ));
    }
    Ok(())
}

/// Returns whether the link is new.
fn link(root: &Path) -> io::Result<bool> {
    let _lock = lock(root)?;
    let modules = root.join("node_modules");
    if !modules.exists() {
        fs::create_dir(&modules)?;
        ignore_in_git(&modules)?;
    }

    let link = modules.join("jobq");
    if link.symlink_metadata().is_err() {
        symlink(Path::new("..").join(SDK_DIR), &link)?;
        return Ok(true);
    }
    if link.canonicalize().ok() != Some(root.join(SDK_DIR).canonicalize()?) {
        print_stderr(format!(
            "warning: `{}` is not a link to {SDK_DIR}, so types and tests may not match this jobq; uninstall it",
            link.display()
        ));
    }
    Ok(false)
}
