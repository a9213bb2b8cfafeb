//! The attempts of a pool as a whole: their tasks, where they run, which are in progress, and how many
//! have been recorded.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use futures_util::future::BoxFuture;
use jobq_queue::{Claimed, Crash, Digest, Suspect};
use jobq_sandbox::AttemptHandle;
use tokio::sync::{Notify, watch};
use tokio_util::task::TaskTracker;

use super::cpu_runtime::CpuRuntime;

/// Runs and counts the attempts of a pool.
#[derive(Default)]
pub(crate) struct Attempts {
    tasks: TaskTracker,
    /// Shared with the crash handler, which outlives the pool.
    in_flight: Arc<InFlight>,
    cpu_runtime: CpuRuntime,
    recorded: AtomicU64,
    /// How many outcomes of attempts and steps are waiting for disk space. No job is claimed meanwhile, because its outcome would wait too,
    /// and be lost if the daemon stopped.
    pub(crate) waiting_for_room: watch::Sender<usize>,
}

/// Counts as one outcome that is waiting for disk space, until it is dropped.
pub(crate) struct WaitingForRoom<'a>(&'a watch::Sender<usize>);

impl Drop for WaitingForRoom<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

impl Attempts {
    pub(crate) fn wait_for_room(&self) -> WaitingForRoom<'_> {
        self.waiting_for_room.send_modify(|count| *count += 1);
        WaitingForRoom(&self.waiting_for_room)
    }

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

/// The attempts that have started and aren't recorded yet. An attempt is counted until it is recorded, because handling
/// a guest's result can crash the process too.
#[derive(Debug, Default)]
pub(crate) struct InFlight {
    count: AtomicUsize,
    /// The suspect that is running, if any. This is the standard library's mutex because the signal handler uses it,
    /// and unlocking a `parking_lot` mutex may allocate or block.
    suspect: Mutex<Option<Suspect>>,
    emptied: Notify,
}

/// Keeps an attempt counted in `InFlight` until this guard is dropped.
pub(crate) struct InFlightGuard<'a> {
    attempts: &'a InFlight,
    is_suspect: bool,
}

impl InFlight {
    /// Counts an attempt of `job` on the plugin version `digest`.
    pub(crate) fn enter(&self, job: &Claimed, digest: Option<Digest>) -> InFlightGuard<'_> {
        self.count.fetch_add(1, Ordering::SeqCst);
        let is_suspect = job.crashes.is_suspect();
        if is_suspect {
            self.set_suspect(Some(Suspect { job: job.lease.job, token: job.lease.token, digest }));
        }
        InFlightGuard { attempts: self, is_suspect }
    }

    /// Waits until no attempt is in progress.
    pub(crate) async fn emptied(&self) {
        let emptied = self.emptied.notified();
        if self.count.load(Ordering::SeqCst) > 0 {
            emptied.await;
        }
    }

    /// Describes a crash that is happening now. Safe to call from a signal handler.
    pub(crate) fn crash(&self, signal: i32) -> Crash {
        let mut alone = None;
        if let Ok(suspect) = self.suspect.try_lock()
            && self.count.load(Ordering::SeqCst) == 1
        {
            alone = *suspect;
        }
        Crash { signal, alone }
    }

    fn set_suspect(&self, suspect: Option<Suspect>) {
        if let Ok(mut current) = self.suspect.lock() {
            *current = suspect;
        }
    }
}

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        if self.is_suspect {
            self.attempts.set_suspect(None);
        }
        if self.attempts.count.fetch_sub(1, Ordering::SeqCst) == 1 {
            self.attempts.emptied.notify_waiters();
        }
    }
}
