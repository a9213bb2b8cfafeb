//! Enqueue with an idempotency key.

use jobq_queue::{Digest, Enqueued, KeyedResponse, NewJob, OnDuplicate, RequestKey, Retention, WriteContext};

use super::{HOUR, Queue, job, keyed};

fn request(key: u8, body: u8) -> RequestKey {
    RequestKey { key: Digest([key; 32]), body: Digest([body; 32]) }
}

#[test]
async fn a_repeated_request_gets_the_first_response_and_changes_nothing() {
    let queue = Queue::fresh();
    let held = queue.add(keyed("held")).await;
    let replaced = queue.add(keyed("replaced")).await;
    let replace = || NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("replaced") };
    let added = job("work");
    let jobs = |added| vec![added, keyed("held"), replace()];
    let results =
        vec![Enqueued::Added(added.id.clone()), Enqueued::Duplicate(held.clone()), Enqueued::Replaced(replaced)];
    assert_eq!(queue.store.replay(request(1, 1)).await.unwrap(), None);
    assert_eq!(
        queue.store.enqueue_once(WriteContext::local(), request(1, 1), jobs(added)).await.unwrap(),
        KeyedResponse::First(results.clone())
    );
    queue.store.cancel(WriteContext::local(), &held).await.unwrap();
    queue.store.enqueue(WriteContext::local(), vec![NewJob { priority: 7, ..replace() }]).await.unwrap();
    let before = queue.all().await;
    let replayed = KeyedResponse::Replayed(results);
    assert_eq!(
        queue.store.enqueue_once(WriteContext::local(), request(1, 1), jobs(job("work"))).await.unwrap(),
        replayed
    );
    assert_eq!(queue.store.replay(request(1, 1)).await.unwrap(), Some(replayed));
    assert_eq!(
        queue.store.enqueue_once(WriteContext::local(), request(1, 2), jobs(job("work"))).await.unwrap(),
        KeyedResponse::Conflict
    );
    assert_eq!(queue.all().await, before);
}

#[test]
async fn a_refused_request_does_not_use_up_its_key() {
    let queue = Queue::fresh();
    queue
        .store
        .enqueue_once(WriteContext::local(), request(1, 1), vec![NewJob { max_attempts: Some(0), ..job("work") }])
        .await
        .unwrap_err();
    assert_eq!(queue.store.replay(request(1, 1)).await.unwrap(), None);
}

#[test]
async fn a_response_is_kept_for_seven_days() {
    let (queue, clock) = Queue::with_clock();
    queue.store.enqueue_once(WriteContext::local(), request(1, 1), vec![job("work")]).await.unwrap();
    for (passed, is_kept) in [(RequestKey::RETENTION, true), (HOUR, false)] {
        clock.set(clock.now().after(passed));
        queue.store.prune(Retention::default().into(), 9).await.unwrap();
        assert_eq!(queue.store.replay(request(1, 1)).await.unwrap().is_some(), is_kept);
    }
}
