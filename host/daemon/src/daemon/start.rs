//! The parts of startup that can fail: opening the queue and setting up the sandbox.

use std::sync::Arc;
use std::time::Duration;

use jobq_config::Settings;
use jobq_hosting::SecretKeyError;
use jobq_queue::{OpenError, OpenMode, Store, StoreError};
use jobq_sandbox::EngineError;
use jobq_sandbox::plugins::{Approvals, Compiler, Registry};
use jobq_worker::PluginHandlers;
use thiserror::Error;
use tokio::task::spawn_blocking;

/// The delay between attempts to reach the database server.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Why a daemon cannot start.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartError {
    /// The queue cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The queue cannot be read, or the indexes for `queue.indexed_tags` cannot be built.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The WebAssembly engine cannot be created.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// The plugin registry cannot start.
    #[error(transparent)]
    Registry(#[from] std::io::Error),
    /// The key for the secrets of deployments is invalid.
    #[error(transparent)]
    SecretKey(#[from] SecretKeyError),
    /// The `OTEL_*` variables cannot be used.
    #[cfg(feature = "otlp")]
    #[error(transparent)]
    Otlp(#[from] crate::otlp::OtlpError),
}

/// Opens the queue, creating or migrating its tables and tag indexes.
///
/// With `wait_for_server`, an unreachable database server is retried every second until the future is dropped.
///
/// # Errors
///
/// Returns [`StartError::Open`] or [`StartError::Store`].
pub async fn open_queue(settings: &Settings, wait_for_server: bool) -> Result<Arc<dyn Store>, StartError> {
    let mut is_first = true;
    let store = loop {
        let backend = settings.store_options(None);
        let opened = spawn_blocking(|| jobq_queue::open(backend, OpenMode::Create)).await;
        match opened.map_err(|error| OpenError::Failed(format!("opening the database failed: {error}")))? {
            Err(error @ OpenError::Unreachable(_)) if wait_for_server => {
                if std::mem::take(&mut is_first) {
                    tracing::warn!("{error}; retrying until it is reachable");
                }
            }
            opened => break opened?,
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
    };
    store.index_tags(settings.queue.indexed_tags.clone()).await?;
    Ok(store)
}

/// Creates a sandbox sized for `settings`, and starts loading its plugins into it in the background.
///
/// # Errors
///
/// Returns [`StartError::Engine`] or [`StartError::Registry`].
pub fn start_plugins(
    settings: &Settings,
    compiler: Compiler,
    approvals: Approvals,
) -> Result<(PluginHandlers, Arc<Registry>), StartError> {
    let sandbox = Arc::new(settings.sandbox(settings.worker.concurrency.get())?);
    let registry = Registry::start_with(settings.plugins.clone(), sandbox.clone(), compiler, approvals)?;
    Ok((PluginHandlers::new(sandbox, registry.clone()), registry))
}
