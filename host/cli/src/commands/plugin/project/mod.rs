//! A plugin's source directory: creating it, recognising it and building it.

mod detect;
mod language;
mod outputs;
mod sdk;
mod sources;
pub(crate) mod template;
mod toolchain;
mod unpack;

use std::fs::{self, File};
use std::path::Path;

pub(crate) use self::detect::Project;
pub(crate) use self::language::Language;
pub(super) use self::outputs::Outputs;
pub(super) use self::sdk::refresh_sdk;
pub(crate) use self::sources::Sources;
pub(crate) use self::toolchain::{build_command, python_with, require, tools_cache};
pub(crate) use self::unpack::unpack;

/// The directory in a project where jobq keeps its own files.
pub(super) const STATE_DIR: &str = ".jobq";

/// Waits until no other build is running in `dir`, and holds the lock until the returned file is dropped.
pub(super) fn lock(dir: &Path) -> std::io::Result<File> {
    lock_dir(&dir.join(STATE_DIR))
}

/// Creates `dir` if necessary and locks it. The lock is released when the returned file is dropped.
pub(crate) fn lock_dir(dir: &Path) -> std::io::Result<File> {
    fs::create_dir_all(dir)?;
    let file = File::open(dir)?;
    file.lock()?;
    Ok(file)
}

/// Whether a file or directory with this name is hidden, or holds a tool's output.
fn is_generated(name: &std::ffi::OsStr) -> bool {
    name.to_str().is_some_and(|name| name.starts_with('.') || ["node_modules", "target", "__pycache__"].contains(&name))
}
