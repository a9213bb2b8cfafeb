//! Deletes finished jobs after their retention time, in small batches so that other writers don't wait.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use jobq_queue::{Pruned, StoreError};
use tokio::sync::watch;

use crate::WorkerOptions;
use crate::machine::retention::Retention;
use crate::state::PoolState;

/// The maximum number of jobs deleted in one transaction.
const BATCH: usize = 500;

/// Deletes old jobs until the task is cancelled. Each reason why a job can't be deleted is logged once.
pub(crate) async fn run(pool: Arc<PoolState>, options: watch::Receiver<Arc<WorkerOptions>>) {
    let mut machine = Retention::new(pool.store.now().into(), Instant::now());
    let mut logged = BTreeSet::new();
    loop {
        tokio::time::sleep_until(machine.next().into()).await;
        if !machine.may_delete(options.borrow().lease, pool.store.now().into(), Instant::now()) {
            continue;
        }
        let retention = options.borrow().retention;
        let more = match prune(&pool, retention).await {
            Ok(pruned) => {
                pool.events.pruned(&pruned);
                for obstacle in pruned.obstacles {
                    if logged.insert(obstacle.clone()) {
                        tracing::warn!("some old jobs cannot be deleted and are kept: {obstacle}");
                    }
                }
                pruned.more
            }
            Err(error) => {
                pool.health.store_failed("delete old jobs", &error);
                false
            }
        };
        machine.deleted(more, Instant::now());
    }
}

/// Deletes a batch of the jobs that neither this daemon nor any other running one would keep.
async fn prune(pool: &PoolState, own: jobq_queue::Retention) -> Result<Pruned, StoreError> {
    let mut retention = own;
    for daemon in pool.store.daemons().await? {
        if daemon.worker != pool.worker.as_str()
            && let Some(theirs) = daemon.settings.retention
        {
            retention = retention.longest(theirs);
        }
    }
    pool.store.prune(retention, BATCH).await
}
