//! Syncs the plugin directory with the plugins pushed to the queue. The daemon then reloads the changed files as usual.
//!
//! Manually installed files are preserved. If a pushed plugin replaces such a file, a backup is kept and is restored
//! when the plugin is removed.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Digest, Fleet, JobType, PushedPlugin, StoreError, Timestamp};
use jobq_sandbox::plugins::{WASM, extensions};
use jobq_worker::Health;
use tokio::task::spawn_blocking;

use crate::pushed_file::PushedFile;

/// How often the queue is polled for changes.
const INTERVAL: Duration = Duration::from_secs(2);

/// The delay after a failed sync. It is long because each try downloads the plugin again.
const RETRY: Duration = Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
enum SyncError {
    #[error("the content of `{0}` is damaged; push it again")]
    Damaged(JobType),
    #[error("cannot {action} `{}`: {error}", file.display())]
    File { action: &'static str, file: PathBuf, error: io::Error },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

fn cannot(action: &'static str, file: &Path, error: io::Error) -> SyncError {
    SyncError::File { action, file: file.to_owned(), error }
}

/// Keeps `dir` in sync with the plugins that were pushed to the queue, until the task is aborted. A failed sync is
/// retried, and a repeated error is logged only once.
pub(crate) async fn run(store: Arc<dyn Fleet>, dir: PathBuf, health: Health) {
    let mut last_error = None;
    loop {
        let error = match store.pushed_plugins().await {
            Ok(pushed) => follow(&*store, &dir, pushed).await.err(),
            // The store itself logs that the database is unreachable, so don't log it again here.
            Err(StoreError::Unreachable(_)) => None,
            Err(error) => Some(error.into()),
        };
        if let Some(SyncError::Store(error)) = &error {
            health.give_up_if_damaged(error);
        }
        let error = error.map(|error| error.to_string());
        if let Some(error) = &error
            && last_error.as_ref() != Some(error)
        {
            tracing::warn!("cannot fetch pushed plugins: {error}");
        }
        tokio::time::sleep(if error.is_some() { RETRY } else { INTERVAL }).await;
        last_error = error;
    }
}

async fn follow(store: &dyn Fleet, dir: &Path, pushed: Vec<PushedPlugin>) -> Result<(), SyncError> {
    let dir = dir.to_owned();
    let compare = move || {
        let mut fetched = Fetched::read(dir);
        let removed = fetched.remove_others(&pushed);
        let new: Vec<PushedPlugin> = pushed.into_iter().filter(|plugin| !fetched.has(plugin)).collect();
        (fetched, new, removed)
    };
    // A plugin that can't be removed or installed doesn't block the others.
    let (mut fetched, new, mut first_error) = spawn_blocking(compare).await?;
    for plugin in new {
        let Some(content) = store.pushed_content(plugin.name.clone()).await? else { continue };
        let install = move || {
            let installed = fetched.install(&plugin, &content);
            (fetched, installed)
        };
        let installed;
        (fetched, installed) = spawn_blocking(install).await?;
        first_error = first_error.and(installed);
    }
    first_error
}

/// The plugins that were fetched into a directory, as recorded in its `.fetched` file.
struct Fetched {
    dir: PathBuf,
    plugins: BTreeMap<JobType, Installed>,
}

/// The pushed version that was written to a file.
struct Installed {
    digest: Digest,
    pushed_at: Timestamp,
    extension: &'static str,
}

impl Fetched {
    /// Reads the `.fetched` file. A malformed line is skipped, so its plugin counts as manually installed.
    fn read(dir: PathBuf) -> Self {
        let entry = |line: &str| {
            let mut words = line.split_whitespace();
            let name = words.next()?;
            let digest = words.next()?;
            let pushed_at = words.next()?;
            // jobq 0.1.0 wrote no extension.
            let extension = words.next().unwrap_or(WASM);
            let extension = extensions().find(|known| *known == extension)?;
            let mut bytes = [0; 32];
            hex::decode_to_slice(digest, &mut bytes).ok()?;
            let pushed_at = Timestamp::from_millis(pushed_at.parse().ok()?);
            Some((JobType::parse(name).ok()?, Installed { digest: Digest(bytes), pushed_at, extension }))
        };
        let text = fs::read(dir.join(".fetched")).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        Self { plugins: text.lines().filter_map(entry).collect(), dir }
    }

    fn write(&self) -> Result<(), SyncError> {
        let line = |(name, Installed { digest, pushed_at, extension }): (&JobType, &Installed)| {
            format!("{name} {digest} {} {extension}\n", pushed_at.as_millis())
        };
        put(&self.dir.join(".fetched"), self.plugins.iter().map(line).collect::<String>().as_bytes())
    }

    /// Returns whether this pushed version has been installed and its file still exists. The content isn't compared, so
    /// that a later manual change to the file isn't overwritten.
    fn has(&self, plugin: &PushedPlugin) -> bool {
        self.plugins.get(&plugin.name).is_some_and(|installed| {
            installed.digest == plugin.digest
                && installed.pushed_at == plugin.pushed_at
                && self.file(&plugin.name, installed.extension).exists()
        })
    }

    /// Writes the plugin's file. It also replaces the files that have its name and another extension, because one of
    /// them could otherwise keep serving the type.
    fn install(&mut self, plugin: &PushedPlugin, stored: &[u8]) -> Result<(), SyncError> {
        let name = &plugin.name;
        let PushedFile { extension, bytes } = PushedFile::decode(stored);
        if Digest::of(bytes) != plugin.digest {
            return Err(SyncError::Damaged(name.clone()));
        }
        for extension in extensions() {
            self.back_up_if_manual(name, extension)?;
        }
        put(&self.file(name, extension), bytes)?;
        for other in extensions().filter(|other| *other != extension) {
            remove(&self.file(name, other))?;
        }
        tracing::info!("fetched `{name}`, which was pushed by {}", plugin.pushed_by);
        self.plugins.insert(name.clone(), Installed { digest: plugin.digest, pushed_at: plugin.pushed_at, extension });
        self.write()
    }

    fn back_up_if_manual(&self, name: &JobType, extension: &str) -> Result<(), SyncError> {
        if self.is_ours(name, extension)? {
            return Ok(());
        }
        // The backup is a hard link instead of a rename, so that the plugin's file is never missing.
        let file = self.file(name, extension);
        let backup = self.replaced(name, extension);
        remove(&backup)?;
        fs::hard_link(&file, backup).map_err(|error| cannot("keep", &file, error))?;
        tracing::warn!("`{name}.{extension}` was added manually: it is replaced until the pushed plugin is removed");
        Ok(())
    }

    /// Uninstalls each fetched plugin that isn't in `pushed`, the list of plugins that the queue now holds.
    fn remove_others(&mut self, pushed: &[PushedPlugin]) -> Result<(), SyncError> {
        let is_removed = |name: &&JobType| pushed.iter().all(|plugin| plugin.name != **name);
        let removed: Vec<JobType> = self.plugins.keys().filter(is_removed).cloned().collect();
        let mut first_error = Ok(());
        for name in &removed {
            let result = self.remove(name);
            first_error = first_error.and(result);
        }
        first_error
    }

    fn remove(&mut self, name: &JobType) -> Result<(), SyncError> {
        // The fetched file goes last, so that a file is there to serve the type at every moment.
        let fetched = self.plugins.get(name).map_or(WASM, |installed| installed.extension);
        for extension in extensions().filter(|other| *other != fetched).chain([fetched]) {
            self.restore(name, extension)?;
        }
        self.plugins.remove(name);
        self.write()
    }

    /// Undoes what fetching has done to one file, unless the file has been changed manually since.
    fn restore(&self, name: &JobType, extension: &str) -> Result<(), SyncError> {
        let file = self.file(name, extension);
        let backup = self.replaced(name, extension);
        if !self.is_ours(name, extension)? {
            return remove(&backup);
        }
        match fs::rename(backup, &file) {
            Ok(()) => tracing::info!("`{name}` was removed from the queue: restored the previous file"),
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(cannot("restore", &file, error)),
            Err(_) if file.exists() => {
                remove(&file)?;
                tracing::info!("deleted `{name}.{extension}`: the plugin was removed from the queue");
            }
            Err(_) => {}
        }
        Ok(())
    }

    /// Returns whether a file can be replaced without loss: it is missing, or unchanged since it was fetched.
    fn is_ours(&self, name: &JobType, extension: &str) -> Result<bool, SyncError> {
        let file = self.file(name, extension);
        let installed = self.plugins.get(name).filter(|installed| installed.extension == extension);
        match fs::read(&file) {
            Ok(content) => Ok(installed.is_some_and(|installed| installed.digest == Digest::of(&content))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
            Err(error) => Err(cannot("read", &file, error)),
        }
    }

    fn file(&self, name: &JobType, extension: &str) -> PathBuf {
        self.dir.join(format!("{name}.{extension}"))
    }

    /// The backup path of a file that a pushed plugin has replaced.
    fn replaced(&self, name: &JobType, extension: &str) -> PathBuf {
        self.dir.join(format!(".{name}.{extension}.replaced"))
    }
}

fn remove(file: &Path) -> Result<(), SyncError> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(cannot("delete", file, error)),
        _ => Ok(()),
    }
}

/// Writes a file atomically.
fn put(file: &Path, content: &[u8]) -> Result<(), SyncError> {
    let write = || {
        let dir = file.parent().ok_or(ErrorKind::InvalidInput)?;
        fs::create_dir_all(dir)?;
        let mut temporary = tempfile::Builder::new().permissions(Permissions::from_mode(0o644)).tempfile_in(dir)?;
        temporary.write_all(content)?;
        temporary.persist(file).map(drop).map_err(io::Error::from)
    };
    write().map_err(|error| cannot("write", file, error))
}
