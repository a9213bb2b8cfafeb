//! What a daemon publishes about itself and its plugins.

use std::time::Duration;

use crate::{SettingsReport, Timestamp};

/// A daemon's status report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Daemon {
    /// The daemon's name in the `worker` column.
    pub worker: String,
    /// Process id.
    pub pid: u32,
    /// When the daemon started.
    pub started_at: Timestamp,
    /// When the daemon wrote this report. Set by the store.
    pub seen_at: Timestamp,
    /// The number of attempts that the daemon can run concurrently.
    pub slots: u32,
    /// The number of attempts that were running at the time of the report.
    pub busy: u32,
    /// When an operator paused the daemon. A paused daemon claims no jobs. Set by the store.
    pub paused_at: Option<Timestamp>,
    /// Why the daemon's claims or writes are failing, if they are.
    pub failure: Option<String>,
    /// The names of the schedules in the daemon's settings.
    pub schedules: Vec<String>,
    /// The status of each of the daemon's plugins.
    pub plugins: Vec<PluginReport>,
    /// The external workers that have recently asked the daemon for jobs.
    pub external_workers: Vec<ExternalWorker>,
    /// Whether the daemon's saved settings are in effect.
    pub settings: SettingsReport,
}

impl Daemon {
    /// How long a daemon can go without reporting before it is considered gone, unless it is known to be alive. This is
    /// three times the longest interval between reports.
    pub const SILENT: Duration = Duration::from_secs(90);

    /// How long a daemon can go without reporting before it is assumed to have been killed without deregistering.
    pub const FORGOTTEN: Duration = Duration::from_secs(86_400);

    /// Returns whether the daemon has reported within [`SILENT`](Self::SILENT).
    pub fn is_running(&self, now: Timestamp) -> bool {
        now.since(self.seen_at) < Self::SILENT
    }
}

/// What operators and other daemons have asked of a daemon.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DaemonRequests {
    /// Whether the daemon should claim no jobs.
    pub is_paused: bool,
    /// The number of the latest request to reload its settings, or 0.
    pub reloads: u64,
    /// Changes whenever a daemon stops, or writes configured schedules, limits or lifetimes.
    pub shared_revision: u64,
}

/// A daemon's report about an external worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalWorker {
    /// The name that the worker gives itself. Several processes may share one.
    pub name: String,
    /// The job types that the worker has asked for, sorted.
    pub types: Vec<String>,
    /// When the worker last asked.
    pub seen_at: Timestamp,
}

impl ExternalWorker {
    /// How long an idle worker can go without claiming before it is considered gone. Workers poll at least once a
    /// minute, and daemons can take another minute to report that.
    pub const SILENT: Duration = Duration::from_secs(180);
}

/// A daemon's report about the plugin of one type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginReport {
    /// The job type that the plugin handles, or a pattern whose deployed types are loaded on demand.
    pub job_type: String,
    /// File name in the plugin directory.
    pub file: String,
    /// `compiling`, `serving`, `held`, `refused`, `broken`, `missing` or `external`.
    pub state: String,
    /// SHA-256 of the serving version, in hex.
    pub digest: Option<String>,
    /// Why the newest file cannot be loaded.
    pub reason: Option<String>,
    /// When the plugin entered this state; for an external type, when a worker last asked for its jobs.
    pub since: Timestamp,
    /// The number of attempts that this daemon has run on the plugin.
    pub attempts: u64,
}

impl PluginReport {
    /// The state of a type handled by external workers.
    pub const EXTERNAL: &'static str = "external";

    /// The state of a type whose handler is kept out of service until the type's saved settings are in effect.
    pub const HELD: &'static str = "held";

    /// The placeholder in `file` for a type that external workers handle.
    pub const NO_FILE: &'static str = "(external workers)";

    /// The placeholder in `file` for a deployed type, or for a pattern that stands for its idle types.
    pub const DEPLOYED: &'static str = "(deployed)";
}
