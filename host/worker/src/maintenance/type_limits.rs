//! Writes this daemon's configured limits to the queue, where they apply to the claims of all daemons.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{JobType, StoreError, TypeLimits};
use tokio::sync::watch;
use tokio::time::Instant;

use super::repeated_error::RepeatedError;
use super::writes::Writes;
use crate::WorkerOptions;
use crate::retry::retry_transient;
use crate::state::PoolState;

/// The minimum time between two checks of whether another daemon has overwritten this daemon's limits.
const INTERVAL: Duration = Duration::from_secs(10);

/// Writes the configured limits that differ from the queue's, retrying transient errors. The daemon that started or
/// reloaded last therefore determines the limits. `previous` are the options before a reload.
pub(crate) async fn publish(pool: &PoolState, options: &WorkerOptions, previous: Option<&WorkerOptions>) {
    let mut errors = RepeatedError::default();
    let report = |error: &StoreError| errors.failed(pool, "write the limits of job types to the queue", error);
    _ = retry_transient(|| try_to_publish(pool, options, previous), report).await;
}

async fn try_to_publish(
    pool: &PoolState,
    options: &WorkerOptions,
    previous: Option<&WorkerOptions>,
) -> Result<(), StoreError> {
    let mut changed = different(pool, options).await?;
    // Without a table for a type, keep the limits that another daemon may have set.
    let has_table = |options: &WorkerOptions, job_type: &JobType| options.job_types.by_type.contains_key(job_type);
    let is_own =
        |job_type: &JobType| has_table(options, job_type) || previous.is_some_and(|old| has_table(old, job_type));
    if !changed.keys().all(is_own) {
        let elsewhere = types_of_other_daemons(pool).await?;
        changed.retain(|job_type, _| is_own(job_type) || !elsewhere.contains(job_type.as_str()));
    }

    if !changed.is_empty() {
        let limits = changed.iter().map(|(job_type, difference)| (job_type.clone(), difference.here)).collect();
        pool.store.set_limits(limits).await?;
    }
    for (job_type, Difference { here, queue }) in changed {
        tracing::info!("`{job_type}` has new limits on this queue: {here} (previously: {queue})");
    }
    Ok(())
}

async fn types_of_other_daemons(pool: &PoolState) -> Result<BTreeSet<String>, StoreError> {
    let daemons = pool.store.daemons().await?;
    let others = daemons.into_iter().filter(|daemon| daemon.worker != pool.worker.as_str());
    Ok(others.flat_map(|daemon| daemon.plugins).map(|plugin| plugin.job_type).collect())
}

/// Writes the configured limits to the queue after each reload, and warns when another daemon has overwritten them.
/// `written` receives the options after each such write.
pub(crate) async fn watch(
    pool: Arc<PoolState>,
    mut options: watch::Receiver<Arc<WorkerOptions>>,
    written: watch::Sender<Arc<WorkerOptions>>,
) {
    let mut reported = BTreeMap::new();
    let mut writes = Writes::of(&pool);
    loop {
        tokio::select! {
            changed = options.changed() => {
                if changed.is_err() {
                    return;
                }
                let options = options.borrow_and_update().clone();
                let previous = written.borrow().clone();
                publish(&pool, &options, Some(&previous)).await;
                written.send_replace(options);
                reported.clear();
            }
            () = writes.next(Instant::now() + INTERVAL) => {
                let options = options.borrow().clone();
                // An error is ignored, because this check only warns and runs again after the next write.
                let Ok(found) = different(&pool, &options).await else { continue };
                for (job_type, Difference { here, queue }) in &found {
                    if reported.get(job_type) != Some(queue) {
                        tracing::warn!("`{job_type}` has different limits on the queue than in this daemon's settings: {queue} (here: {here})");
                    }
                }
                reported = found.into_iter().map(|(job_type, difference)| (job_type, difference.queue)).collect();
            }
        }
    }
}

/// A type's limits in this daemon's settings (`here`), and the different limits that are stored in the `queue`.
struct Difference {
    here: TypeLimits,
    queue: TypeLimits,
}

/// Returns the types of this daemon whose limits in the queue differ from its settings.
async fn different(pool: &PoolState, options: &WorkerOptions) -> Result<BTreeMap<JobType, Difference>, StoreError> {
    let queue = pool.store.types().await?;
    let job_types = &options.job_types;
    let known = pool.handlers.report().into_iter().map(|plugin| plugin.job_type);
    let named = job_types.by_type.keys().map(|job_type| job_type.as_str().to_owned());
    let own: BTreeSet<String> = known.chain(named).filter(|name| options.types.includes(name)).collect();

    let mut differences = BTreeMap::new();
    for name in own {
        let type_options = job_types.of(&name);
        // Rejected settings may lack a limit that the other daemons rely on.
        if type_options.is_out_of_service {
            continue;
        }
        let here = type_options.queue_limits;
        let queue = queue.by_type.get(&name).map_or_else(TypeLimits::default, |state| state.limits);
        if here != queue
            && let Ok(job_type) = JobType::parse(&name)
        {
            differences.insert(job_type, Difference { here, queue });
        }
    }
    Ok(differences)
}
