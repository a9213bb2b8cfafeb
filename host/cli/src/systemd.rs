//! Reports the daemon's state to systemd, for units with `Type=notify` and `WatchdogSec=`. See `sd_notify(3)`.
//!
//! Without `NOTIFY_SOCKET` in the environment, nothing is sent.

use jobq_worker::Health;
use sd_notify::NotifyState;

/// Reports readiness once the daemon claims jobs, and then feeds the watchdog for as long as it keeps responding.
///
/// The watchdog is also fed during a database outage, because restarting the daemon wouldn't help.
pub(crate) async fn supervise(health: Health) {
    if !health.ping().await {
        return;
    }
    notify(NotifyState::Ready);
    let Some(timeout) = sd_notify::watchdog_enabled() else { return };
    while health.ping().await {
        notify(NotifyState::Watchdog);
        tokio::time::sleep(timeout / 2).await;
    }
}

/// Reports that the shutdown has begun. systemd then applies `TimeoutStopSec=` instead of the watchdog.
pub(crate) fn stopping() {
    notify(NotifyState::Stopping);
}

fn notify(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!("cannot notify systemd at NOTIFY_SOCKET: {error}");
    }
}
