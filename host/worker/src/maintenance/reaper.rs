//! Ends the attempts of daemons that died or stopped renewing their leases, and cancels jobs that missed their start
//! deadline.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::StoreError;

use crate::state::PoolState;

/// The maximum number of jobs changed in one transaction.
const BATCH: usize = 200;

/// A lease that expires more than this many lease lengths from now is assumed to have been granted before the clock was
/// set back. Daemons on one queue can have different lease settings, but are unlikely to differ by this factor.
pub(crate) const MAX_LEASE_FACTOR: u32 = 10;

/// Cancels every pending job that has missed its start deadline, including jobs of types that this daemon doesn't
/// serve.
///
/// # Errors
///
/// Returns any error from the store, after logging it.
pub(crate) async fn expire(pool: &PoolState) -> Result<(), StoreError> {
    let start_within = pool.job_types.load().start_within();
    loop {
        let expired = pool.store.expire(start_within.clone(), BATCH).await;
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

/// Ends every attempt whose daemon is known to be dead, and wakes the pool if a job can run again.
///
/// If `lease_length`, the length of this daemon's leases, is given, attempts whose leases have expired are ended too.
///
/// # Errors
///
/// Returns any error from the store, after logging it.
pub(crate) async fn reap(pool: &PoolState, lease_length: Option<Duration>) -> Result<(), StoreError> {
    let policies = Arc::new(pool.job_types.load().policies());
    let max_lease = lease_length.map(|lease| lease * MAX_LEASE_FACTOR);
    loop {
        let rescued = pool.store.rescue(policies.clone(), max_lease, BATCH).await;
        let rescued = rescued.inspect_err(|error| pool.health.store_failed("check for lost jobs", error))?;
        for job in &rescued {
            pool.events.rescued(job);
        }
        if !rescued.is_empty() {
            pool.counted_versions.notify_counted();
            pool.wakeups.wake_dispatcher();
        }
        if rescued.len() < BATCH {
            return Ok(());
        }
    }
}
