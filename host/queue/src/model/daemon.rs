//! What a daemon publishes about itself and its plugins.

use std::fmt;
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

    /// Returns whether the daemon has a file or a table for `job_type`. Either overrides a deployment, even if the file
    /// is missing or doesn't load.
    pub fn overrides(&self, job_type: &str) -> bool {
        self.plugins.iter().any(|plugin| plugin.job_type == job_type && plugin.source != PluginSource::Deployment)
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
    /// Where its code comes from.
    pub source: PluginSource,
    /// The state of its newest version.
    pub state: PluginState,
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
    /// Returns whether the daemon has a working handler for the type, which may be an older version than the one that
    /// [`state`](Self::state) describes.
    pub const fn is_working(&self) -> bool {
        self.digest.is_some() || matches!(self.state, PluginState::Serving | PluginState::External)
    }
}

/// Where the code of a reported type comes from. It is stored and displayed as a file name, or as a remark in
/// parentheses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PluginSource {
    /// The file with this name in the plugin directory, which may be missing.
    File(String),
    /// A deployment, or those of a pattern.
    Deployment,
    /// External workers.
    ExternalWorkers,
    /// A function of the program that embeds the pool.
    Function,
}

impl PluginSource {
    /// Returns the text that is stored and displayed.
    pub fn as_str(&self) -> &str {
        match self {
            Self::File(name) => name,
            Self::Deployment => "(deployed)",
            Self::ExternalWorkers => "(external workers)",
            Self::Function => "(a function)",
        }
    }

    /// Returns the name of the file, if it is one.
    pub fn file(&self) -> Option<&str> {
        if let Self::File(name) = self { Some(name) } else { None }
    }

    /// The inverse of [`as_str`](Self::as_str). No file has the name of a remark, because each has an extension.
    pub(crate) fn parse(text: String) -> Self {
        let remarks = [Self::Deployment, Self::ExternalWorkers, Self::Function];
        remarks.into_iter().find(|remark| remark.as_str() == text).unwrap_or(Self::File(text))
    }
}

impl fmt::Display for PluginSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The state of a type's newest handler in one daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PluginState {
    /// It is being read or compiled.
    Compiling,
    /// It runs the type's jobs.
    Serving,
    /// It is kept out of service until the type's saved settings are in effect.
    Held,
    /// It loads, but isn't the pinned version.
    Refused,
    /// It doesn't load.
    Broken,
    /// The type has no file, or isn't deployed.
    Missing,
    /// External workers run the type's jobs.
    External,
}

impl PluginState {
    /// All states.
    pub const ALL: [Self; 7] =
        [Self::Compiling, Self::Serving, Self::Held, Self::Refused, Self::Broken, Self::Missing, Self::External];

    /// Returns the name that is stored and displayed.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Compiling => "compiling",
            Self::Serving => "serving",
            Self::Held => "held",
            Self::Refused => "refused",
            Self::Broken => "broken",
            Self::Missing => "missing",
            Self::External => "external",
        }
    }

    /// The inverse of [`as_str`](Self::as_str).
    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.as_str() == name)
    }
}

impl fmt::Display for PluginState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
