//! Samples how long the jobs of each type have been due, for charts and hooks. Sampling is needed because a job that no
//! daemon starts causes no event.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Activities, StoreError};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::unserved::UnservedTypes;
use super::writes::Writes;
use crate::state::PoolState;

/// The pause after a sample is at least this many times as long as the sample took. A sample counts every waiting job,
/// which is slow when there are millions.
const SHARE: u32 = 100;

/// How long the oldest due job of each type had been due at the last sample, or `None` before the first sample.
pub(crate) type DueAges = Option<Vec<(String, Duration)>>;

/// Takes a sample about once per `Activities::PERIOD`, the resolution of the charts, until the task is cancelled.
pub(crate) async fn sample(pool: Arc<PoolState>, due_ages: watch::Sender<DueAges>) {
    let mut pause = Activities::PERIOD;
    let mut may_be_waiting = true;
    let mut writes = Writes::of(&pool);
    let mut unserved = UnservedTypes::default();
    loop {
        // While jobs are waiting, sample on a timer, because they become due without any write. Otherwise, nothing can
        // change until the queue is written to.
        if may_be_waiting {
            sleep(pause).await
        } else {
            writes.next(Instant::now() + pause).await
        }
        let began = Instant::now();
        may_be_waiting = match take_sample(&pool, &due_ages, &mut unserved).await {
            Ok(is_waiting) => is_waiting,
            Err(error) => {
                tracing::debug!("cannot record how long jobs have been due: {error}");
                pool.health.give_up_if_fatal(&error);
                true
            }
        };
        pause = Activities::PERIOD.max(began.elapsed() * SHARE);
    }
}

/// Measures how long the oldest due job of each type has been due, and sends the result to `due_ages`. Returns whether
/// any job is waiting, even if it isn't due yet.
///
/// The sample is written to the database only if a job is due, because the write would wake every daemon of an idle
/// queue.
async fn take_sample(
    pool: &PoolState,
    due_ages: &watch::Sender<DueAges>,
    unserved: &mut UnservedTypes,
) -> Result<bool, StoreError> {
    let backlog = pool.store.backlog().await?;
    unserved.report(pool, &backlog).await?;
    let now = pool.store.now();
    let mut ages = Vec::new();
    for overview in &backlog {
        if let Some(due_at) = overview.oldest_due
            && pool.job_types.load().resolve(&overview.job_type).suspension().is_none()
        {
            ages.push((overview.job_type.clone(), now.since(due_at)));
        }
    }
    let is_idle = ages.is_empty();
    due_ages.send_replace(Some(ages));
    if is_idle {
        return Ok(backlog.iter().flat_map(|it| it.counts.keys()).any(|status| status.is_waiting()));
    }
    pool.store.record_backlog(backlog).await?;
    Ok(true)
}
