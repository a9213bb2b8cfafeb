//! The bundler and the worker of a Python application.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::Context as _;
use jobq_config::{Database, Settings};

use crate::commands::plugin::project::{python_with, template, unpack};

/// Returns the command that runs `guest-sdk/python/bundler/`, without the directories that it takes as arguments.
pub(super) fn bundler(settings: &Settings) -> anyhow::Result<Command> {
    let mut files = template::copy_all("guest-sdk/python/bundler/", "");
    files.extend(template::copy_all("guest-sdk/python/engine/packages.txt", "packages.txt"));
    let dir = unpack("python-bundler", &files)?;

    let mut command = python_with(&template::tools("guest-sdk/python"))?;
    // `-I` keeps the application's modules from taking the place of the bundler's.
    command.arg("-I").arg(dir);
    command.arg("--jobq").arg(std::env::current_exe().context("cannot find the jobq executable")?);
    command.arg("--code-cache").arg(&settings.plugins.cache.dir);
    if let Some(file) = &settings.file {
        command.arg("--settings").arg(file);
    }
    if let Database::File(file) = &settings.queue.database {
        command.arg("--database").arg(file);
    }
    for path in private_paths(settings) {
        command.arg("--private").arg(path);
    }
    Ok(command)
}

/// Returns the directories of the daemon, and those that handlers write. No bundle may contain them.
fn private_paths(settings: &Settings) -> Vec<&Path> {
    let types = settings.plugins.types.keys().map(|name| settings.resolve(name.as_str()).options);
    let writable = types.flat_map(|options| &options.grants.dirs).filter(|grant| grant.write);
    let mut paths: Vec<&Path> = writable.map(|grant| grant.host.as_path()).collect();
    paths.push(&settings.plugins.dir);
    paths.push(&settings.plugins.cache.dir);
    paths
}

/// Returns the application's interpreter: that of its virtual environment, or else the one on the `PATH`.
pub(super) fn interpreter(root: &Path) -> PathBuf {
    virtual_environment(root).map_or_else(|| "python3".into(), |dir| dir.join("bin/python"))
}

/// Whether `interpreter` can import the package `jobq`.
pub(super) fn has_sdk(interpreter: &Path) -> bool {
    let mut command = Command::new(interpreter);
    // `-P` keeps a directory named `jobq` from being taken for the package.
    command.args(["-P", "-c", "import importlib.util; assert importlib.util.find_spec('jobq')"]);
    command.stdin(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

/// Returns the directories that change when a package is installed.
pub(super) fn package_dirs(root: &Path) -> Vec<PathBuf> {
    let Some(environment) = virtual_environment(root) else { return Vec::new() };
    let versions = fs::read_dir(environment.join("lib")).into_iter().flatten().flatten();
    versions.map(|version| version.path().join("site-packages")).collect()
}

/// Returns the active environment, or else the nearest `.venv`.
fn virtual_environment(root: &Path) -> Option<PathBuf> {
    let active = env::var_os("VIRTUAL_ENV").map(PathBuf::from);
    let nearest = root.ancestors().map(|dir| dir.join(".venv"));
    active.into_iter().chain(nearest).find(|dir| dir.join("bin/python").exists())
}
