//! Deletes finished jobs after their retention time, in small batches so that other writers don't wait.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use crate::machine::retention::Retention;
use crate::state::PoolState;

/// The maximum number of jobs deleted in one transaction.
const BATCH: usize = 500;

/// Deletes old jobs until the task is cancelled. Each reason why a job can't be deleted is logged once.
pub(crate) async fn run(pool: Arc<PoolState>) {
    let mut machine = Retention::new(pool.store.now().into(), Instant::now());
    let mut settings = pool.shared.written.subscribe();
    let mut periods = None;
    let mut logged = BTreeSet::new();
    pool.shared.first_written().await;
    loop {
        _ = tokio::time::timeout_at(machine.next().into(), settings.changed()).await;
        let Some(written) = settings.borrow_and_update().clone() else { continue };
        if periods.replace(written.retention.clone()).as_ref() != Some(&written.retention) {
            machine.periods_changed(Instant::now());
        }
        if !machine.may_delete(written.options.lease, pool.store.now().into(), Instant::now()) {
            continue;
        }

        let pruned = pool.store.prune(written.retention, BATCH).await;
        let pruned = pruned.inspect_err(|error| pool.health.store_failed("delete old jobs", error)).unwrap_or_default();
        pool.events.pruned(&pruned);
        for obstacle in pruned.obstacles {
            if logged.insert(obstacle.clone()) {
                tracing::warn!("some old jobs cannot be deleted and are kept: {obstacle}");
            }
        }
        machine.deleted(pruned.deleted, pruned.more, Instant::now());
    }
}
