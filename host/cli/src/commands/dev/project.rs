//! Builds a plugin project, and deploys its plugin.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;

use super::processes::Processes;
use crate::commands::plugin::build::Built;
use crate::print::output::print_stderr;

/// Runs `jobq plugin build` as a child process, so that `processes` can stop it. The child reports its own errors.
pub(super) fn build_and_deploy(dir: &Path, plugin_dir: &Path, processes: &Processes) -> anyhow::Result<()> {
    let mut command = Command::new(std::env::current_exe().context("cannot find the jobq executable")?);
    command.args(["plugin", "build", "--output", "json"]).arg(dir);
    let Some(output) = processes.run(&mut command)? else { return Ok(()) };
    if !output.status.success() {
        return Ok(());
    }

    let built: Built = serde_json::from_slice(&output.stdout).context("cannot read the report of the build")?;
    // The daemon ignores hidden files, so it never reads half of the copy.
    let hidden = plugin_dir.join(format!(".{}.tmp", built.file));
    fs::create_dir_all(plugin_dir)
        .and_then(|()| fs::copy(dir.join(&built.file), &hidden))
        .and_then(|_| fs::rename(&hidden, plugin_dir.join(&built.file)))
        .with_context(|| format!("cannot copy `{}` to `{}`", built.file, plugin_dir.display()))?;
    print_stderr(built.summary());
    Ok(())
}
