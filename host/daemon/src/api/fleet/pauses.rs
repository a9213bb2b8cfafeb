//! Pauses of job types, as JSON and as text.

use jobq_config::{Settings, suggest};
use jobq_queue::{JobType, Pause, PauseScope, Store, Timestamp, TypeSet, TypeStates};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::known_types::known_types;
use crate::api::format::cell::cell;
use crate::api::format::instant::Instant;
use crate::api::format::when;
use crate::api::{Code, Failure, RequestError};

/// The maximum number of characters in the reason that a user gives for a pause.
const MAX_REASON: usize = 500;

/// A pause of one job type or of all types.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Pause")]
pub struct PauseObject {
    /// The paused job type; `null` if all types are paused.
    pub r#type: Option<String>,
    /// When the pause began.
    pub paused_at: Instant,
    /// When the pause ends automatically; `null` if it has to be ended manually.
    pub resume_at: Option<Instant>,
    /// The reason for the pause; `null` if none was given.
    pub reason: Option<String>,
}

impl PauseObject {
    pub(crate) fn new(job_type: Option<&str>, pause: &Pause) -> Self {
        Self {
            r#type: job_type.map(str::to_owned),
            paused_at: Instant(pause.since),
            resume_at: pause.until.map(Instant),
            reason: pause.reason.clone(),
        }
    }

    /// Describes a pause of one job type, or of all types.
    pub(crate) fn of(scope: &PauseScope, pause: &Pause) -> Self {
        match scope {
            PauseScope::AllTypes => Self::new(None, pause),
            PauseScope::Type(job_type) => Self::new(Some(job_type.as_str()), pause),
        }
    }

    /// Describes the pause: what is paused, since when, until when and why.
    pub fn describe(&self, now: Timestamp) -> String {
        let since = when::relative(self.paused_at.0, now);
        let all = PauseScope::AllTypes;
        let mut text = match (self.r#type.as_deref().map(|name| cell(name, 64)), since.as_str()) {
            (None, "now") => format!("{all} are paused"),
            (Some(name), "now") => format!("`{name}` is paused"),
            (None, since) => format!("{all} were paused {since}"),
            (Some(name), since) => format!("`{name}` was paused {since}"),
        };
        if let Some(until) = self.resume_at {
            text += &format!(", resumes {}", when::relative(until.0, now));
        }
        if let Some(reason) = &self.reason {
            text += &format!(": {}", cell(reason, MAX_REASON));
        }
        text
    }

    /// Returns all pauses, starting with the pause of all types.
    pub(crate) fn all(states: &TypeStates) -> Vec<Self> {
        let mut pauses = Vec::new();
        if let Some(pause) = &states.all {
            pauses.push(Self::new(None, pause));
        }
        for (job_type, state) in &states.by_type {
            if let Some(pause) = &state.pause {
                pauses.push(Self::new(Some(job_type), pause));
            }
        }
        pauses
    }
}

/// Rejects a type that no setting, daemon or job has, because a typo would otherwise pause nothing. The error
/// suggests only a name that is in `visible`, if that is given.
pub(crate) async fn require_known_to_pause(
    job_type: &JobType,
    visible: Option<&TypeSet>,
    settings: &Settings,
    store: &dyn Store,
) -> Result<(), RequestError> {
    let mut known = known_types(settings);
    known.extend(store.overview().await?.types.into_iter().map(|found| found.job_type));
    let plugins = store.daemons().await?.into_iter().flat_map(|daemon| daemon.plugins);
    known.extend(plugins.map(|plugin| plugin.job_type));
    if known.iter().any(|name| name == job_type.as_str())
        || !store.deployed_versions(job_type.clone()).await?.is_empty()
    {
        return Ok(());
    }

    known.retain(|name| visible.is_none_or(|types| types.contains(name)));
    let message = format!("unknown job type `{job_type}`: nothing serves it and no job has it");
    let hint = match suggest::closest(job_type.as_str(), known.iter().map(String::as_str)) {
        Some(near) => format!("did you mean `{near}`?"),
        None => "`jobq plugin list` shows the known types".to_owned(),
    };
    Err(Failure::new(Code::NotFound, message).hint(hint).into())
}

/// Checks that the reason for a pause has at most 500 characters and no NUL.
pub fn check_reason(text: &str) -> Result<String, Failure> {
    if text.chars().count() > MAX_REASON || text.contains('\0') {
        return Err(Failure::usage(format!("expected at most {MAX_REASON} characters and no NUL")));
    }
    Ok(text.to_owned())
}

/// Options for pausing a job type.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PauseOptions {
    /// The reason for the pause, shown to anyone who inspects the queue.
    pub reason: Option<String>,
    /// Resume automatically after this many milliseconds.
    pub for_ms: Option<u64>,
}

/// A pause that has just ended.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Resumed {
    /// The pause.
    #[serde(flatten)]
    pub pause: PauseObject,
    /// Whether a pause of all types is still in effect.
    pub all_paused: bool,
}
