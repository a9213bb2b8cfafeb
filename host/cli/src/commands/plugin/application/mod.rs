//! A JavaScript application: one package.json, and a directory of handlers that are bundled into scripts.

mod bundler;
mod sdk_package;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::print::output::print_stderr;

/// Where an application keeps its handlers, unless a command is given another directory.
const HANDLER_DIR: &str = "jobs";

const MANIFEST: &str = "package.json";

#[derive(Debug)]
pub(crate) struct Application {
    /// The directory with the package.json.
    root: PathBuf,
    pub(crate) handler_dir: PathBuf,
}

impl Application {
    /// Returns the application whose package.json is in `root`. Its handler directory may not exist yet.
    pub(crate) fn at(root: &Path) -> Option<Self> {
        if !root.join(MANIFEST).is_file() {
            return None;
        }
        Some(Self { root: root.to_owned(), handler_dir: root.join(HANDLER_DIR) })
    }

    /// Returns the nearest application in or above `handler_dir`, which must be absolute.
    pub(crate) fn containing(handler_dir: &Path) -> Option<Self> {
        let application = handler_dir.ancestors().find_map(Self::at)?;
        Some(Self { handler_dir: handler_dir.to_owned(), ..application })
    }

    /// Returns the command that bundles the handlers into `plugin_dir`. `guest-sdk/js/bundler/build.js` describes it.
    pub(crate) fn bundler(&self, plugin_dir: &Path) -> anyhow::Result<Command> {
        let mut command = bundler::command()?;
        command.arg(&self.handler_dir).arg(plugin_dir);
        Ok(command)
    }

    /// Installs or updates the `jobq` package. jobq doesn't edit package.json, because the lock file would then be out
    /// of date, and only the user knows which package manager writes it.
    pub(crate) fn install_sdk(&self) -> anyhow::Result<()> {
        let is_new_link = sdk_package::install(&self.root)?;
        if is_new_link && !self.lists_sdk() {
            let dir = sdk_package::DIR;
            print_stderr(format!(
                "note: linked node_modules/jobq, for types and tests. To keep your package manager from removing it, \
                 run\n  `npm install --save-dev ./{dir}`, or add `jobq@link:{dir}` with pnpm or Yarn"
            ));
        }
        Ok(())
    }

    fn lists_sdk(&self) -> bool {
        fs::read_to_string(self.root.join(MANIFEST)).is_ok_and(|manifest| manifest.contains(sdk_package::DIR))
    }
}

/// If `plugin_dir` has scripts, installs the `jobq` package next to it, where editors look for their types.
pub(crate) fn install_types_for_scripts(plugin_dir: &Path) -> anyhow::Result<()> {
    let is_script = |path: PathBuf| path.extension().is_some_and(|extension| extension == "js" || extension == "ts");
    let mut files = fs::read_dir(plugin_dir).into_iter().flatten().flatten();
    if files.any(|file| is_script(file.path()))
        && let Some(parent) = plugin_dir.parent()
    {
        sdk_package::install(parent)?;
    }
    Ok(())
}
