//! Parked claims.

use std::time::Duration;

use jobq_queue::{ParkedClaim, Status};
use tokio::time::timeout;

use super::{Queue, claim, job};

#[test]
async fn an_added_job_is_leased_by_the_parked_claim() {
    let queue = Queue::fresh();
    let (parked, reply_rx) = ParkedClaim::new(claim("work", 9));
    queue.store.park_claim(parked.clone());
    let id = queue.add(job("work")).await;
    assert_eq!(queue.store.find(&id).await.unwrap().unwrap().status, Status::Running);
    let claims = reply_rx.await.unwrap().unwrap();
    assert_eq!(claims.jobs.iter().map(|claimed| &claimed.id).collect::<Vec<_>>(), [&id]);
    assert!(!parked.withdraw(), "it has been taken");
}

#[test]
async fn a_parked_claim_runs_once_and_replies_even_if_it_finds_nothing() {
    let queue = Queue::fresh();
    let (parked, reply_rx) = ParkedClaim::new(claim("work", 9));
    queue.store.park_claim(parked);
    let other = queue.add(job("other")).await;
    assert!(reply_rx.await.unwrap().unwrap().jobs.is_empty());
    let late = queue.add(job("work")).await;
    for id in [other, late] {
        assert_eq!(queue.store.find(&id).await.unwrap().unwrap().status, Status::Pending);
    }
}

#[test]
async fn a_withdrawn_claim_takes_nothing_and_does_not_reply() {
    let queue = Queue::fresh();
    let (parked, reply_rx) = ParkedClaim::new(claim("work", 9));
    queue.store.park_claim(parked.clone());
    assert!(parked.withdraw());
    let id = queue.add(job("work")).await;
    assert_eq!(queue.store.find(&id).await.unwrap().unwrap().status, Status::Pending);
    assert!(reply_rx.await.is_err() && parked.taken_at().is_none());
}

#[test]
async fn a_parked_claim_follows_the_order_of_claims() {
    let queue = Queue::fresh();
    let first = queue.add(job("work")).await;
    let (parked, reply_rx) = ParkedClaim::new(claim("work", 1));
    queue.store.park_claim(parked);
    let second = queue.add(job("work")).await;
    assert_eq!(reply_rx.await.unwrap().unwrap().jobs[0].id, first);
    assert_eq!(queue.store.find(&second).await.unwrap().unwrap().status, Status::Pending);
}

#[test]
async fn writes_that_add_no_job_do_not_run_it() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let (parked, reply_rx) = ParkedClaim::new(claim("work", 1));
    queue.store.park_claim(parked);
    queue.store.cancel(&id).await.unwrap();
    assert!(timeout(Duration::from_millis(20), reply_rx).await.is_err());
}
