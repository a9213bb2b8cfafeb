//! Copies the sources of a build tool from the binary to the user's cache, where all projects share them.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use sha2::{Digest, Sha256};

use super::template::TemplateFile;
use super::toolchain::tools_cache;

/// Returns a directory that has `files`. Its name starts with `tool`.
pub(crate) fn unpack(tool: &str, files: &[TemplateFile]) -> anyhow::Result<PathBuf> {
    let cache = tools_cache(&format!("the {tool}"))?;
    let dir = cache.join(format!("{tool}-{}", fingerprint(files)));
    if !dir.exists() {
        create(files, &cache, &dir).with_context(|| format!("cannot write to `{}`", cache.display()))?;
    }
    Ok(dir)
}

/// Identifies a version of a tool, so that several versions of jobq can share a cache.
fn fingerprint(files: &[TemplateFile]) -> String {
    let mut hasher = Sha256::new();
    for file in files {
        hasher.update(&file.path);
        hasher.update(&file.content);
    }
    hex::encode(&hasher.finalize()[..8])
}

/// Creates `dir` with all of its files at once.
fn create(files: &[TemplateFile], cache: &Path, dir: &Path) -> std::io::Result<()> {
    fs::create_dir_all(cache)?;
    let temporary = tempfile::tempdir_in(cache)?;
    let staging = temporary.path().join("tool");
    for file in files {
        file.write_below(&staging)?;
    }
    match fs::rename(&staging, dir) {
        // Another build has unpacked the same files in the meantime.
        Err(_) if dir.exists() => Ok(()),
        renamed => renamed,
    }
}
