//! The interface between a pool and the code that handles its jobs.
//!
//! The daemon uses [`PluginHandlers`]. An application that embeds the queue can use its own functions:
//! [`NativeHandlers`](crate::NativeHandlers).

pub(crate) mod deployed;
pub(crate) mod job_error;
pub(crate) mod native;
pub(crate) mod native_job;
mod native_steps;

use std::sync::Arc;

use async_trait::async_trait;
use jobq_queue::{Digest, PluginReport, PluginSource, PluginState};
use jobq_sandbox::plugins::{Entry, Registry, State, Version};
use jobq_sandbox::{AttemptHandle, AttemptReport, Call, Grants, Limits, Sandbox, Services};
use tokio::sync::watch;

use self::deployed::DeploymentLoader;
use crate::PluginFiles;

/// The handlers of all job types. The set can change while the pool runs.
pub trait Handlers: Send + Sync + 'static {
    /// Returns the types that currently have a handler. Only jobs of these types are claimed.
    fn serving(&self) -> Vec<String>;

    /// Returns the handler for `job_type`. A running attempt keeps the handler that it started with.
    fn current(&self, job_type: &str) -> Option<Arc<dyn Handler>>;

    /// Returns whether `job_type` has a handler here, even one that doesn't load. A deployment never serves such a type.
    fn has_file(&self, job_type: &str) -> bool {
        self.current(job_type).is_some()
    }

    /// Returns a receiver that is notified whenever the results of the other methods may have changed.
    fn changes(&self) -> watch::Receiver<u64>;

    /// Returns the state of each type's plugin, for `jobq plugin list`.
    fn report(&self) -> Vec<PluginReport>;

    /// Returns what loads the handlers that are deployed to the queue. By default, the pool runs none of them.
    fn deployment_loader(&self) -> Option<Arc<dyn DeploymentLoader>> {
        None
    }
}

impl PluginFiles for dyn Handlers {
    fn has_file(&self, job_type: &str) -> bool {
        Handlers::has_file(self, job_type)
    }
}

/// The code that handles one job type.
#[async_trait]
pub trait Handler: Send + Sync {
    /// Runs one attempt within `limits`. Its logs and progress go to `handle`, which can also stop it.
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport;

    /// The digest of its plugin file or its deployment, or `None` for a function.
    fn digest(&self) -> Option<Digest>;
}

/// The plugins of a directory, which run in the sandbox.
pub struct PluginHandlers {
    sandbox: Arc<Sandbox>,
    registry: Arc<Registry>,
    deployment_loader: Option<Arc<dyn DeploymentLoader>>,
}

impl PluginHandlers {
    /// Creates the handlers. `sandbox` must be the one that `registry` compiles for.
    pub fn new(sandbox: Arc<Sandbox>, registry: Arc<Registry>) -> Self {
        Self { sandbox, registry, deployment_loader: None }
    }

    /// Also serves the types that are deployed to the queue.
    #[must_use]
    pub fn with_deployments(self, loader: Arc<dyn DeploymentLoader>) -> Self {
        Self { deployment_loader: Some(loader), ..self }
    }

    /// Returns the sandbox that attempts run in.
    pub fn sandbox(&self) -> &Arc<Sandbox> {
        &self.sandbox
    }
}

impl Handlers for PluginHandlers {
    fn serving(&self) -> Vec<String> {
        self.registry.serving()
    }

    fn current(&self, job_type: &str) -> Option<Arc<dyn Handler>> {
        let version = self.registry.current(job_type)?;
        let digest = Digest(version.digest());
        Some(Arc::new(Plugin { sandbox: self.sandbox.clone(), version, digest }))
    }

    fn has_file(&self, job_type: &str) -> bool {
        self.registry.has_file(job_type)
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.registry.changes()
    }

    fn report(&self) -> Vec<PluginReport> {
        self.registry.entries().into_iter().map(|(job_type, entry)| report(job_type, &entry)).collect()
    }

    fn deployment_loader(&self) -> Option<Arc<dyn DeploymentLoader>> {
        self.deployment_loader.clone()
    }
}

pub(crate) struct Plugin {
    pub(crate) sandbox: Arc<Sandbox>,
    pub(crate) version: Arc<Version>,
    pub(crate) digest: Digest,
}

#[async_trait]
impl Handler for Plugin {
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        self.sandbox.run(self.version.start(&call.job_type), call, limits, grants, handle, services).await
    }

    fn digest(&self) -> Option<Digest> {
        Some(self.digest)
    }
}

fn report(job_type: String, entry: &Entry) -> PluginReport {
    let (state, reason) = match &entry.state {
        State::Compiling => (PluginState::Compiling, None),
        State::Serving => (PluginState::Serving, None),
        State::Held(reason) => (PluginState::Held, Some(reason.clone())),
        State::Refused(reason) => (PluginState::Refused, Some(reason.clone())),
        State::Broken(reason) => (PluginState::Broken, Some(reason.clone())),
        State::Missing => (PluginState::Missing, None),
    };
    PluginReport {
        source: PluginSource::File(entry.file.clone()),
        state,
        digest: entry.version.as_ref().map(|version| hex::encode(version.digest())),
        reason,
        since: entry.since.into(),
        attempts: entry.version.as_ref().map_or(0, |version| version.attempts(&job_type)),
        job_type,
    }
}
