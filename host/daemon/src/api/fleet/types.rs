//! Job types as JSON: their job counts, limits and plugin versions.

use jobq_queue::CodeOwner;
use jobq_queue::DeploymentSpec;
use std::collections::BTreeMap;
use std::num::NonZeroU32;

use jobq_config::Settings;
use jobq_queue::{Daemon, Status, Store, StoreError, Timestamp, TypeOverview, TypePattern, TypeStates, VersionRecord};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::daemons;
use super::known_types::unserved;
use super::pauses::PauseObject;
use crate::api::format::instant::Instant;
use crate::api::recent::Recent;
use crate::api::status::count;

/// The job types, sorted by name.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Types {
    /// One entry per job type.
    pub types: Vec<TypeRow>,
    /// The number of deployed types that are left out because they are idle. `/v1/deployments` lists them all.
    pub omitted: usize,
}

/// A job type with its job counts, limits and recent statistics.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TypeRow {
    /// Its job counts and limits.
    #[serde(flatten)]
    pub object: TypeObject,
    /// Its statistics.
    #[serde(flatten)]
    pub recent: Recent,
    /// The pause that applies to this type, either its own or a pause of all types; `null` if there is none.
    pub pause: Option<PauseObject>,
}

/// A job type with its job counts and limits.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "JobType")]
pub struct TypeObject {
    /// The name of the job type.
    pub r#type: String,
    /// The number of pending jobs.
    pub pending: u64,
    /// The number of running jobs, across all daemons.
    pub running: u64,
    /// The maximum number of running jobs across all daemons; `null` if there is no limit.
    pub max_running: Option<u32>,
    /// The rate limit in starts per interval, such as `100/1m`; `null` if there is none.
    pub rate: Option<String>,
    /// The number of jobs that the rate limit allows to start now.
    pub starts_left: Option<usize>,
    /// The number of jobs that are waiting for a retry.
    pub failed: u64,
    /// How many of the failed jobs have a history that doesn't fit the code that last ran them.
    pub stuck: u64,
    /// The number of jobs that have failed permanently.
    pub dead: u64,
    /// When the oldest due job became due; `null` if no job is due.
    pub oldest_due: Option<Instant>,
    /// The SHA-256 of the newest version of its plugin.
    pub digest: Option<String>,
    /// When the type was paused; `null` if it isn't paused.
    pub paused_at: Option<Instant>,
    /// Whether external workers run its jobs.
    pub external: bool,
    /// Whether its handler is a deployment.
    pub deployed: bool,
    /// Why its due jobs aren't being run; `null` if they are, or if none is due.
    pub unserved: Option<String>,
}

/// The data from the store that [`TypeObject`]s are built from.
pub struct TypeFacts {
    /// The time by the database's clock.
    pub now: Timestamp,
    /// The types with unfinished or dead jobs.
    types: Vec<TypeOverview>,
    /// The running daemons.
    pub daemons: Vec<Daemon>,
    /// The newest plugin version of each type.
    versions: BTreeMap<String, VersionRecord>,
    /// The deployed types, each with whether it is external.
    deployed: BTreeMap<String, bool>,
    /// The pauses and limits of each job type.
    pub states: TypeStates,
}

impl TypeFacts {
    /// Reads the current state from `store`, in several queries that don't share a snapshot. Fails if any of them
    /// fails.
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        let types = store.backlog().await?;
        let daemons = daemons::running(store).await?;
        let mut versions = store.versions().await?;
        versions.sort_by_key(|version| version.activated_at);
        let versions = versions.into_iter().map(|version| (version.job_type.clone(), version)).collect();
        let deployed = store.deployed_types(TypePattern::any()).await?;
        let external = store.versions_with_code(CodeOwner::Operator, DeploymentSpec::NO_CODE).await?;
        let deployed =
            deployed.iter().map(|version| (version.job_type.to_string(), external.contains(version))).collect();
        Ok(Self { now: store.now(), types, daemons, versions, deployed, states: store.types().await? })
    }
}

impl TypeObject {
    /// Returns the types that have jobs, are served or are deployed, sorted by name.
    pub fn all(facts: &TypeFacts, settings: &Settings) -> Vec<Self> {
        let mut types: BTreeMap<String, TypeOverview> = BTreeMap::new();
        let reported = facts.daemons.iter().flat_map(|daemon| &daemon.plugins).map(|plugin| &plugin.job_type);
        for name in reported.chain(facts.deployed.keys()).filter(|name| !name.ends_with('*')) {
            types.insert(name.clone(), TypeOverview::default());
        }
        for overview in &facts.types {
            types.insert(overview.job_type.clone(), overview.clone());
        }
        types.into_iter().map(|(name, overview)| Self::new(name, &overview, facts, settings)).collect()
    }

    fn new(name: String, overview: &TypeOverview, facts: &TypeFacts, settings: &Settings) -> Self {
        let count = |status| count(&overview.counts, status);
        let state = facts.states.by_type.get(&name);
        let limit = state.map(|state| state.limits.total).unwrap_or_default();
        let newest = facts.versions.get(&name);
        Self {
            pending: count(Status::Pending),
            running: count(Status::Running),
            max_running: limit.max_running.map(NonZeroU32::get),
            rate: limit.rate.map(|rate| rate.to_string()),
            starts_left: state.and_then(|state| state.starts_left),
            failed: count(Status::Failed),
            stuck: overview.stuck,
            dead: count(Status::Dead),
            oldest_due: overview.oldest_due.map(Instant),
            digest: newest.map(|version| version.digest.to_string()),
            paused_at: facts.states.pause_of(&name).map(|pause| Instant(pause.since)),
            external: settings.resolve(&name).options.is_external || facts.deployed.get(&name) == Some(&true),
            deployed: facts.deployed.contains_key(&name),
            unserved: if overview.oldest_due.is_some() {
                unserved(&name, &facts.daemons, settings, facts.now)
            } else {
                None
            },
            r#type: name,
        }
    }
}
