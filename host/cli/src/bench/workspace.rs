//! A temporary directory for one benchmark, deleted afterwards, also after Ctrl-C.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use tokio::signal::unix::{SignalKind, signal};

use super::error::BenchError;

/// How long to wait for remaining tasks after the benchmark has ended.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs `work` in a fresh directory below `dir`, on a multi-threaded runtime, until it ends or a signal arrives.
///
/// # Errors
/// Fails if `work` fails, if a signal interrupts it, or if the directory can't be created or deleted.
pub(crate) fn in_workspace<T, W>(dir: &Path, work: impl FnOnce(PathBuf) -> W) -> anyhow::Result<T>
where
    W: Future<Output = anyhow::Result<T>>,
{
    let workspace = tempfile::Builder::new().prefix(".jobq-bench-").tempdir_in(dir);
    let workspace = workspace.map_err(|source| BenchError::NoWorkspace { dir: dir.to_owned(), source })?;

    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.context("cannot start the runtime")?;
    let done = runtime.block_on(until_interrupted(work(workspace.path().to_owned())));
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);

    let shown = workspace.path().display().to_string();
    let deleted = workspace.close();
    let result = done?;
    deleted.with_context(|| format!("cannot delete `{shown}`"))?;
    Ok(result)
}

pub(super) fn subdirectory(parent: &Path, name: &str) -> anyhow::Result<PathBuf> {
    let dir = parent.join(name);
    std::fs::create_dir_all(&dir).with_context(|| format!("cannot create `{}`", dir.display()))?;
    Ok(dir)
}

async fn until_interrupted<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        done = work => done,
        _ = interrupt.recv() => Err(BenchError::Interrupted.into()),
        _ = terminate.recv() => Err(BenchError::Interrupted.into()),
    }
}
