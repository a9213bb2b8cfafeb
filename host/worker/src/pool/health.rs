//! The handle through which the rest of a daemon reads its pool's health and reports failures of its own.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use jobq_queue::StoreError;
use parking_lot::Mutex;
use tokio::task::JoinHandle;

use crate::machine::health::Call;
use crate::state::PoolState;

/// The minimum time between two log lines about failed requests.
const LOG_INTERVAL: Duration = Duration::from_secs(1);

/// The health of a [`Pool`](crate::Pool).
#[derive(Clone)]
pub struct Health {
    pool: Arc<PoolState>,
    logged_at: Arc<Mutex<Option<Instant>>>,
}

impl Health {
    pub(super) fn new(pool: Arc<PoolState>) -> Self {
        Self { pool, logged_at: Arc::default() }
    }

    /// Returns the latest error if claims or writes have been failing for at least a second, or if the last job that
    /// could have been claimed was refused by the database.
    pub fn failure(&self) -> Option<String> {
        self.pool.health.failure()
    }

    /// Waits until the loop that claims jobs responds, which it first does after recovering the jobs of dead daemons.
    ///
    /// From then on, it responds even while the database is locked or unreachable. Returns `false` if it has ended.
    pub async fn ping(&self) -> bool {
        self.pool.wakeups.ping_dispatcher().await
    }

    /// Returns how many calls to the store have failed.
    pub fn errors(&self) -> u64 {
        self.pool.health.errors()
    }

    /// Returns the first error that showed the database to be damaged, deleted or replaced, even if that was during the
    /// shutdown.
    pub fn damage(&self) -> Option<StoreError> {
        self.pool.health.fatal_error().filter(|error| !matches!(error, StoreError::Closed))
    }

    /// Counts a client's request that the store has failed, and logs at most one each second. A
    /// [fatal error](StoreError::is_fatal) makes the pool give up.
    pub fn request_failed(&self, error: &StoreError) {
        const WHAT: &str = "serve a request";
        match error {
            // A busy database doesn't make the daemon count as failing, because the client itself may hold the lock
            // that its request waited for.
            StoreError::Busy => self.pool.health.count_error(),
            _ => self.pool.health.count_failure(Call::Other, WHAT, error),
        }
        let mut logged_at = self.logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) && !matches!(error, StoreError::Unreachable(_)) {
            *logged_at = Some(Instant::now());
            tracing::warn!("cannot {WHAT}: {error}");
        }
        self.give_up_if_damaged(error);
    }

    /// Makes the pool give up if `error` shows the database to be damaged, deleted or replaced.
    pub fn give_up_if_damaged(&self, error: &StoreError) {
        // A closed store isn't damaged: the one that serves reads is closed whenever the server stops.
        if !matches!(error, StoreError::Closed) {
            self.pool.health.give_up_if_fatal(error);
        }
    }

    /// Spawns a task that the daemon can't do without. If it panics, [`Pool::gone`](crate::Pool::gone) completes.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        tokio::spawn(fail_on_panic(self.pool.clone(), task))
    }
}

/// Runs a task that the pool can't do without. If the task panics, the pool gives up, instead of running on without
/// claiming jobs or renewing leases.
pub(super) async fn fail_on_panic(state: Arc<PoolState>, task: impl Future<Output = ()>) {
    if AssertUnwindSafe(task).catch_unwind().await.is_err() {
        state.health.give_up();
    }
}
