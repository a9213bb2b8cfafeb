//! Rescue after an external worker has crashed: which lost attempts count (I6).

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_queue::{Claim, Crashes, ExternalName, Id, NewJob, Outcome, RetryPolicy, Status, TypeRules, WorkerName};

use super::{DAY, EXPIRED, Queue, claim, claim_under, job};

fn name(name: &str, owner: Option<&str>) -> WorkerName {
    ExternalName { name, owner }.for_claim()
}

/// Enqueues a job, and lets `worker` claim it with a lease that ends at once.
async fn abandon(queue: &Queue, worker: &str, max_attempts: u32) -> Id {
    let id = queue.add(NewJob { max_attempts: Some(max_attempts), ..job("work") }).await;
    let claim = Claim { worker: name(worker, None), lease: Duration::ZERO, ..claim("work", 1) };
    assert_eq!(queue.store.claim(claim).await.unwrap().jobs.len(), 1);
    id
}

async fn state(queue: &Queue, id: &Id) -> (Status, u32, Crashes) {
    let job = queue.store.find(id).await.unwrap().unwrap();
    (job.status, job.attempts, job.crashes)
}

#[test]
async fn attempts_that_a_worker_loses_together_do_not_count() {
    let queue = Queue::fresh();
    let together = [abandon(&queue, "web-1", 2).await, abandon(&queue, "web-1", 2).await];
    let alone = abandon(&queue, "web-2", 2).await;
    assert_eq!(queue.store.rescue(EXPIRED, 9).await.unwrap().len(), 3);
    for id in &together {
        assert_eq!(state(&queue, id).await, (Status::Pending, 0, Crashes(1)));
        assert_eq!(queue.store.attempts(id).await.unwrap()[0].outcome, Outcome::Requeued);
    }
    assert_eq!(state(&queue, &alone).await, (Status::Failed, 1, Crashes(0)));
}

#[test]
async fn a_job_that_must_not_run_twice_is_dead_even_if_it_was_not_alone() {
    let queue = Queue::fresh();
    let once = abandon(&queue, "web-1", 1).await;
    let dead_on_lost = queue.add(job("work")).await;
    let retry = RetryPolicy { dead_on: BTreeSet::from([Outcome::Lost]), ..RetryPolicy::default() };
    let strict = claim_under("work", 1, TypeRules { retry, ..TypeRules::default() });
    queue.store.claim(Claim { worker: name("web-1", None), lease: Duration::ZERO, ..strict }).await.unwrap();
    let neighbour = abandon(&queue, "web-1", 2).await;
    queue.store.rescue(EXPIRED, 9).await.unwrap();
    for id in [&once, &dead_on_lost] {
        assert_eq!(state(&queue, id).await, (Status::Dead, 1, Crashes(0)));
    }
    assert_eq!(state(&queue, &neighbour).await, (Status::Pending, 0, Crashes(1)));
}

#[test]
async fn a_worker_is_known_by_its_name_and_owner() {
    let queue = Queue::fresh();
    let mut jobs = Vec::new();
    for worker in [name("wéb", None), name("wéb", Some("ci")), name("wéb~2", None), name("wéb", None)] {
        queue.add(job("work")).await;
        let claims = queue.store.claim(Claim { worker, lease: DAY, ..claim("work", 1) }).await.unwrap();
        jobs.push(claims.jobs[0].lease.job);
    }
    let attempts = queue.store.attempts_of_same_worker(name("wéb", None)).await.unwrap();
    assert_eq!(attempts.iter().map(|attempt| attempt.job).collect::<Vec<_>>(), [jobs[0], jobs[3]]);
    assert_eq!(queue.store.attempts_of_same_worker(WorkerName::new("wéb")).await.unwrap(), []);
}
