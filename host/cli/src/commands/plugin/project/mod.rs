//! What the builds of all languages share: templates, toolchains, and noticing that sources have changed.

mod language;
mod sources;
pub(crate) mod template;
mod toolchain;
mod unpack;

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jobq_config::TextFile;

pub(crate) use self::language::Language;
pub(crate) use self::sources::{Sources, Stamp};
pub(crate) use self::toolchain::{
    add_rust_target, command, go_command, make_command, python_with, require, tools_cache,
};
pub(crate) use self::unpack::unpack;

/// The directory in a project where jobq keeps its own files.
pub(super) const STATE_DIR: &str = ".jobq";

/// The maximum size of a project's file that jobq reads itself.
const MAX_SOURCE_BYTES: usize = 64 << 20;

/// Creates the directory for jobq's own files in `root`. Git ignores it, because `root` is the user's.
pub(super) fn state_dir(root: &Path) -> anyhow::Result<PathBuf> {
    let dir = root.join(STATE_DIR);
    let created = fs::create_dir_all(&dir).and_then(|()| fs::write(dir.join(".gitignore"), "*\n"));
    created.with_context(|| format!("cannot write to `{}`", dir.display()))?;
    Ok(dir)
}

/// Appends the `patterns` that the `.gitignore` in `dir` lacks, and creates the file if necessary. Returns whether it has
/// written anything.
pub(crate) fn ignore_in_git(dir: &Path, patterns: &[&str]) -> anyhow::Result<bool> {
    let file = dir.join(".gitignore");
    let mut text = read_gitignore(&file).with_context(|| format!("cannot read `{}`", file.display()))?;
    let has = |pattern: &str| text.split(|byte| *byte == b'\n').any(|line| line.trim_ascii_end() == pattern.as_bytes());
    let missing: Vec<&str> = patterns.iter().copied().filter(|pattern| !has(pattern)).collect();
    if missing.is_empty() {
        return Ok(false);
    }
    if !text.is_empty() && !text.ends_with(b"\n") {
        text.push(b'\n');
    }
    for pattern in missing {
        text.extend(format!("{pattern}\n").bytes());
    }
    fs::write(&file, text).with_context(|| format!("cannot write `{}`", file.display()))?;
    Ok(true)
}

/// Reads a `.gitignore`, which may be missing. It isn't decoded, because Git compares its bytes.
pub(super) fn read_gitignore(file: &Path) -> io::Result<Vec<u8>> {
    match fs::metadata(file) {
        Ok(metadata) if metadata.is_file() && metadata.len() <= MAX_SOURCE_BYTES as u64 => fs::read(file),
        Ok(_) => Err(io::Error::other("it is not a regular file of at most 64 MiB")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Reads a project's manifest, or one of its source files.
pub(super) fn read_source(file: &Path) -> io::Result<TextFile> {
    TextFile::read(file, MAX_SOURCE_BYTES)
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
