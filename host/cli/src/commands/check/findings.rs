//! What `jobq check` has found.

use jobq_config::Problem;
use serde::Serialize;

#[derive(Debug, Default)]
pub(super) struct Findings {
    /// Problems that stop something from working.
    pub(super) problems: Vec<Problem>,
    /// Remarks that are printed but don't affect the exit code.
    pub(super) notes: Vec<String>,
    /// Imports that aren't granted, but that the handler probably never uses because its language's runtime added them.
    /// Only the JSON report lists them.
    pub(super) ungranted: Vec<String>,
    /// The job types that a daemon with these settings would run with a plugin.
    pub(super) types: Vec<String>,
    /// Types that external workers run.
    pub(super) external: Vec<String>,
    pub(super) schedules: Vec<Upcoming>,
    /// Whether any of the problems makes the settings themselves invalid.
    pub(super) has_invalid_settings: bool,
}

/// The next occurrences of a configured schedule.
#[derive(Debug, Serialize)]
pub(super) struct Upcoming {
    pub(super) name: String,
    pub(super) upcoming: Vec<String>,
    /// The same times, formatted for display in the schedule's time zone.
    #[serde(skip)]
    pub(super) shown: String,
}
