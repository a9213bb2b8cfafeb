//! [`Fleet`] for both databases.

use async_trait::async_trait;
use tokio::task::spawn_blocking;

use super::backend::{BatchOrder, Engine};
use crate::ops::fleet::{daemons, versions};
use crate::ops::lifecycle::rescue;
use crate::sql::Tx;
use crate::{Daemon, DaemonRequests, Digest, Fleet, JobType, StoreError, VersionRecord, WorkerName};

#[async_trait]
impl<E: Engine> Fleet for E {
    async fn register(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let workers = self.workers().clone();
        let name = worker.clone();
        let registered = spawn_blocking(move || workers.register(name.as_str())).await;
        if let Err(error) = registered.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(
                "cannot create this daemon's worker file, so if it is killed, its jobs will wait for their leases to \
                 expire ({error})"
            );
        }
        Ok(())
    }

    async fn announce(&self, daemon: Daemon) -> Result<(), StoreError> {
        let session_key = self.session_key();
        self.write(BatchOrder::First, async move |tx| daemons::announce(tx, &daemon, session_key).await).await
    }

    async fn announce_again(&self, daemon: Daemon, previous: Daemon) -> Result<(), StoreError> {
        let session_key = self.session_key();
        let is_unchanged = previous == Daemon { seen_at: previous.seen_at, ..daemon.clone() };
        let write = async move |tx: &dyn Tx| daemons::announce_again(tx, &daemon, &previous, session_key).await;
        if is_unchanged { self.write_unnoticed(write).await } else { self.write(BatchOrder::First, write).await }
    }

    async fn retire(&self, worker: &WorkerName) -> Result<(), StoreError> {
        let name = worker.clone();
        let write = self.write(BatchOrder::First, async move |tx| {
            daemons::retire(tx, name.as_str()).await?;
            rescue::holds_jobs(tx, name.as_str()).await
        });
        let holds_jobs = write.await?;

        // A worker that still holds leases keeps its lock file. When this process exits, the file is unlocked. Another
        // daemon then sees that the worker is dead, and rescues its jobs without waiting for the leases to expire.
        if !holds_jobs {
            self.workers().retire(worker.as_str());
        }
        Ok(())
    }

    async fn daemons(&self) -> Result<Vec<Daemon>, StoreError> {
        let workers = self.workers().clone();
        self.read(async move |tx| {
            let all = daemons::all(tx).await?;
            Ok(all.into_iter().filter(|daemon| !workers.is_dead(&daemon.worker)).collect())
        })
        .await
    }

    async fn set_daemon_paused(&self, worker: &WorkerName, paused: bool) -> Result<bool, StoreError> {
        let worker = worker.clone();
        self.write(BatchOrder::First, async move |tx| daemons::set_daemon_paused(tx, &worker, paused).await).await
    }

    async fn request_reload(&self, worker: &WorkerName) -> Result<Option<u64>, StoreError> {
        let worker = worker.clone();
        self.write(BatchOrder::First, async move |tx| daemons::request_reload(tx, &worker).await).await
    }

    async fn daemon_requests(&self, worker: &WorkerName) -> Result<DaemonRequests, StoreError> {
        let worker = worker.clone();
        self.read(async move |tx| daemons::requests(tx, &worker).await).await
    }

    async fn versions(&self) -> Result<Vec<VersionRecord>, StoreError> {
        self.read(versions::all).await
    }

    async fn activate_versions(&self, newest: Vec<(JobType, Digest)>) -> Result<(), StoreError> {
        self.write(BatchOrder::First, async move |tx| versions::activate(tx, &newest).await).await
    }
}
