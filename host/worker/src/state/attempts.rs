//! The attempts of a pool as a whole: their tasks, where they run, and how many have been recorded.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::BoxFuture;
use jobq_sandbox::AttemptHandle;
use tokio::sync::watch;
use tokio_util::task::TaskTracker;

use super::cpu_runtime::CpuRuntime;
use super::in_flight::InFlight;

/// Runs and counts the attempts of a pool.
#[derive(Default)]
pub(crate) struct Attempts {
    tasks: TaskTracker,
    /// Shared with the crash handler, which outlives the pool.
    in_flight: Arc<InFlight>,
    cpu_runtime: CpuRuntime,
    recorded: AtomicU64,
    /// How many outcomes are waiting for disk space. No job is claimed meanwhile, because its outcome would wait too,
    /// and be lost if the daemon stopped.
    pub(crate) waiting_for_room: watch::Sender<usize>,
}

impl Attempts {
    /// Spawns a task that a shutdown waits for: an attempt, or a write that unclaims jobs or ends an attempt.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }

    /// Returns how many of the spawned tasks haven't ended.
    pub(crate) fn unfinished(&self) -> usize {
        self.tasks.len()
    }

    /// Waits until all spawned tasks have ended.
    pub(crate) async fn all_ended(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// Runs `attempt` to its end, on the [`CpuRuntime`] if its guest computes for long.
    pub(crate) fn run(&self, handle: &AttemptHandle, attempt: BoxFuture<'static, ()>) -> impl Future<Output = ()> {
        self.cpu_runtime.run(handle, attempt)
    }

    pub(crate) fn in_flight(&self) -> &Arc<InFlight> {
        &self.in_flight
    }

    /// Counts an attempt whose outcome is now in the store.
    pub(crate) fn count_recorded(&self) {
        self.recorded.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many outcomes the pool has recorded since it started.
    pub(crate) fn recorded(&self) -> u64 {
        self.recorded.load(Ordering::Relaxed)
    }
}
