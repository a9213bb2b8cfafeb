//! The bundler and the SDK of a Python application.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use jobq_daemon::config::Settings;

use super::sdk_copy;
use crate::commands::plugin::project::{python_with, template, unpack};
use crate::print::output::print_stderr;

pub(super) const MANIFEST: &str = "pyproject.toml";

/// The directory of the SDK's package, relative to the application.
const SDK_DIR: &str = ".jobq/python-sdk";

/// Returns the command that runs `guest-sdk/python/bundler/`, without the directories that it takes as arguments.
pub(super) fn bundler(settings: &Settings) -> anyhow::Result<Command> {
    let mut files = template::copy_all("guest-sdk/python/bundler/", "");
    files.extend(template::copy_all("engines/python/packages.txt", "packages.txt"));
    let dir = unpack("python-bundler", &files)?;

    let mut command = python_with(&template::tools("guest-sdk/python"))?;
    // `-I` keeps the application's modules from taking the place of the bundler's.
    command.arg("-I").arg(dir);
    command.arg("--jobq").arg(std::env::current_exe().context("cannot find the jobq executable")?);
    command.arg("--code-cache").arg(&settings.plugins.cache.dir);
    if let Some(file) = &settings.file {
        command.arg("--settings").arg(file);
    }
    for path in private_paths(settings) {
        command.arg("--private").arg(path);
    }
    Ok(command)
}

/// Returns the directories of the daemon, and those that handlers write. No bundle may contain them.
fn private_paths(settings: &Settings) -> Vec<&Path> {
    let types = settings.plugins.types.keys().map(|name| settings.worker.job_types.of(name.as_str()));
    let writable = types.flat_map(|options| &options.grants.dirs).filter(|grant| grant.write);
    let mut paths: Vec<&Path> = writable.map(|grant| grant.host.as_path()).collect();
    paths.push(&settings.plugins.dir);
    paths.push(&settings.plugins.cache.dir);
    paths
}

/// Writes the SDK's package below `root`. Only the user knows which environment to install it in.
pub(super) fn install_sdk(root: &Path) -> anyhow::Result<()> {
    let written = sdk_copy::write(root, "guest-sdk/python/sdk/", SDK_DIR);
    let is_new = written.with_context(|| format!("cannot write the SDK to `{}`", root.join(SDK_DIR).display()))?;
    if is_new {
        print_stderr(format!(
            "note: to import `jobq` in tests and editors, run `pip install --editable {SDK_DIR}`\n  \
             or `uv add --dev --editable {SDK_DIR}`"
        ));
    }
    Ok(())
}
