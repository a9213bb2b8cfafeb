//! Carries requests to reload the settings from the queue to the pool's owner, and the outcome back.

use jobq_queue::SettingsReport;
use tokio::sync::watch;

/// The link between the queue and whoever reloads a pool's settings. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct Reloads {
    requested: watch::Sender<u64>,
    report: watch::Sender<SettingsReport>,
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

    pub(crate) fn set_requested(&self, number: u64) {
        replace_if_different(&self.requested, number);
    }

    pub(crate) fn report(&self) -> watch::Receiver<SettingsReport> {
        self.report.subscribe()
    }
}

fn replace_if_different<T: PartialEq>(sender: &watch::Sender<T>, value: T) {
    if *sender.borrow() != value {
        sender.send_replace(value);
    }
}
