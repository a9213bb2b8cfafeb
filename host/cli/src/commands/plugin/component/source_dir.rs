//! The directory of one component, in which its build runs.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Context as _;

use crate::commands::plugin::project::STATE_DIR;
use crate::exit::{Code, Failure};

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SourceDir {
    /// An absolute path.
    pub(crate) path: PathBuf,
}

impl SourceDir {
    /// Returns the name of the component.
    pub(crate) fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns the name of its file in the plugin directory.
    pub(crate) fn plugin_name(&self) -> String {
        format!("{}.wasm", self.name())
    }

    /// Records the component's local dependencies that are outside `root`, its workspace or module.
    pub(super) fn record_dependencies(&self, root: &Path, dirs: impl Iterator<Item = PathBuf>) -> anyhow::Result<()> {
        let outside: BTreeSet<PathBuf> = dirs.filter(|dir| !dir.starts_with(root)).collect();
        let file = self.record_in(root);
        fs::write(&file, serde_json::to_vec(&outside)?).with_context(|| format!("cannot write `{}`", file.display()))
    }

    /// Returns what the last build passed to [`record_dependencies`](Self::record_dependencies).
    pub(super) fn recorded_dependencies(&self, root: &Path) -> Vec<PathBuf> {
        let Ok(record) = fs::read(self.record_in(root)) else { return Vec::new() };
        serde_json::from_slice(&record).unwrap_or_default()
    }

    fn record_in(&self, root: &Path) -> PathBuf {
        root.join(STATE_DIR).join(format!("{}.dependencies.json", self.name()))
    }

    /// Runs one command of the build, and returns its stdout, unless it is redirected.
    pub(super) fn run(&self, command: &mut Command) -> anyhow::Result<String> {
        let output = command.stderr(Stdio::inherit()).output().context("cannot start the build")?;
        if !output.status.success() {
            return Err(Failure::new(Code::Problems, format!("the build of `{}` failed", self.name())).into());
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}
