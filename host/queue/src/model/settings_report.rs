//! What a daemon publishes about its settings.

use serde::{Deserialize, Serialize};

use crate::Retention;

/// The outcome of a daemon's latest reload, and what other daemons must know about its settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SettingsReport {
    /// The number of the latest [requested reload](crate::Fleet::request_reload) that the daemon has finished, or 0.
    pub finished_reloads: u64,
    /// The absolute path of the settings file that the daemon reads, if it has one.
    pub file: Option<String>,
    /// What that reload changed, such as `[worker]`.
    pub changes: Vec<String>,
    /// Why saved settings aren't in effect. Empty if they all are.
    pub problems: Vec<SettingsProblem>,
    /// When the daemon last loaded its settings, in milliseconds since 1970 by the store's clock. Set by the worker pool.
    pub loaded_at_ms: i64,
    /// The job types whose limits the daemon's settings define, even if only as unlimited. Set by the worker pool.
    pub limited_types: Vec<String>,
    /// The patterns and the single types whose deployments the daemon is configured to serve. Set by the worker pool.
    pub served_patterns: Vec<String>,
    /// How long the daemon's settings keep finished jobs. Set by the worker pool.
    pub retention: Retention,
}

/// A reason why saved settings aren't in effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsProblem {
    /// What it takes to put the settings into effect.
    pub remedy: Remedy,
    /// The only job type that is affected, if there is one.
    pub job_type: Option<String>,
    /// One line that describes the problem and its remedy.
    pub message: String,
}

/// What it takes to put saved settings into effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Remedy {
    /// The settings were rejected, and must be corrected.
    Fix,
    /// The settings are valid, but aren't applied automatically.
    Reload,
    /// The settings can't change while the daemon runs.
    Restart,
}
