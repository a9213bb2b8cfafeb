//! Counts a pool's failed calls to the store, and knows whether they keep failing.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use jobq_queue::{Claims, StoreError};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::machine::health::{Call, Streaks};

#[derive(Default)]
pub(crate) struct StoreHealth {
    streaks: Mutex<Streaks>,
    errors: AtomicU64,
    /// Notified when the pool begins or ceases to fail, except by the passing of time.
    pub(crate) changed: Notify,
}

impl StoreHealth {
    pub(crate) fn failed(&self, call: Call, what: impl fmt::Display, error: &StoreError) {
        self.count_error();
        // Health checks see an unreachable database for themselves, and at once when it is back.
        if !matches!(error, StoreError::Unreachable(_)) {
            self.update(|streaks, now| streaks.failed(call, format!("cannot {what}: {error}"), now));
        }
    }

    pub(crate) fn count_error(&self) {
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn claimed(&self, claims: &Claims) {
        self.update(|streaks, now| streaks.claimed(claims, now));
    }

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
