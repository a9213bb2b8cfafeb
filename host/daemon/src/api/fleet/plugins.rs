//! Plugins as JSON: what serves which type, in each daemon.

use std::collections::BTreeSet;

use jobq_queue::{Daemon, JobType, PluginReport, Store, StoreError, TypeStates, VersionRecord, VersionState};
use jobq_sandbox::plugins::PluginTypes;
use schemars::JsonSchema;
use serde::Serialize;

use super::daemons;
use super::external::is_external;
use crate::api::format::instant::Instant;
use crate::api::{Code, Failure, RequestError};
use crate::config::Settings;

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
    pub state: String,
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
    /// The progress of the active version's trial; `null` if it isn't on trial.
    pub trial: Option<OnTrial>,
}

/// The progress of a plugin version's trial.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct OnTrial {
    /// The number of attempts with an outcome listed in `trial.on` that count against the version.
    bad_attempts: u32,
    /// The number of such attempts that don't count, because their jobs are untrusted.
    bad_untrusted: u32,
}

/// The data from the store that [`PluginObject`]s are built from.
#[derive(Default)]
pub struct PluginFacts {
    /// The running daemons.
    pub daemons: Vec<Daemon>,
    /// The plugin versions that have been active at some time, for the types that daemons report on.
    pub(crate) versions: Vec<VersionRecord>,
    /// The pauses and limits of each job type.
    pub states: TypeStates,
}

impl PluginFacts {
    /// Reads the current state from `store`. Fails if any query fails.
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        let daemons = daemons::running(store).await?;
        let reported = daemons.iter().flat_map(|daemon| &daemon.plugins);
        let types: BTreeSet<JobType> = reported.filter_map(|plugin| JobType::parse(&plugin.job_type).ok()).collect();
        Ok(Self {
            daemons,
            versions: store.versions_of(types.into_iter().collect()).await?,
            states: store.types().await?,
        })
    }

    fn trial_of(&self, plugin: &PluginReport) -> Option<OnTrial> {
        let digest = plugin.digest.as_ref()?;
        let is_active =
            |version: &&VersionRecord| version.job_type == plugin.job_type && version.digest.to_string() == *digest;
        let version = self.versions.iter().find(is_active)?;
        if version.state != VersionState::Trial {
            return None;
        }
        Some(OnTrial { bad_attempts: version.trial.bad_attempts, bad_untrusted: version.trial.bad_untrusted })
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
            file: plugin.file.clone(),
            state: plugin.state.clone(),
            digest: plugin.digest.clone(),
            reason: plugin.reason.clone(),
            since: Some(Instant(plugin.since)),
            attempts: Some(plugin.attempts),
            worker: Some(daemon.worker.clone()),
            paused_at: paused_at(&plugin.job_type, &facts.states),
            trial: facts.trial_of(plugin),
        }
    }

    /// Describes the plugin that a daemon with these settings would use for the type `name`.
    pub fn without_daemon(name: String, types: &PluginTypes, states: &TypeStates, settings: &Settings) -> Self {
        let file = types.file(&name);
        let (file, state) = if is_external(&name, settings) {
            (PluginReport::NO_FILE.to_owned(), PluginReport::EXTERNAL)
        } else {
            let state = if settings.plugins.dir.join(&file).is_file() { "present" } else { "missing" };
            (file, state)
        };
        Self {
            paused_at: paused_at(&name, states),
            r#type: name,
            file,
            state: state.to_owned(),
            digest: None,
            reason: None,
            since: None,
            attempts: None,
            worker: None,
            trial: None,
        }
    }
}

fn paused_at(job_type: &str, states: &TypeStates) -> Option<Instant> {
    states.pause_of(job_type).map(|pause| Instant(pause.since))
}

/// A plugin version that was released from quarantine for a new trial.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Released {
    /// The job type.
    pub r#type: String,
    /// The SHA-256 of the plugin file.
    pub digest: String,
}

/// Puts the newest version of a type on trial again.
///
/// # Errors
///
/// Fails if that version isn't quarantined, or the store fails.
pub async fn release(store: &dyn Store, job_type: &JobType) -> Result<Released, RequestError> {
    let Some(digest) = store.release_version(job_type.clone()).await? else {
        let failure = Failure::new(Code::Conflict, format!("the newest version of `{job_type}` is not quarantined"));
        return Err(failure.hint("`jobq plugin list` shows the state of each type").into());
    };
    Ok(Released { r#type: job_type.to_string(), digest: digest.to_string() })
}
