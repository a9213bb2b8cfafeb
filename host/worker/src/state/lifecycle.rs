//! The phases that a pool goes through: start-up, an operator's pause, a drain, and the shutdown.

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Lets the tasks of a pool wait for each other's progress.
///
/// Each token stands for something that happens once, and is cancelled when that has happened.
#[derive(Default)]
pub(crate) struct Lifecycle {
    recovered: CancellationToken,
    schedules_ready: CancellationToken,
    drain_requested: CancellationToken,
    drained: CancellationToken,
    /// Cancelled when the pool begins to shut down.
    pub(crate) stopping: CancellationToken,
    is_paused: watch::Sender<bool>,
}

impl Lifecycle {
    pub(crate) fn set_recovered(&self) {
        self.recovered.cancel();
    }

    /// Waits for the first rescue of dead daemons' jobs.
    ///
    /// If the previous daemon crashed, that rescue counts the crash against the jobs that the daemon was running. The
    /// pool must not claim jobs until then. Otherwise, a job could crash each new daemon before the previous crash was
    /// counted, and would never be identified as the cause.
    pub(crate) async fn recovered(&self) {
        self.recovered.cancelled().await;
    }

    /// Notes that the scheduler has enqueued the jobs that were due when the pool started.
    pub(crate) fn set_schedules_ready(&self) {
        self.schedules_ready.cancel();
    }

    /// Asks the dispatcher to report when no work is left, and waits for the report. Scheduled jobs that were due when
    /// the pool started count as work.
    pub(crate) async fn drain(&self) {
        self.schedules_ready.cancelled().await;
        self.drain_requested.cancel();
        self.drained.cancelled().await;
    }

    pub(crate) fn is_drain_requested(&self) -> bool {
        self.drain_requested.is_cancelled()
    }

    pub(crate) async fn drain_requested(&self) {
        self.drain_requested.cancelled().await;
    }

    /// Reports that no work is left, which completes [`drain`](Self::drain).
    pub(crate) fn set_drained(&self) {
        self.drained.cancel();
    }

    /// Returns whether an operator has told this daemon to claim no more jobs.
    pub(crate) fn is_paused(&self) -> bool {
        *self.is_paused.borrow()
    }

    /// Pauses or resumes the daemon, and returns whether it was paused before.
    pub(crate) fn replace_paused(&self, is_paused: bool) -> bool {
        self.is_paused.send_replace(is_paused)
    }

    pub(crate) fn watch_paused(&self) -> watch::Receiver<bool> {
        self.is_paused.subscribe()
    }
}
