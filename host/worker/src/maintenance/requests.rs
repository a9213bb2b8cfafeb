//! Picks up operators' requests to pause this daemon, to resume it, and to reload its settings. The requests are stored
//! in the queue, so they can be made from any host. A paused daemon claims no jobs until it is resumed or restarted.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::writes::Writes;
use crate::state::PoolState;
use crate::state::reloads::replace_if_different;

/// The minimum time between two polls, however often the queue is written to.
const COOLDOWN: Duration = Duration::from_millis(500);

/// Passes on operators' requests, until the task is cancelled.
pub(crate) async fn watch(pool: Arc<PoolState>) {
    let mut writes = Writes::of(&pool);
    loop {
        match pool.store.daemon_requests(&pool.worker).await {
            Ok(requests) => {
                set_paused(&pool, requests.is_paused);
                pool.reloads.set_requested(requests.reloads);
                replace_if_different(&pool.shared.revision, requests.shared_revision);
            }
            // An error that isn't fatal is ignored, because the next write to the queue causes another poll.
            Err(error) => pool.health.give_up_if_fatal(&error),
        }
        writes.next(Instant::now() + COOLDOWN).await;
    }
}

fn set_paused(pool: &PoolState, is_paused: bool) {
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
