//! Carries requests to reload the settings from the queue to the pool's owner, and the outcome back.

use std::sync::Arc;

use jobq_queue::SettingsReport;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard, watch};

/// The link between the queue and whoever reloads a pool's settings. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct Reloads {
    requested: watch::Sender<u64>,
    report: watch::Sender<SettingsReport>,
    /// An attempt shares this lock while it looks up its handler and its options.
    starts: Arc<RwLock<()>>,
}

impl Reloads {
    /// Returns a receiver for the number of the latest request to reload, which is 0 before the first.
    pub fn requested(&self) -> watch::Receiver<u64> {
        self.requested.subscribe()
    }

    /// Publishes `report` with the daemon's status.
    pub fn publish(&self, report: SettingsReport) {
        replace_if_different(&self.report, report);
    }

    /// Keeps attempts from starting until the guard is dropped, so that a type's handler and its options can change
    /// together.
    pub async fn hold_starts(&self) -> RwLockWriteGuard<'_, ()> {
        self.starts.write().await
    }

    pub(crate) async fn begin_start(&self) -> RwLockReadGuard<'_, ()> {
        self.starts.read().await
    }

    pub(crate) fn set_requested(&self, number: u64) {
        replace_if_different(&self.requested, number);
    }

    pub(crate) fn report(&self) -> watch::Receiver<SettingsReport> {
        self.report.subscribe()
    }
}

pub(crate) fn replace_if_different<T: PartialEq>(sender: &watch::Sender<T>, value: T) {
    if *sender.borrow() != value {
        sender.send_replace(value);
    }
}
