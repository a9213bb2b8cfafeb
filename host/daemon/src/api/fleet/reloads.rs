//! Requests to reload the daemons' settings, and their outcome, as JSON.

use jobq_config::Settings;
use jobq_queue::{Daemon, PluginReport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::plugins::ShownState;
use super::settings::SettingsProblemObject;

/// The state of the latest reload in each daemon.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Reloads {
    /// One entry per running daemon.
    pub daemons: Vec<Reload>,
    /// A message for each granted directory that is missing on the host that responds.
    pub warnings: Vec<String>,
}

/// The state of the latest reload in one daemon.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Reload {
    /// The daemon's name.
    pub worker: String,
    /// In the response to a request for a reload, its number. The other fields then describe the state before it.
    pub requested: Option<u64>,
    /// The number of the latest requested reload that the daemon has finished, or 0.
    pub finished: u64,
    /// The settings file that it read, with the links in its directory resolved.
    pub file: Option<String>,
    /// What that reload changed, such as `[worker]`.
    pub changes: Vec<String>,
    /// Why its saved settings aren't in effect. Empty if they all are.
    pub problems: Vec<SettingsProblemObject>,
    /// The types that it serves with a file.
    pub handlers: Vec<HandlerFile>,
}

/// The state of a handler's file in one daemon.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HandlerFile {
    /// The job type.
    pub r#type: String,
    /// The file name in the plugin directory.
    pub file: String,
    /// `compiling`, `serving`, `held`, `refused`, `broken` or `missing`.
    #[schemars(with = "String")]
    pub state: ShownState,
    /// The SHA-256 of the version in service, which is an older one unless the state is `serving`.
    pub digest: Option<String>,
    /// Why the file isn't in service.
    pub reason: Option<String>,
}

impl From<&Daemon> for Reload {
    fn from(daemon: &Daemon) -> Self {
        let handler = |report: &PluginReport| {
            Some(HandlerFile {
                r#type: report.job_type.clone(),
                file: report.source.file()?.to_owned(),
                state: ShownState::Known(report.state),
                digest: report.digest.clone(),
                reason: report.reason.clone(),
            })
        };
        Self {
            worker: daemon.worker.clone(),
            requested: None,
            finished: daemon.settings.finished_reloads,
            file: daemon.settings.file.clone(),
            changes: daemon.settings.changes.clone(),
            problems: daemon.settings.problems.iter().map(SettingsProblemObject::from).collect(),
            handlers: daemon.plugins.iter().filter_map(handler).collect(),
        }
    }
}

/// Returns the path of the file that `settings` came from, with the links in its directory resolved. Relative paths in
/// the settings start there, so two processes that agree on this path read the same files.
pub(crate) fn real_file(settings: &Settings) -> Option<String> {
    let file = std::path::absolute(settings.file.as_ref()?).ok()?;
    Some(file.parent()?.canonicalize().ok()?.join(file.file_name()?).display().to_string())
}
