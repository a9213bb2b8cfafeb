//! Unclaiming jobs whose guests never started.

use std::time::Duration;

use jobq_queue::{Job, Next, Outcome, Status, WriteContext};

use super::{Queue, failure, job, receipt};

#[test]
async fn an_unclaimed_job_has_no_trace_of_the_claim_but_its_token() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let id = queue.add(job("work")).await;
    let before = queue.job(&id).await;
    let claimed = queue.claim(1).await.remove(0);
    queue.store.unclaim(vec![claimed.lease.clone()]).await.unwrap();
    assert_eq!(queue.job(&id).await, Job { lease: claimed.lease.token, ..before });
    assert_eq!(queue.outcomes(&id).await, []);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn an_unclaimed_job_keeps_its_earlier_attempts() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    queue.store.fail(WriteContext::local(), receipt(&first), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    let before = queue.job(&first.id).await;
    let second = queue.claim(1).await.remove(0);
    queue.store.unclaim(vec![second.lease.clone()]).await.unwrap();
    let stored = queue.job(&first.id).await;
    assert_eq!((stored.status, stored.attempts), (Status::Pending, 1));
    assert_eq!((stored.started_at, stored.error), (before.started_at, before.error));
    assert_eq!(queue.outcomes(&first.id).await, [Outcome::Failed]);
}

#[test]
async fn a_stale_lease_unclaims_nothing() {
    let queue = Queue::fresh();
    let stale = queue.in_state(Status::Completed).await;
    let before = queue.job(&stale.id).await;
    queue.store.unclaim(vec![stale.lease.clone()]).await.unwrap();
    assert_eq!(queue.job(&stale.id).await, before);
}

#[test]
async fn each_job_of_a_batch_is_restored_by_itself() {
    let queue = Queue::fresh();
    let stale = queue.running().await;
    queue.store.fail(WriteContext::local(), receipt(&stale), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    let retried = queue.job(&stale.id).await;
    let new = queue.add(job("work")).await;
    let mut leases = vec![stale.lease];
    leases.extend(queue.claim(2).await.into_iter().map(|claimed| claimed.lease));

    queue.store.unclaim(leases).await.unwrap();
    for (id, started_at) in [(&retried.id, retried.started_at), (&new, None)] {
        let stored = queue.job(id).await;
        assert_eq!((stored.status, stored.started_at), (Status::Pending, started_at));
    }
}
