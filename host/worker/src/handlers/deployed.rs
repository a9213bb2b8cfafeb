//! The interface between a pool and the code that turns a stored deployment into a handler.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::{Deployment, StoreError};
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::Version;
use thiserror::Error;

use crate::JobTypeOptions;

/// Loads the handlers that are deployed to the queue. A pool calls it when a type has due jobs.
#[async_trait]
pub trait DeploymentLoader: Send + Sync + 'static {
    /// Loads `deployment` under the current settings.
    ///
    /// # Errors
    ///
    /// See [`LoadFailure`].
    async fn load(&self, deployment: &Deployment) -> Result<LoadedDeployment, LoadFailure>;

    /// Returns the options of a `deployment` that has no code, under the current settings.
    ///
    /// # Errors
    ///
    /// Says why its jobs can't be given to external workers.
    fn external_options(&self, deployment: &Deployment) -> Result<JobTypeOptions, String>;

    /// Returns the `start_within` of `deployment` under the current settings, even if its jobs can't run now, as when
    /// its tenant is suspended. Returns `None` if it has none, or if its settings are invalid.
    fn start_within(&self, deployment: &Deployment) -> Option<Duration>;
}

/// Why a deployment wasn't loaded.
#[derive(Debug, Error)]
pub enum LoadFailure {
    /// It can't run on this daemon, for this reason.
    #[error("{0}")]
    Unusable(String),
    /// Its code couldn't be read. The pool tries again.
    #[error(transparent)]
    Store(StoreError),
}

/// A deployment that can run.
pub struct LoadedDeployment {
    /// The sandbox that its code was compiled for.
    pub sandbox: Arc<Sandbox>,
    /// Its code.
    pub version: Arc<Version>,
    /// Its limits, grants and secrets.
    pub options: JobTypeOptions,
}
