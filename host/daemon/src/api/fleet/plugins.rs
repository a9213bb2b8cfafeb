//! Plugins as JSON: what serves which type, in each daemon.

use jobq_config::Settings;
use jobq_queue::{Daemon, PluginReport, PluginSource, PluginState, Store, StoreError, TypeStates};
use jobq_sandbox::plugins::PluginTypes;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use super::daemons;
use crate::api::format::instant::Instant;

/// The state of a job type's plugin in one daemon. If no daemon is running, it is derived from the settings and the
/// plugin directory.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "PluginState")]
pub struct PluginObject {
    /// The job type that the plugin serves, or a pattern that stands for its idle deployed types.
    pub r#type: String,
    /// The file name in the plugin directory, `(deployed)`, or `(external workers)` for an external type.
    pub file: String,
    /// `compiling`, `serving`, `held`, `refused`, `broken`, `missing` or `external`. If no daemon is running:
    /// `present`, `missing` or `external`.
    #[schemars(with = "String")]
    pub state: ShownState,
    /// The SHA-256 of the active version.
    pub digest: Option<String>,
    /// Why the file is refused or broken, or a note that no external worker has polled for jobs yet.
    pub reason: Option<String>,
    /// When it entered this state. For an external type, when a worker last polled for jobs, or else when the daemon
    /// started.
    pub since: Option<Instant>,
    /// The number of attempts that this daemon has run on the active version.
    pub attempts: Option<u64>,
    /// The name of the daemon.
    pub worker: Option<String>,
    /// When the type was paused; `null` if it isn't paused.
    paused_at: Option<Instant>,
}

/// The state of a [`PluginObject`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShownState {
    /// What a daemon reports, or is certain to.
    Known(PluginState),
    /// The file exists, but no daemon has tried to load it.
    Present,
}

impl ShownState {
    /// Returns the value as it appears in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Known(state) => state.as_str(),
            Self::Present => "present",
        }
    }
}

impl Serialize for ShownState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

/// The data from the store that [`PluginObject`]s are built from.
#[derive(Default)]
pub struct PluginFacts {
    /// The running daemons.
    pub daemons: Vec<Daemon>,
    /// The pauses and limits of each job type.
    pub states: TypeStates,
}

impl PluginFacts {
    /// Reads the current state from `store`. Fails if any query fails.
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        Ok(Self { daemons: daemons::running(store).await?, states: store.types().await? })
    }
}

impl PluginObject {
    /// Returns every plugin of every daemon.
    pub fn all(facts: &PluginFacts) -> Vec<Self> {
        let mut all = Vec::new();
        for daemon in &facts.daemons {
            for plugin in &daemon.plugins {
                all.push(Self::new(plugin, daemon, facts));
            }
        }
        all
    }

    fn new(plugin: &PluginReport, daemon: &Daemon, facts: &PluginFacts) -> Self {
        Self {
            r#type: plugin.job_type.clone(),
            file: plugin.source.to_string(),
            state: ShownState::Known(plugin.state),
            digest: plugin.digest.clone(),
            reason: plugin.reason.clone(),
            since: Some(Instant(plugin.since)),
            attempts: Some(plugin.attempts),
            worker: Some(daemon.worker.clone()),
            paused_at: paused_at(&plugin.job_type, &facts.states),
        }
    }

    /// Describes the plugin that a daemon with these settings would use for the type `name`.
    pub fn without_daemon(name: String, types: &PluginTypes, states: &TypeStates, settings: &Settings) -> Self {
        let file = types.file(&name);
        let (source, state) = if settings.resolve(&name).options.is_external {
            (PluginSource::ExternalWorkers, ShownState::Known(PluginState::External))
        } else if settings.plugins.dir.join(&file).is_file() {
            (PluginSource::File(file), ShownState::Present)
        } else {
            (PluginSource::File(file), ShownState::Known(PluginState::Missing))
        };
        Self {
            paused_at: paused_at(&name, states),
            r#type: name,
            file: source.to_string(),
            state,
            digest: None,
            reason: None,
            since: None,
            attempts: None,
            worker: None,
        }
    }
}

fn paused_at(job_type: &str, states: &TypeStates) -> Option<Instant> {
    states.pause_of(job_type).map(|pause| Instant(pause.since))
}
