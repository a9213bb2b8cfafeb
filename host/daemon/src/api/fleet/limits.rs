//! How close each job type's recent attempts came to its limits.

use std::time::Duration;

use jobq_config::Settings;
use jobq_hosting::with_deployments;
use jobq_queue::{Activity, Outcome, Store, StoreError};
use jobq_worker::JobTypeOptions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::instant::millis;

/// How far back attempts are included.
const PERIOD: Duration = Duration::from_secs(24 * 3600);

/// The job types that have ended an attempt in the last 24 hours.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct LimitReport {
    /// One entry per job type, sorted by name. Statistics are kept for at most 200 types.
    pub types: Vec<TypeLimitUse>,
}

/// How close a job type's attempts of the last 24 hours came to its limits.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TypeLimitUse {
    /// The name of the job type.
    pub r#type: String,
    /// The number of attempts that have ended.
    pub attempts: u64,
    /// The duration of an attempt, in milliseconds.
    pub timeout_ms: LimitUse,
    /// The fuel of an attempt; `null` if fuel is unlimited, or if external workers run the type.
    pub fuel: Option<LimitUse>,
    /// The memory of an attempt, in bytes; `null` if external workers run the type.
    pub memory_bytes: Option<LimitUse>,
}

/// How close attempts came to one limit.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LimitUse {
    /// The most that one attempt used.
    pub peak: u64,
    /// The type's current limit. Earlier attempts may have had another, and a job can have its own timeout.
    pub limit: u64,
    /// The number of attempts that the limit has ended.
    pub exceeded: u64,
}

impl LimitReport {
    /// Reads the statistics of the types for which `is_selected` returns true. Fails if the store does.
    pub(crate) async fn read(
        store: &dyn Store,
        settings: &Settings,
        is_selected: impl Fn(&str) -> bool,
    ) -> Result<Self, StoreError> {
        let activities = store.activity(PERIOD).await?;
        let mut by_type = activities.by_type();
        by_type
            .retain(|name, activity| *name != Activity::OTHER_TYPES && is_selected(name) && !activity.ended.is_empty());

        let job_types = with_deployments(store, by_type.keys().copied().collect(), settings).await?;
        let row = |(name, activity)| TypeLimitUse::new(name, &activity, job_types.resolve(name).options);
        Ok(Self { types: by_type.into_iter().map(row).collect() })
    }
}

impl TypeLimitUse {
    fn new(name: &str, activity: &Activity, options: &JobTypeOptions) -> Self {
        let limits = &options.limits;
        let used = |peak, limit, outcome| LimitUse {
            peak,
            limit,
            exceeded: activity.ended.get(&outcome).copied().unwrap_or_default(),
        };
        let fuel = limits.fuel.map(|limit| used(activity.peak_fuel, limit, Outcome::OutOfFuel));
        let memory = Some(used(activity.peak_memory, limits.memory as u64, Outcome::OutOfMemory));
        Self {
            r#type: name.to_owned(),
            attempts: activity.ended.values().sum(),
            timeout_ms: used(millis(activity.longest_run), millis(limits.timeout), Outcome::TimedOut),
            fuel: if options.is_external { None } else { fuel },
            memory_bytes: if options.is_external { None } else { memory },
        }
    }
}
