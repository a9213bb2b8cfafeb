//! Keeps follow-up jobs from taking the last of the disk.
//!
//! They may use half of `disk_reserve`, so that accepted work can finish. The rest is kept for results and deletions,
//! because a handler could otherwise make the disk too full to recover. A write that finds no room waits, and so is never
//! the failure of a step or of an attempt.

use jobq_queue::{Id, NewJob, StoreError};
use jobq_sandbox::DiskReserve;

use crate::retry::RetryPause;
use crate::state::PoolState;

/// Checks that the disk has room for `follow_ups`.
///
/// # Errors
///
/// Returns [`StoreError::Full`].
pub(crate) async fn require(pool: &PoolState, follow_ups: &[NewJob]) -> Result<(), StoreError> {
    if follow_ups.is_empty() {
        return Ok(());
    }
    let reserve = pool.job_types.load().defaults().limits.disk_reserve;
    let Some(disk) = pool.follow_ups.disk(&*pool.store, reserve).await else { return Ok(()) };
    let kept = reserve.bytes(disk.total).min(DiskReserve::Auto.bytes(disk.total)) / 2;
    if disk.free < kept {
        return Err(StoreError::Full("the database, except for half of its `disk_reserve`".to_owned()));
    }
    Ok(())
}

/// Waits until the disk has room for the `follow_ups` of job `id`. A pool that is stopping doesn't wait, because the
/// work would otherwise be repeated.
pub(super) async fn wait(pool: &PoolState, id: &Id, follow_ups: &[NewJob]) {
    let Err(error) = require(pool, follow_ups).await else { return };
    tracing::warn!("job {id} is waiting to store its follow-up jobs: {error}");
    let wait = async {
        let mut pause = RetryPause::default();
        while require(pool, follow_ups).await.is_err() {
            pause.sleep().await;
        }
    };
    pool.lifecycle.stopping.run_until_cancelled(wait).await;
}
