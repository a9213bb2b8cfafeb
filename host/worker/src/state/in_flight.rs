//! Tracks the attempts in progress, so that the crash handler can tell whether a suspect was running alone.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use jobq_queue::{Claimed, Crash, Digest, Suspect};
use tokio::sync::Notify;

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
