//! Finds the options that a type's jobs run with, in order to show them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobq_config::Settings;
use jobq_queue::{JobType, Store, StoreError};
use jobq_worker::JobTypeOptions;

use super::loader::Resolved;

/// The options of job types, by name.
pub type OptionsByType = BTreeMap<String, Arc<JobTypeOptions>>;

/// Returns the options of each type in `names`: those of its newest deployment, or else those in `settings`. A deployed
/// type that can't run under `settings`, such as that of a suspended tenant, is left out.
///
/// # Errors
///
/// Fails if the store fails.
pub async fn options_by_type(
    store: &dyn Store,
    names: BTreeSet<&str>,
    settings: &Settings,
) -> Result<OptionsByType, StoreError> {
    let mut found = OptionsByType::new();
    for name in names {
        if let Ok(job_type) = JobType::parse(name)
            && !settings.names(name)
            && let Some(newest) = store.deployments(job_type.clone()).await?.first()
        {
            if let Ok(resolved) = Resolved::of(&job_type, &newest.spec, settings) {
                found.insert(name.to_owned(), Arc::new(resolved.options));
            }
        } else {
            found.insert(name.to_owned(), settings.worker.job_types.of(name).clone());
        }
    }
    Ok(found)
}
