//! Copies the bundler from the binary to the user's cache, where all applications share it.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use sha2::{Digest, Sha256};

use crate::commands::plugin::project::template::{self, TemplateFile};
use crate::commands::plugin::project::{require, tools_cache};

/// Returns the command that runs the bundler, without its arguments.
pub(super) fn command() -> anyhow::Result<Command> {
    require("node", "install Node 20 or newer; a script in the plugin directory needs neither Node nor a build")?;
    let files = template::copy_all("guest-sdk/js/bundler/", "");
    let cache = tools_cache("the bundler")?;
    let dir = cache.join(format!("bundler-{}", fingerprint(&files)));
    if !dir.exists() {
        unpack(&files, &cache, &dir).with_context(|| format!("cannot write to `{}`", cache.display()))?;
    }

    let mut command = Command::new("node");
    command.arg(dir.join("build.js"));
    Ok(command)
}

/// Identifies a version of the bundler, so that several versions of jobq can share a cache.
fn fingerprint(files: &[TemplateFile]) -> String {
    let mut hasher = Sha256::new();
    for file in files {
        hasher.update(&file.path);
        hasher.update(&file.content);
    }
    hex::encode(&hasher.finalize()[..8])
}

/// Creates `dir` with all of its files at once.
fn unpack(files: &[TemplateFile], cache: &Path, dir: &Path) -> std::io::Result<()> {
    fs::create_dir_all(cache)?;
    let temporary = tempfile::tempdir_in(cache)?;
    let staging = temporary.path().join("bundler");
    for file in files {
        file.write_below(&staging)?;
    }
    match fs::rename(&staging, dir) {
        // Another build has unpacked the same files in the meantime.
        Err(_) if dir.exists() => Ok(()),
        renamed => renamed,
    }
}
