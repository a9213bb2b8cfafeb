//! What the builds of all languages share: templates, toolchains, and noticing that sources have changed.

mod language;
mod sources;
pub(crate) mod template;
mod toolchain;
mod unpack;

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Context as _;

pub(crate) use self::language::Language;
pub(crate) use self::sources::{Sources, Stamp};
pub(crate) use self::toolchain::{
    add_rust_target, command, go_command, make_command, python_with, require, tools_cache,
};
pub(crate) use self::unpack::unpack;

/// The directory in a project where jobq keeps its own files.
pub(super) const STATE_DIR: &str = ".jobq";

/// Creates the directory for jobq's own files in `root`. It hides itself from Git, because `root` is the user's.
pub(super) fn state_dir(root: &Path) -> anyhow::Result<PathBuf> {
    let dir = root.join(STATE_DIR);
    let created = fs::create_dir_all(&dir).and_then(|()| fs::write(dir.join(".gitignore"), "*\n"));
    created.with_context(|| format!("cannot write to `{}`", dir.display()))?;
    Ok(dir)
}

/// Creates `dir` if necessary and locks it. The lock is released when the returned file is dropped.
pub(crate) fn lock_dir(dir: &Path) -> std::io::Result<File> {
    fs::create_dir_all(dir)?;
    let file = File::open(dir)?;
    file.lock()?;
    Ok(file)
}

/// Whether a file or directory with this name is hidden, or holds a tool's output.
pub(super) fn is_generated(name: &std::ffi::OsStr) -> bool {
    name.to_str().is_some_and(|name| name.starts_with('.') || ["node_modules", "target", "__pycache__"].contains(&name))
}
