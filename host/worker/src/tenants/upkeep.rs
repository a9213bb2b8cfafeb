//! The tasks that keep a pool's tenants current, and that finish their erasures.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::maintenance::repeated_error::RepeatedError;
use crate::maintenance::writes::Writes;
use crate::state::PoolState;

/// The minimum time between two refreshes, however often the queue is written to.
const COOLDOWN: Duration = Duration::from_millis(500);

/// The pause before an erasure that has failed is tried again.
const ERASURE_RETRY: Duration = Duration::from_secs(10);

/// Refreshes the tenants after each write to the queue, until the task is cancelled.
pub(crate) async fn refresh(pool: Arc<PoolState>) {
    let tenants = pool.job_types.load().tenants.clone();
    let mut writes = Writes::of(&pool);
    let mut errors = RepeatedError::default();
    loop {
        if let Err(error) = tenants.refresh(&*pool.store).await {
            errors.failed(&pool, "read the tenants", &error);
            sleep(COOLDOWN).await;
            continue;
        }
        errors.succeeded();
        writes.next(Instant::now() + COOLDOWN).await;
    }
}

/// Finishes every erasure that has begun, until the task is cancelled. The process that began it may have died.
pub(crate) async fn finish_erasures(pool: Arc<PoolState>) {
    let tenants = pool.job_types.load().tenants.clone();
    let mut changes = tenants.changes();
    loop {
        let mut has_failed = false;
        for name in tenants.erasing() {
            if let Err(error) = pool.store.finish_erasure(name.clone()).await {
                tracing::warn!("cannot finish erasing the tenant `{name}` yet: {error}");
                has_failed = true;
            }
        }
        if has_failed {
            sleep(ERASURE_RETRY).await;
        } else {
            _ = changes.changed().await;
        }
    }
}
