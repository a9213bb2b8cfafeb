//! Plugins as JSON: what serves which type, in each daemon.

use jobq_config::Settings;
use jobq_queue::{Daemon, PluginReport, PluginSource, PluginState, Store, StoreError, TypeStates};
use jobq_sandbox::plugins::PluginTypes;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::daemons;
use super::known_types::known_types;
use crate::api::format::enums::deserialize_word;
use crate::api::format::instant::Instant;

/// The plugins of all daemons.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Plugins {
    /// One entry per job type and daemon.
    pub plugins: Vec<Plugin>,
    /// Says that no daemon serves anything, so that `plugins` lists what one would serve; otherwise `null`.
    pub caveat: Option<String>,
    /// A message for each type whose daemons have been serving different versions for a minute.
    pub warnings: Vec<String>,
}

/// A job type's plugin in one daemon. Its grants and limits come from the settings of the daemon that responds.
/// For a pattern, they are those of its ceiling, unless the request names a type.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Plugin {
    /// Its state.
    #[serde(flatten)]
    pub object: PluginObject,
    /// The resources that it may access.
    pub grants: Grants,
    /// The limits that apply to its jobs.
    pub limits: Limits,
    /// Its latest versions, newest first.
    pub versions: Vec<Version>,
}

/// The resources that a plugin may access.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Grants {
    /// The origins that it may send requests to.
    pub http: Vec<String>,
    /// The hosts and ports that it may open TCP connections to.
    pub tcp: Vec<String>,
    /// Its directories, as the handler sees them. Those that it can't write to end in `(read-only)`.
    pub dirs: Vec<String>,
    /// The names of its environment variables.
    pub env: Vec<String>,
    /// The names of its secrets.
    pub secrets: Vec<String>,
    /// The job types that it may enqueue.
    pub enqueue: Vec<String>,
    /// The types of parent jobs whose results it may read.
    pub read_results: Vec<String>,
}

/// The resource limits of an attempt, and the maximum number of attempts.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Limits {
    /// The timeout for each attempt.
    pub timeout_ms: u64,
    /// The fuel limit; `null` if it is unlimited.
    pub fuel: Option<u64>,
    /// The memory limit for each attempt.
    pub memory_bytes: usize,
    /// The maximum number of attempts per job.
    pub max_attempts: u32,
    /// The maximum number of concurrent attempts per daemon; `null` if the type gets the default share of the slots.
    pub concurrency: Option<u32>,
}

/// A version of a plugin.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Version {
    /// The SHA-256 of the plugin file.
    pub digest: String,
    /// When it last went into service.
    pub since: Instant,
}

/// The state of a job type's plugin in one daemon. If no daemon is running, it is derived from the settings and the
/// plugin directory.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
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
    pub paused_at: Option<Instant>,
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

impl<'de> Deserialize<'de> for ShownState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let all = PluginState::ALL.into_iter().map(Self::Known).chain([Self::Present]);
        deserialize_word(deserializer, all, Self::as_str)
    }
}

/// The data from the store that [`PluginObject`]s are built from.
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

    /// Describes the plugins that a daemon with these settings would use.
    pub fn without_daemon(states: &TypeStates, settings: &Settings) -> Vec<Self> {
        let types = PluginTypes::read(&settings.plugins);
        known_types(settings).into_iter().map(|name| Self::of_settings(name, &types, states, settings)).collect()
    }

    fn of_settings(name: String, types: &PluginTypes, states: &TypeStates, settings: &Settings) -> Self {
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

/// Introduces the plugins that a daemon would serve, because the `running` ones serve none.
pub fn caveat(running: &[Daemon]) -> String {
    format!("{}; with these settings, a daemon would serve:", daemons::describe(running))
}
