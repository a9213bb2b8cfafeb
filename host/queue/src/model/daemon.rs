//! What a daemon publishes about itself and its plugins.

use std::time::Duration;

use crate::Timestamp;

/// A daemon's report about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Daemon {
    /// Its name in the `worker` column.
    pub worker: String,
    /// Process id.
    pub pid: u32,
    /// When it started.
    pub started_at: Timestamp,
    /// When it wrote this. The store sets it.
    pub seen_at: Timestamp,
    /// Attempts it can run at once.
    pub slots: u32,
    /// Attempts it was running.
    pub busy: u32,
    /// Since when it claims no more jobs, because an operator has quieted it. The store sets it.
    pub quiet_since: Option<Timestamp>,
    /// Why its claims or writes are failing, if they are.
    pub failure: Option<String>,
    /// The names of the schedules in its settings.
    pub schedules: Vec<String>,
    /// The plugins it knows.
    pub plugins: Vec<PluginReport>,
    /// The external workers that have recently asked it for jobs.
    pub external_workers: Vec<ExternalWorker>,
}

impl Daemon {
    /// A daemon that hasn't announced itself for this long counts as gone, unless it is proved to be alive. Three times as long
    /// as the longest pause between two reports.
    pub const SILENT: Duration = Duration::from_secs(90);

    /// A daemon that has been silent for longer was killed and never retired.
    pub const FORGOTTEN: Duration = Duration::from_secs(86_400);
}

/// A daemon's report about an external worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalWorker {
    /// The name that the worker gives itself. Several processes may share one.
    pub name: String,
    /// The job types that it has asked for, sorted.
    pub types: Vec<String>,
    /// When it last asked.
    pub seen_at: Timestamp,
}

impl ExternalWorker {
    /// After this time without a claim, an idle worker counts as gone. It polls at least once a minute, and daemons
    /// report that within another.
    pub const SILENT: Duration = Duration::from_secs(180);
}

/// A daemon's report about the plugin of one type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginReport {
    /// The type.
    pub job_type: String,
    /// File name in the plugin directory.
    pub file: String,
    /// `compiling`, `serving`, `broken`, `missing` or `external`.
    pub state: String,
    /// SHA-256 of the serving version, in hex.
    pub digest: Option<String>,
    /// Why the newest file cannot be loaded.
    pub reason: Option<String>,
    /// When it entered this state; for an external type, when a worker last asked for its jobs.
    pub since: Timestamp,
    /// Attempts that ran on it in this daemon.
    pub attempts: u64,
}

impl PluginReport {
    /// The state of a type handled by external workers.
    pub const EXTERNAL: &'static str = "external";

    /// What such a type has instead of a file.
    pub const NO_FILE: &'static str = "(external workers)";
}
