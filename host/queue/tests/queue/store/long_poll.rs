//! Long polls.

use std::time::Duration;

use jobq_queue::{LongPoll, Status, WriteContext};
use tokio::time::timeout;

use super::{Queue, claim, job};

#[test]
async fn an_added_job_is_leased_by_the_long_poll() {
    let queue = Queue::fresh();
    let (long_poll, reply_rx) = LongPoll::new(claim("work", 9));
    queue.store.start_long_poll(long_poll.clone());
    let id = queue.add(job("work")).await;
    assert_eq!(queue.store.find(&id).await.unwrap().unwrap().status, Status::Running);
    let claims = reply_rx.await.unwrap().unwrap();
    assert_eq!(claims.jobs.iter().map(|claimed| &claimed.id).collect::<Vec<_>>(), [&id]);
    assert!(!long_poll.withdraw(), "it has been taken");
}

#[test]
async fn a_long_poll_runs_once_and_replies_even_if_it_finds_nothing() {
    let queue = Queue::fresh();
    let (long_poll, reply_rx) = LongPoll::new(claim("work", 9));
    queue.store.start_long_poll(long_poll);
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
    let (long_poll, reply_rx) = LongPoll::new(claim("work", 9));
    queue.store.start_long_poll(long_poll.clone());
    assert!(long_poll.withdraw());
    let id = queue.add(job("work")).await;
    assert_eq!(queue.store.find(&id).await.unwrap().unwrap().status, Status::Pending);
    assert!(reply_rx.await.is_err() && long_poll.taken_at().is_none());
}

#[test]
async fn a_long_poll_follows_the_order_of_claims() {
    let queue = Queue::fresh();
    let first = queue.add(job("work")).await;
    let (long_poll, reply_rx) = LongPoll::new(claim("work", 1));
    queue.store.start_long_poll(long_poll);
    let second = queue.add(job("work")).await;
    assert_eq!(reply_rx.await.unwrap().unwrap().jobs[0].id, first);
    assert_eq!(queue.store.find(&second).await.unwrap().unwrap().status, Status::Pending);
}

#[test]
async fn writes_that_add_no_job_do_not_run_it() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let (long_poll, reply_rx) = LongPoll::new(claim("work", 1));
    queue.store.start_long_poll(long_poll);
    queue.store.cancel(WriteContext::local(), &id).await.unwrap();
    assert!(timeout(Duration::from_millis(20), reply_rx).await.is_err());
}
