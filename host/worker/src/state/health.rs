//! Counts and logs a pool's failed calls to the store, and knows when the pool can't go on.

use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use jobq_queue::{Claims, StoreError};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::machine::health::{Call, Streaks};

/// The health of a pool. A *failing* pool keeps retrying and may recover, whereas a pool that has *given up* must stop.
#[derive(Default)]
pub(crate) struct PoolHealth {
    streaks: Mutex<Streaks>,
    errors: AtomicU64,
    changed: Notify,
    /// The first fatal error, which means that the database no longer keeps what the pool writes.
    fatal: OnceLock<StoreError>,
    given_up: CancellationToken,
}

impl PoolHealth {
    /// Counts and logs a failed call to the store. `what` completes the sentence "cannot …".
    pub(crate) fn store_failed(&self, what: impl fmt::Display, error: &StoreError) {
        self.report(Call::Other, what, error);
    }

    /// Counts and logs a failed claim of the dispatcher.
    pub(crate) fn claim_failed(&self, error: &StoreError) {
        self.report(Call::Claim, "claim", error);
    }

    fn report(&self, call: Call, what: impl fmt::Display, error: &StoreError) {
        self.count_failure(call, &what, error);
        match error {
            // The store itself logs that the database is unreachable.
            StoreError::Unreachable(_) => tracing::debug!("cannot {what}: {error}"),
            _ if error.is_transient() => tracing::warn!("cannot {what}, retrying: {error}"),
            _ => tracing::error!("cannot {what}: {error}"),
        }
        self.give_up_if_fatal(error);
    }

    /// Tells the owner of the pool to stop it if `error` means that any further writes would be lost.
    pub(crate) fn give_up_if_fatal(&self, error: &StoreError) {
        if error.is_fatal() && self.fatal.set(error.clone()).is_ok() {
            tracing::error!("{error}");
            self.give_up();
        }
    }

    /// Tells the owner of the pool to stop it.
    pub(crate) fn give_up(&self) {
        self.given_up.cancel();
    }

    pub(crate) async fn given_up(&self) {
        self.given_up.cancelled().await;
    }

    pub(crate) fn fatal_error(&self) -> Option<StoreError> {
        self.fatal.get().cloned()
    }

    /// Waits until the result of a store call changes whether the pool counts as failing. The pool also stops counting
    /// as failing once its last error is old enough, but that doesn't end this wait.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Counts a failed call without logging it. Calls that keep failing make the pool count as failing.
    pub(crate) fn count_failure(&self, call: Call, what: impl fmt::Display, error: &StoreError) {
        self.count_error();
        // An unreachable database doesn't count towards a streak of failures. Health checks probe the database
        // themselves, and a streak would keep them failing after the database is back.
        if !matches!(error, StoreError::Unreachable(_)) {
            self.update(|streaks, now| streaks.failed(call, format!("cannot {what}: {error}"), now));
        }
    }

    /// Adds to the number of errors, without affecting whether the pool counts as failing.
    pub(crate) fn count_error(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn claimed(&self, claims: &Claims) {
        self.update(|streaks, now| streaks.claimed(claims, now));
    }

    /// Returns the latest error if the pool counts as failing.
    pub(crate) fn failure(&self) -> Option<String> {
        self.streaks.lock().failure(Instant::now()).map(str::to_owned)
    }

    pub(crate) fn errors(&self) -> u64 {
        self.errors.load(Ordering::Relaxed)
    }

    fn update(&self, change: impl FnOnce(&mut Streaks, Instant)) {
        let mut streaks = self.streaks.lock();
        let now = Instant::now();
        let was_failing = streaks.failure(now).is_some();
        change(&mut streaks, now);
        if was_failing != streaks.failure(now).is_some() {
            self.changed.notify_one();
        }
    }
}
