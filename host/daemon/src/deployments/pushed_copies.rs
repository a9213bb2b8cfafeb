//! Removes the copies of pushed plugins that jobq 0.1.0 downloaded into the plugin directory.
//!
//! Those plugins have become deployments. A file takes precedence over a deployment, so a copy would otherwise keep its
//! type from ever being updated. The file `.fetched` lists the copies, one per line, as `NAME DIGEST TIME [EXTENSION]`.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use jobq_queue::{Digest, JobType, Store, StoreError};
use jobq_sandbox::plugins::{PluginOptions, WASM, extensions};

/// Removes the copies in `options.dir`. A copy that has been changed since is kept, and so is one that a `plugin`
/// setting names. A failure to change the directory is only logged.
pub(crate) async fn retire_pushed_copies(options: &PluginOptions, store: &dyn Store) -> Result<(), StoreError> {
    let list = options.dir.join(".fetched");
    let Ok(text) = fs::read_to_string(&list) else { return Ok(()) };

    let mut is_complete = true;
    for copy in text.lines().filter_map(PushedCopy::parse) {
        let file = copy.file();
        if options.types.values().any(|of_type| of_type.file.as_ref() == Some(&file)) {
            tracing::warn!("`{file}` is kept as an ordinary plugin, because a `plugin` setting names it");
            continue;
        }
        let is_deployed = !store.deployed_versions(copy.name.clone()).await?.is_empty();
        if let Err(error) = copy.retire(&options.dir, is_deployed) {
            tracing::warn!("cannot remove `{file}`, which hides the deployment of `{}`: {error}", copy.name);
            is_complete = false;
        }
    }
    if is_complete {
        _ = fs::remove_file(list);
    }
    Ok(())
}

struct PushedCopy<'a> {
    name: JobType,
    digest: &'a str,
    extension: &'a str,
}

impl<'a> PushedCopy<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let mut words = line.split_whitespace();
        let name = JobType::parse(words.next()?).ok()?;
        let digest = words.next()?;
        let extension = words.nth(1).unwrap_or(WASM);
        if !extensions().any(|known| known == extension) {
            return None;
        }
        Some(Self { name, digest, extension })
    }

    fn file(&self) -> String {
        format!("{}.{}", self.name, self.extension)
    }

    fn retire(&self, dir: &Path, is_deployed: bool) -> io::Result<()> {
        let path = dir.join(self.file());
        match fs::read(&path) {
            Ok(content) if Digest::of(&content).to_string() == self.digest => fs::remove_file(&path)?,
            Ok(_) => return Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            Err(error) => return Err(error),
        }
        if is_deployed {
            // A file that the copy had replaced stays hidden. Restoring it would put older code into service.
            tracing::info!("removed the downloaded copy `{}`; its type now runs as a deployment", self.file());
            return Ok(());
        }

        // The plugin was removed from the queue while this daemon wasn't running.
        for extension in extensions() {
            let file = format!("{}.{extension}", self.name);
            match fs::rename(dir.join(format!(".{file}.replaced")), dir.join(&file)) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}
