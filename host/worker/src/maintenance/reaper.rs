//! Ends the attempts of daemons that died or stopped renewing their leases, and cancels jobs that missed their start
//! deadline.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{JobType, RulesOf, StoreError, Timestamp};

use crate::WorkerOptions;
use crate::state::PoolState;

/// The maximum number of jobs changed in one transaction.
const BATCH: usize = 200;

/// Cancels every pending job that has missed its start deadline, including jobs of types that this daemon doesn't
/// serve. `start_within` is called for each batch. It gives each type's deadline, which applies to jobs that have none
/// of their own.
///
/// # Errors
///
/// Returns any error from the store, after logging it.
pub(crate) async fn expire(
    pool: &PoolState,
    start_within: impl Fn() -> BTreeMap<JobType, Duration>,
) -> Result<(), StoreError> {
    loop {
        let expired = pool.store.expire(start_within(), BATCH).await;
        let expired = expired
            .inspect_err(|error| pool.health.store_failed("check for jobs that missed their start deadline", error))?;
        for job in &expired {
            pool.events.expired(&job.id, &job.job_type);
        }
        if expired.len() < BATCH {
            return Ok(());
        }
    }
}

/// Gives this daemon's settings to the attempts that were running in a queue from before 0.2.0, which stored no rules.
pub(crate) async fn adopt(pool: &PoolState, options: Arc<WorkerOptions>) {
    let lease = options.lease;
    let rules_of: RulesOf = Arc::new(move |job_type| options.job_types.resolve(job_type).options.rules());
    if let Err(error) = pool.store.adopt_attempts(lease, rules_of).await {
        pool.health.store_failed("check for attempts from before an upgrade", &error);
    }
}

/// Ends every attempt whose daemon is known to be dead, and wakes the pool if a job can run again.
///
/// If `expired_by` is given, attempts whose leases had expired by then are ended too.
///
/// # Errors
///
/// Returns any error from the store, after logging it.
pub(crate) async fn reap(pool: &PoolState, expired_by: Option<Timestamp>) -> Result<(), StoreError> {
    loop {
        let rescued = pool.store.rescue(expired_by, BATCH).await;
        let rescued = rescued.inspect_err(|error| pool.health.store_failed("check for lost jobs", error))?;
        for job in &rescued {
            pool.events.rescued(job);
        }
        if !rescued.is_empty() {
            pool.wakeups.wake_dispatcher();
        }
        if rescued.len() < BATCH {
            return Ok(());
        }
    }
}
