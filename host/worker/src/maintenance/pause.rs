//! A paused daemon claims no jobs until it is resumed or restarted. The request is stored in the queue, so any daemon
//! can accept it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::writes::Writes;
use crate::state::PoolState;

/// The minimum time between two polls, however often the queue is written to.
const COOLDOWN: Duration = Duration::from_millis(500);

/// Applies operators' requests to pause or resume this daemon, until the task is cancelled.
pub(crate) async fn watch(pool: Arc<PoolState>) {
    let mut writes = Writes::of(&pool);
    loop {
        match pool.store.is_daemon_paused(&pool.worker).await {
            Ok(is_paused) => set(&pool, is_paused),
            // An error that isn't fatal is ignored, because the next write to the queue causes another poll.
            Err(error) => pool.health.give_up_if_fatal(&error),
        }
        writes.next(Instant::now() + COOLDOWN).await;
    }
}

fn set(pool: &PoolState, is_paused: bool) {
    if pool.lifecycle.replace_paused(is_paused) == is_paused {
        return;
    }
    match (is_paused, pool.leases().all().len()) {
        (true, 0) => {
            tracing::info!(
                "paused by an operator: no jobs are running, and none will be claimed until this daemon is resumed"
            )
        }
        (true, running) => {
            tracing::info!(
                "paused by an operator: jobs that are already claimed ({running}) continue, and no more will be \
                 claimed"
            );
        }
        (false, _) => tracing::info!("resumed by an operator: this daemon is claiming jobs again"),
    }
}
