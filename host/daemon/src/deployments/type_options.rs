//! Finds the options that a type's jobs run with, for commands that show them.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use jobq_queue::{Job, JobType, Store, StoreError};
use jobq_worker::JobTypeOptions;

use super::loader::Resolved;
use crate::config::Settings;

/// The options of job types, by name.
pub type OptionsByType = BTreeMap<String, Arc<JobTypeOptions>>;

/// Returns the options of the types of `jobs`: those of a type's newest deployment, or else those in `settings`.
/// A deployed type that can't run under `settings`, such as that of a suspended tenant, is left out.
///
/// # Errors
///
/// Fails if the store fails.
pub async fn options_by_type(
    store: &dyn Store,
    jobs: &[impl Deref<Target = Job>],
    settings: &Settings,
) -> Result<OptionsByType, StoreError> {
    let options = |job: &Job| (job.job_type.clone(), settings.worker.job_types.of(&job.job_type).clone());
    let mut found: OptionsByType = jobs.iter().map(Deref::deref).map(options).collect();
    let deployable = found.keys().filter(|name| !settings.names(name));
    for job_type in deployable.flat_map(|name| JobType::parse(name)).collect::<Vec<_>>() {
        let Some(newest) = store.deployments(job_type.clone()).await?.into_iter().next() else { continue };
        match Resolved::of(&job_type, &newest.spec, settings) {
            Ok(resolved) => found.insert(job_type.to_string(), Arc::new(resolved.options)),
            Err(_) => found.remove(job_type.as_str()),
        };
    }
    Ok(found)
}
