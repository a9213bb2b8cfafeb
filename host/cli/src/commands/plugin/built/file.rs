//! Stages a built plugin, and publishes it to the plugin directory.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bytesize::ByteSize;
use jobq_queue::Digest;
use jobq_sandbox::plugins;
use serde::{Deserialize, Serialize};

use super::origin::{STAGING_DIR, is_built, record_component, staging_path};
use crate::commands::plugin::project::lock_dir;
use crate::exit::{Code, Failure};

/// A built plugin. The bundlers and `jobq plugin build` report their files in this form.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Built {
    /// The path in the plugin directory, relative to the current directory.
    pub(crate) file: PathBuf,
    bytes: u64,
    /// Whether the file is new, as opposed to being up to date.
    pub(crate) changed: bool,
    /// Where the new file is staged, unless `file` is already current. It has the same file name.
    #[serde(default, skip_serializing)]
    staged: Option<PathBuf>,
    /// The SHA-256 of the file, once it is known to load.
    #[serde(skip)]
    pub(crate) digest: Option<Digest>,
}

/// Waits until no other build is staging files in `plugin_dir`, and holds the lock until the returned file is dropped.
pub(crate) fn lock_staging(plugin_dir: &Path) -> anyhow::Result<File> {
    lock_dir(plugin_dir).with_context(|| format!("cannot lock `{}`", plugin_dir.display()))
}

impl Built {
    /// Parses the JSON report of a build.
    pub(crate) fn parse_all(report: &[u8]) -> anyhow::Result<Vec<Self>> {
        serde_json::from_slice(report).context("cannot read the report of the build")
    }

    /// Stages the compiler's `output` as the next version of the plugin `file`. Refuses to replace a file that a build
    /// hasn't written, because it may be the only copy.
    pub(crate) fn stage_component(output: &Path, file: PathBuf) -> anyhow::Result<Self> {
        let code = plugins::read(output).map_err(|error| Failure::new(Code::Problems, error.to_string()))?;
        let old_code = plugins::read(&file).ok();
        let changed = old_code.as_ref() != Some(&code);
        if changed && file.exists() && !is_built(&file) {
            let message = format!("`{}` wasn't built here, so it won't be replaced", file.display());
            return Err(Failure::new(Code::Conflict, message).hint("delete that file, or rename the handler").into());
        }

        let staged = staging_path(&file, "");
        let write = || {
            fs::create_dir_all(file.with_file_name(STAGING_DIR))?;
            if changed {
                fs::write(&staged, &code)?;
            }
            record_component(&file, old_code.as_deref(), &code)
        };
        write().with_context(|| format!("cannot write `{}`", staged.display()))?;
        Ok(Self { file, bytes: code.len() as u64, changed, staged: changed.then_some(staged), digest: None })
    }

    /// Returns where the file is until it is published.
    pub(crate) fn location(&self) -> &Path {
        self.staged.as_deref().unwrap_or(&self.file)
    }

    /// Moves the file to the plugin directory.
    pub(crate) fn publish(&self) -> anyhow::Result<()> {
        let Some(staged) = &self.staged else { return Ok(()) };
        fs::rename(staged, &self.file).with_context(|| format!("cannot write `{}`", self.file.display()))
    }

    /// Deletes the file, unless it is already in the plugin directory.
    pub(crate) fn discard(&self) {
        if let Some(staged) = &self.staged {
            // A file that stays behind is hidden, and the next build replaces it.
            _ = fs::remove_file(staged);
        }
    }

    pub(crate) fn summary(&self) -> String {
        let file = self.file.display();
        let size = ByteSize::b(self.bytes).display().si();
        if self.changed { format!("built {file} ({size})") } else { format!("{file} is up to date") }
    }
}
