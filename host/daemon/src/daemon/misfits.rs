//! Warns when a plugin's typed export doesn't fit the payload of a schedule or a waiting job.

use std::collections::BTreeMap;
use std::sync::Arc;

use jobq_hosting::misfits;
use jobq_queue::{Store, StoreError};
use jobq_sandbox::Plugin;
use jobq_sandbox::plugins::Registry;

/// Checks each version once, for as long as the daemon runs.
pub(super) async fn watch(store: Arc<dyn Store>, registry: Arc<Registry>) {
    let mut changes = registry.changes();
    let mut checked = BTreeMap::new();
    loop {
        for (job_type, entry) in registry.entries() {
            let Some(version) = entry.version.filter(|version| version.plugin().export().is_some()) else { continue };
            if checked.insert(job_type.clone(), version.digest()) != Some(version.digest())
                && let Err(error) = check(&*store, &job_type, version.plugin()).await
            {
                tracing::warn!("cannot check whether the waiting jobs of `{job_type}` fit its plugin: {error}");
            }
        }
        if changes.changed().await.is_err() {
            return;
        }
    }
}

async fn check(store: &dyn Store, job_type: &str, plugin: &Plugin) -> Result<(), StoreError> {
    let waiting = misfits::of_waiting_jobs(store, job_type, plugin).await?;
    let schedules = store.schedules().await?.all;
    let of_type = schedules.iter().map(|schedule| &schedule.spec).filter(|spec| spec.job_type == job_type);
    for problem in of_type.filter_map(|spec| misfits::of_schedule(plugin, spec)).chain(waiting) {
        tracing::warn!("{problem}");
    }
    Ok(())
}
