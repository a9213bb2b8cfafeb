//! Cancels the jobs of deployed types that have missed their type's start deadline, even if nobody claims them.
//!
//! Each version has its own `start_within`, so it isn't among the settings that daemons share. It is read from the
//! newest version of each type that has due jobs. There may be thousands of those, so this has a task of its own, where
//! it can't delay the renewal of leases. The heartbeat still starts each search, because it knows whether the clock
//! can be trusted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{JobType, StoreError};

use crate::maintenance::reaper;
use crate::state::PoolState;
use crate::{DeploymentLoader, HandlerSource};

/// The pause after a search is this many times as long as the search took.
const PAUSE_FACTOR: u32 = 10;

/// Searches for overdue jobs whenever the heartbeat asks, until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>) {
    let Some(loader) = pool.handlers.deployment_loader() else { return };
    loop {
        pool.wakeups.deadlines_woken().await;
        let began = Instant::now();
        // `search` logs any error itself, and the next search tries again.
        _ = search(&pool, &*loader).await;
        tokio::time::sleep(began.elapsed() * PAUSE_FACTOR).await;
    }
}

async fn search(pool: &PoolState, loader: &dyn DeploymentLoader) -> Result<(), StoreError> {
    let start_within = of_due_types(pool, loader).await;
    let start_within =
        start_within.inspect_err(|error| pool.health.store_failed("read the start deadlines of deployments", error))?;
    let had_deadlines = pool.deployed.has_deadlines();
    pool.deployed.set_has_deadlines(!start_within.is_empty());
    if start_within.is_empty() {
        return Ok(());
    }
    // Jobs become overdue without a write, so the heartbeat must stop treating the queue as idle.
    if !had_deadlines {
        pool.wakeups.wake_heartbeat();
    }
    reaper::expire(pool, start_within).await
}

/// Returns the `start_within` of each deployed type that has one, and has due jobs.
async fn of_due_types(
    pool: &PoolState,
    loader: &dyn DeploymentLoader,
) -> Result<BTreeMap<JobType, Duration>, StoreError> {
    let mut start_within = BTreeMap::new();
    let job_types = pool.job_types.load_full();
    if !job_types.has_ceilings() {
        return Ok(start_within);
    }
    for job_type in pool.store.waiting_types().await?.due {
        if job_types.resolve(job_type.as_str()).handler(&*pool.handlers) != HandlerSource::Deployment {
            continue;
        }
        let deployments = pool.store.deployments(job_type.clone()).await?;
        if let Some(newest) = deployments.first()
            && let Some(within) = loader.start_within(newest)
        {
            start_within.insert(job_type, within);
        }
    }
    Ok(start_within)
}
