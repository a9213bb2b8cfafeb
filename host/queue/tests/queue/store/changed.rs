//! Waiting for changes.

use std::time::Duration;

use jobq_queue::ChangeCursor;
use tokio::time::timeout;

use super::{Queue, job};

/// How long a test waits for a change before it fails.
const TIMEOUT: Duration = Duration::from_secs(60);

const PACE: Duration = Duration::from_millis(1);
const NET: Duration = Duration::from_millis(1);

#[test]
async fn the_first_call_returns_at_once_and_the_next_waits() {
    let queue = Queue::fresh();
    let seen = queue.store.wait_for_change(ChangeCursor::default(), PACE, NET).await.unwrap();
    let next = queue.store.wait_for_change(seen, PACE, NET);
    tokio::pin!(next);
    assert!(timeout(Duration::from_millis(50), &mut next).await.is_err(), "nobody has written");
    queue.add(job("work")).await;
    next.await.unwrap();
}

#[test]
async fn an_empty_claim_is_not_a_change() {
    let queue = Queue::fresh();
    let seen = queue.store.wait_for_change(ChangeCursor::default(), PACE, NET).await.unwrap();
    queue.claim(1).await;
    assert!(timeout(Duration::from_millis(50), queue.store.wait_for_change(seen, PACE, NET)).await.is_err());
}

#[test]
async fn every_waiting_call_returns() {
    let queue = Queue::fresh();
    let seen = queue.store.wait_for_change(ChangeCursor::default(), PACE, NET).await.unwrap();
    let both = async {
        tokio::join!(
            queue.store.wait_for_change(seen, PACE, NET),
            queue.store.wait_for_change(seen, PACE, Duration::from_secs(3600))
        )
    };
    tokio::pin!(both);
    assert!(timeout(Duration::from_millis(20), &mut both).await.is_err());
    queue.add(job("work")).await;
    let (one, two) = both.await;
    one.unwrap();
    two.unwrap();
}

#[test]
async fn a_dropped_call_misses_nothing() {
    const NEVER: Duration = Duration::from_secs(3600);
    let queue = Queue::fresh();
    let mut seen = queue.store.wait_for_change(ChangeCursor::default(), PACE, NET).await.unwrap();
    for _ in 0..50 {
        queue.add(job("work")).await;
        for _ in 0..3 {
            // Drop the call at a random moment, such as after it has polled but before it has replied.
            let micros = fastrand::u64(0..300);
            if let Ok(change) =
                timeout(Duration::from_micros(micros), queue.store.wait_for_change(seen, NEVER, NEVER)).await
            {
                change.unwrap();
            }
        }
        seen = timeout(TIMEOUT, queue.store.wait_for_change(seen, NEVER, NEVER)).await.expect("it was lost").unwrap();
    }
}
