//! What daemons call to coordinate with each other.

use async_trait::async_trait;

use crate::{Daemon, Digest, JobType, PushedPlugin, Refund, StoreError, VersionRecord, WorkerName};

/// Tracks the daemons on a queue and the plugin versions that they serve.
#[async_trait]
pub trait Fleet: Send + Sync + 'static {
    /// Registers a worker before its first claim, so that its death can be proved, if the backend supports that.
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        _ = worker;
        Ok(())
    }

    /// Writes what a daemon is and serves, for the command line to read. Replaces its previous report.
    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError>;

    /// Undoes [`announce`](Self::announce) and [`register`](Self::register).
    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError>;

    /// The latest reports of the daemons on this queue, without those that are proved dead.
    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError>;

    /// Asks a daemon to claim no more jobs, or to claim again. Returns whether it has announced itself.
    async fn set_quiet(&self, worker: &WorkerName, quiet: bool) -> Result<bool, StoreError>;

    /// Whether a daemon was asked to claim no more jobs. Cheap.
    async fn is_quiet(&self, worker: &WorkerName) -> Result<bool, StoreError>;

    /// The plugin versions of all types, the latest 20 of each. Cheap.
    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError>;

    /// Notes that this is the newest version of a type. If it isn't known, it is on trial from now on.
    async fn activate_version(&self, job_type: JobType, digest: Digest) -> Result<(), StoreError>;

    /// Gives back the attempts that a quarantined version has spent: failed and dead jobs that it left are pending again, at
    /// their old position. The attempts of jobs that are running are left for a later call.
    async fn refund_attempts(&self, job_type: JobType, digest: Digest) -> Result<Refund, StoreError>;

    /// Puts the newest version of a type on trial again and returns it, if it is quarantined.
    async fn release_version(&self, job_type: JobType) -> Result<Option<Digest>, StoreError>;

    /// Keeps a plugin for the daemons that fetch theirs from the queue, in the place of the one with this name.
    async fn push_plugin(&self, name: JobType, digest: Digest, content: Vec<u8>) -> Result<(), StoreError>;

    /// Removes one. Returns whether it was there.
    async fn remove_plugin(&self, name: JobType) -> Result<bool, StoreError>;

    /// The plugins that are kept, by name.
    async fn pushed_plugins(&self) -> Result<Vec<PushedPlugin>, StoreError>;

    /// The content of one.
    async fn pushed_content(&self, name: JobType) -> Result<Option<Vec<u8>>, StoreError>;
}
