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
/// reloaded last therefore determines the limits.
pub(crate) async fn publish(pool: &PoolState, options: &WorkerOptions) {
    let mut errors = RepeatedError::default();
    let report = |error: &StoreError| errors.failed(pool, "write the limits of job types to the queue", error);
    _ = retry_transient(|| try_to_publish(pool, options), report).await;
}

async fn try_to_publish(pool: &PoolState, options: &WorkerOptions) -> Result<(), StoreError> {
    let changed = different(pool, options).await?;
    if !changed.is_empty() {
        let limits = changed.iter().map(|(job_type, difference)| (job_type.clone(), difference.here)).collect();
        pool.store.set_limits(limits).await?;
    }
    for (job_type, Difference { here, queue }) in changed {
        tracing::info!("`{job_type}` has new limits on this queue: {here} (previously: {queue})");
    }
    Ok(())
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
                publish(&pool, &options).await;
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
