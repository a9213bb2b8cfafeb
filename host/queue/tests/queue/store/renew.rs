//! Renew.

use jobq_queue::{Claim, Lease, StaleLease, Status};

use super::{DAY, EXPIRED, HOUR, Queue, claim, job, tester};

#[test]
async fn renew_extends_a_lease() {
    let (queue, clock) = Queue::with_clock();
    let watch = queue.other_jobs().await;
    queue.add(job("work")).await;
    let claimed = queue.store.claim(Claim { lease: HOUR * 5, ..claim("work", 1) }).await.unwrap().jobs.remove(0);
    clock.set(clock.now().after(HOUR));
    assert_eq!(queue.store.renew(vec![claimed.lease.clone()]).await.unwrap(), []);
    let stored = queue.job(&claimed.id).await;
    assert_eq!(stored.lease_until, Some(clock.now().after(HOUR * 5)), "by the length of its claim");
    assert_eq!((stored.status, stored.lease), (Status::Running, claimed.lease.token));
    watch.are_unchanged(&queue).await;
}

#[test]
async fn an_expired_lease_can_be_renewed_until_it_is_rescued() {
    let (queue, clock) = Queue::with_clock();
    let lease = queue.running().await.lease;
    clock.set(clock.now().after(DAY));
    assert_eq!(queue.store.renew(vec![lease.clone()]).await.unwrap(), []);
    assert_eq!(queue.store.rescue(EXPIRED, 9).await.unwrap(), []);
    assert_eq!(queue.store.stale(vec![lease]).await.unwrap(), []);
}

#[test]
async fn stale_leases_have_their_reason() {
    for status in Status::ALL.into_iter().filter(|status| *status != Status::Running) {
        let queue = Queue::fresh();
        let lease = queue.in_state(status).await.lease;
        let good = queue.running_again().await;
        let gone = Lease { job: queue.no_job().await, token: 1, worker: tester() };
        let before = queue.all().await;
        let all = vec![lease.clone(), good, gone.clone()];
        let expected = [
            StaleLease { lease, cancelled: status == Status::Cancelled },
            StaleLease { lease: gone, cancelled: false },
        ];
        assert_eq!(queue.store.stale(all.clone()).await.unwrap(), expected, "{status}");
        assert_eq!(queue.all().await, before);
        assert_eq!(queue.store.renew(all).await.unwrap(), expected, "{status}");
    }
}

#[test]
async fn a_lease_is_stale_once_another_worker_runs_the_job() {
    let queue = Queue::fresh();
    let first = queue.in_state(Status::Pending).await;
    let second = queue.claim(1).await.remove(0);
    assert_eq!(first.lease.job, second.lease.job);
    let stale = queue.store.renew(vec![first.lease.clone(), second.lease]).await.unwrap();
    assert_eq!(stale, [StaleLease { lease: first.lease, cancelled: false }]);
}

impl Queue {
    /// Enqueues and claims a job of a separate type, so that the claim can't take one of the test's other jobs.
    async fn running_again(&self) -> Lease {
        self.add(job("again")).await;
        self.store.claim(claim("again", 1)).await.unwrap().jobs.remove(0).lease
    }
}
