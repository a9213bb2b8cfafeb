//! A bundler's report of one handler.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bytesize::ByteSize;
use jobq_queue::Digest;
use serde::{Deserialize, Serialize};

use crate::commands::plugin::project::lock_dir;

/// This is also the JSON output of `jobq plugin build`.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Bundle {
    /// The path of the script in the plugin directory, relative to the current directory.
    pub(crate) file: PathBuf,
    bytes: u64,
    /// Whether the bundle is new, as opposed to being up to date.
    pub(crate) changed: bool,
    /// Where the new bundle waits, if the bundler hasn't replaced `file` itself. It has the same file name.
    #[serde(default, skip_serializing)]
    staged: Option<PathBuf>,
    /// The SHA-256 of the bundle, once it is known to load.
    #[serde(skip)]
    pub(crate) digest: Option<Digest>,
}

/// Waits until no other build is staging bundles in `plugin_dir`, and holds the lock until the returned file is dropped.
pub(crate) fn lock_staging(plugin_dir: &Path) -> anyhow::Result<File> {
    lock_dir(plugin_dir).with_context(|| format!("cannot lock `{}`", plugin_dir.display()))
}

impl Bundle {
    /// Parses a bundler's stdout.
    pub(crate) fn parse_all(report: &[u8]) -> anyhow::Result<Vec<Self>> {
        serde_json::from_slice(report).context("cannot read the bundler's report")
    }

    /// Returns where the bundle is until it is published.
    pub(crate) fn location(&self) -> &Path {
        self.staged.as_deref().unwrap_or(&self.file)
    }

    /// Moves the bundle to the plugin directory in one step, so that a daemon never reads half of it.
    pub(crate) fn publish(&self) -> anyhow::Result<()> {
        let Some(staged) = &self.staged else { return Ok(()) };
        fs::rename(staged, &self.file).with_context(|| format!("cannot write `{}`", self.file.display()))
    }

    /// Deletes the bundle, unless it is already in the plugin directory.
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
