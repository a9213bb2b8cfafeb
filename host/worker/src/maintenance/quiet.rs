//! A drained daemon claims no more jobs, until it is resumed or restarted. Operators ask for it in the queue, so that any daemon
//! can take the request.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::state::PoolState;

/// How long changes of the queue are ignored after a look.
const REST: Duration = Duration::from_millis(500);

/// The longest pause between two looks.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

/// Follows the requests until it is cancelled.
pub(crate) async fn watch(pool: Arc<PoolState>) {
    let mut written = pool.written.subscribe();
    loop {
        let looked = Instant::now();
        written.mark_unchanged();
        match pool.store.is_drained(&pool.worker).await {
            Ok(is_drained) => set(&pool, is_drained),
            // The next look may succeed.
            Err(error) => pool.stop_if_fatal(&error),
        }
        tokio::select! {
            Ok(()) = written.changed() => sleep_until(looked + REST).await,
            () = sleep(LONGEST_PAUSE) => {}
        }
    }
}

fn set(pool: &PoolState, is_drained: bool) {
    if pool.is_drained.send_replace(is_drained) == is_drained {
        return;
    }
    match (is_drained, pool.leases().all().len()) {
        (true, 0) => {
            tracing::info!("drained by an operator: no job runs, and none is claimed until this daemon is resumed")
        }
        (true, running) => {
            tracing::info!(
                "drained by an operator: jobs claimed before go on ({running}), others wait for another daemon"
            );
        }
        (false, _) => tracing::info!("resumed by an operator: this daemon claims jobs again"),
    }
}
