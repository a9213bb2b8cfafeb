//! A fresh queue in a temporary directory, with the daemon's pool.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{Durability, OpenMode, QueueOptions, Store};
use jobq_worker::{Handlers, Pool, Setup, WorkerOptions};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use super::delivery::Delivery;
use super::error::BenchError;
use super::workload::Workload;

/// How often to check whether the jobs have ended.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// How long to wait for the next outcome, on top of the time limit of an attempt.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A queue, by default in a temporary directory, and the pool that runs its jobs.
pub(super) struct BenchPool<Q = TempDir> {
    pub(super) store: Arc<dyn Store>,
    pub(super) pool: Pool,
    outcome_timeout: Duration,
    /// The queue's location: a temporary directory, or a schema in PostgreSQL.
    queue: Q,
}

impl BenchPool {
    /// Creates a queue below `workspace` and starts the pool.
    pub(super) fn start(
        workspace: &Path,
        durability: Durability,
        handlers: Arc<dyn Handlers>,
        options: WorkerOptions,
    ) -> anyhow::Result<Self> {
        let queue_dir = tempfile::Builder::new().prefix("queue-").tempdir_in(workspace)?;
        let store = open(queue_dir.path(), durability)?;
        Ok(Self::start_on(queue_dir, store, handlers, options))
    }

    /// The directory of the queue.
    pub(super) fn queue_dir(&self) -> &Path {
        self.queue.path()
    }
}

impl<Q> BenchPool<Q> {
    /// Starts the pool on `store`, which is already open. `queue` is the directory or schema that holds its data.
    pub(super) fn start_on(
        queue: Q,
        store: Arc<dyn Store>,
        handlers: Arc<dyn Handlers>,
        options: WorkerOptions,
    ) -> Self {
        let job_types = &options.job_types;
        let all = job_types.tables().map(|(_, options)| options).chain([job_types.defaults()]);
        let limits = all.map(|type_options| type_options.limits.timeout);
        let outcome_timeout = limits.max().unwrap_or_default().saturating_add(TIMEOUT);
        let pool = Pool::start(Setup { store: store.clone(), handlers, options, tracer: None });
        Self { store, pool, outcome_timeout, queue }
    }

    /// Waits until the pool has recorded the outcomes of `count` attempts.
    ///
    /// # Errors
    /// Fails if no outcome is recorded within an attempt's time limit plus one minute.
    pub(super) async fn await_ends(&self, count: u64) -> anyhow::Result<()> {
        let mut seen = 0;
        let mut since = Instant::now();
        loop {
            let recorded = self.pool.recorded();
            if recorded >= count {
                return Ok(());
            }
            if recorded != seen {
                seen = recorded;
                since = Instant::now();
            }
            if since.elapsed() > self.outcome_timeout {
                let timeout = self.outcome_timeout;
                let message = format!("only {recorded} of {count} attempts ended, and none for {timeout:?}");
                return Err(BenchError::Stalled(message).into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Stops the pool after running attempts have ended, and closes the queue.
    pub(super) async fn stop(self) -> StoppedPool<Q> {
        self.pool.stop(CancellationToken::new()).await;
        self.store.close().await;
        StoppedPool { queue: self.queue }
    }
}

/// A queue whose pool has stopped. Dropping this deletes its files.
pub(super) struct StoppedPool<Q = TempDir> {
    pub(super) queue: Q,
}

impl StoppedPool {
    /// Checks that all of the `jobs` enqueued for `workload` were done exactly once.
    pub(super) async fn check(&self, workload: &Workload, jobs: usize) -> anyhow::Result<Delivery> {
        Delivery::check(database(self.queue.path()), workload, jobs).await
    }
}

/// The database of the queue in `queue_dir`.
pub(super) fn database(queue_dir: &Path) -> PathBuf {
    queue_dir.join("jobq.db")
}

/// Opens the queue in `queue_dir`, and creates it if it is missing.
pub(super) fn open(queue_dir: &Path, durability: Durability) -> anyhow::Result<Arc<dyn Store>> {
    let options = QueueOptions { durability, ..QueueOptions::new(database(queue_dir)) };
    Ok(jobq_queue::open(options, OpenMode::Create)?)
}

/// Returns the name of a durability level, as written in the settings.
pub(super) const fn durability_name(durability: Durability) -> &'static str {
    match durability {
        Durability::Full => "full",
        Durability::Normal => "normal",
    }
}
