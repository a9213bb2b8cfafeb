//! How long the last writes of a stopping daemon may take.

use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

/// Returns at the end of the grace period or when `force` is cancelled, but not before `min_wait` has passed.
///
/// If the attempts end early, a slow disk can use the rest of the grace period. The daemon still exits on time (I13).
pub async fn final_flush(grace_end: Instant, force: &CancellationToken, min_wait: Duration) {
    let min_wait = tokio::time::sleep(min_wait);
    tokio::select! {
        () = tokio::time::sleep_until(grace_end.into()) => {}
        () = force.cancelled() => {}
    }
    min_wait.await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_rest_of_the_grace_period_may_be_used_unless_somebody_hurries() {
        let force = CancellationToken::new();
        let grace_end = Instant::now() + Duration::from_secs(3600);
        let moments = final_flush(grace_end, &force, Duration::ZERO);
        tokio::pin!(moments);
        tokio::select! {
            biased;
            () = &mut moments => panic!("there is an hour left"),
            () = tokio::task::yield_now() => {}
        }
        force.cancel();
        moments.await;
        final_flush(Instant::now(), &CancellationToken::new(), Duration::ZERO).await;
    }
}
