//! The operations that daemons use to coordinate with each other.

use async_trait::async_trait;

use crate::{Daemon, DaemonRequests, Digest, JobType, StoreError, VersionRecord, WorkerName};

/// Tracks the daemons on a queue and the plugin versions that they serve.
#[async_trait]
pub trait Fleet: Send + Sync + 'static {
    /// Registers a worker before its first claim, so that its death can be detected if the backend supports that.
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        _ = worker;
        Ok(())
    }

    /// Publishes a daemon's status and the types that it serves, replacing its previous report.
    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError>;

    /// Like [`announce`](Self::announce), but writes only what differs from the `previous` report. If nothing does, and
    /// the backend supports it, this doesn't wake processes that are waiting for changes.
    async fn announce_again(&self, daemon: Daemon, previous: Daemon) -> Result<(), StoreError> {
        _ = previous;
        self.announce(daemon).await
    }

    /// Undoes [`announce`](Self::announce) and [`register`](Self::register).
    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError>;

    /// Returns the latest report of each daemon, except those known to be dead.
    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError>;

    /// Asks a daemon to stop or resume claiming jobs. Returns whether the daemon has announced itself.
    async fn set_daemon_paused(&self, worker: &WorkerName, paused: bool) -> Result<bool, StoreError>;

    /// Asks a daemon to reload its settings. Returns the number of the request, counted from 1, or `None` if the daemon
    /// hasn't announced itself. The daemon answers in its [report](crate::SettingsReport).
    async fn request_reload(&self, worker: &WorkerName) -> Result<Option<u64>, StoreError>;

    /// Returns what operators have asked of a daemon. Cheap to call.
    async fn daemon_requests(&self, worker: &WorkerName) -> Result<DaemonRequests, StoreError>;

    /// Returns the latest 20 plugin versions of each type.
    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError>;

    /// Records each digest as the newest version of its type, unless it already is. A type may occur only once.
    async fn activate_versions(&self, versions: Vec<(JobType, Digest)>) -> Result<(), StoreError>;
}
