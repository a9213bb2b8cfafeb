//! The rule for unique keys, on the paths where two jobs have one key.

use std::time::Duration;

use jobq_queue::{
    CancelledBy, Claimed, Delivery, Dependency, DropSteps, Enqueued, Filter, Id, Key, NewJob, Next, OnDuplicate,
    Recipient, Retention, Retried, Signal, Status, WriteContext,
};

use super::{DAY, HOUR, Queue, failure, job, job_type, keyed, receipt, signals};

impl Queue {
    /// Starts a job with the key `k` and replaces it. Returns the holder and its successor.
    async fn replaced_while_running(&self, holder: NewJob) -> (Claimed, Id) {
        self.add(holder).await;
        let holder = self.claim(1).await.remove(0);
        let successor = self.add(NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }).await;
        (holder, successor)
    }

    pub(crate) async fn signal_by_key(&self) -> (Id, Delivery) {
        let recipient = Recipient::Key(job_type("work"), Key::parse("k").unwrap());
        self.store
            .signal(WriteContext::local(), recipient, Signal::new("go".into(), "1".into()).unwrap())
            .await
            .unwrap()
            .unwrap()
    }

    async fn enqueue_key(&self) -> Enqueued {
        self.store.enqueue(WriteContext::local(), vec![keyed("k")]).await.unwrap().remove(0)
    }

    /// Completes a job that then holds the key `k` for an hour.
    async fn completed_holder(&self) -> Id {
        self.add(NewJob { unique_for: Some(HOUR), ..keyed("k") }).await;
        let holder = self.claim(1).await.remove(0);
        self.store.complete(receipt(&holder), String::new(), vec![]).await.unwrap();
        holder.id
    }
}

#[test]
async fn a_signal_by_key_goes_to_the_waiting_holder_or_is_refused() {
    let queue = Queue::fresh();
    let (holder, successor) = queue.replaced_while_running(keyed("k")).await;
    assert_eq!(queue.signal_by_key().await, (holder.id.clone(), Delivery::Ambiguous));

    queue.store.wait(WriteContext::local(), signals::request(&holder, "go", None)).await.unwrap();
    queue.store.snooze(WriteContext::local(), receipt(&holder), DAY).await.unwrap();
    assert_eq!(queue.signal_by_key().await, (holder.id.clone(), Delivery::Delivered));
    assert_eq!(queue.signal_by_key().await, (holder.id.clone(), Delivery::Ambiguous), "the holder has its signal");
    let [woken] = &queue.claim(9).await[..] else { panic!("only the holder runs") };
    queue.store.wait(WriteContext::local(), signals::request(woken, "go", None)).await.unwrap();
    assert_eq!(queue.signal_by_key().await, (holder.id, Delivery::Ambiguous));

    queue.store.complete(receipt(woken), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.signal_by_key().await, (successor, Delivery::Delivered));
}

#[test]
async fn a_signal_by_key_is_ambiguous_once_the_wait_of_the_holder_has_timed_out() {
    let (queue, clock) = Queue::with_clock();
    let (holder, _) = queue.replaced_while_running(keyed("k")).await;
    signals::wait(&queue, &holder, Some(HOUR)).await;
    queue.store.snooze(WriteContext::local(), receipt(&holder), HOUR).await.unwrap();
    clock.set(clock.now().after(HOUR));
    assert_eq!(queue.signal_by_key().await, (holder.id, Delivery::Ambiguous));
}

#[test]
async fn a_filter_by_key_finds_the_holder_and_its_successor() {
    let queue = Queue::fresh();
    queue.replaced_while_running(keyed("k")).await;
    for states in [vec![], vec![Status::Pending, Status::Running]] {
        let found = queue.store.list(Filter { key: Some("k".into()), states, ..Filter::default() }).await.unwrap();
        assert_eq!(found.jobs.iter().map(|job| job.key.as_deref()).collect::<Vec<_>>(), [Some("k"); 2]);
    }
}

#[test]
async fn the_holder_keeps_its_key_if_its_successor_is_cancelled_or_deleted() {
    for is_deleted in [false, true] {
        let queue = Queue::fresh();
        let (holder, successor) = queue.replaced_while_running(keyed("k")).await;
        if is_deleted {
            let successor = queue.job(&successor).await.reference;
            queue.store.delete_many(WriteContext::local(), vec![successor], vec![Status::Pending]).await.unwrap();
        } else {
            queue.store.cancel(WriteContext::local(), &successor).await.unwrap();
            let retried = queue.store.retry(WriteContext::local(), &successor, DropSteps::None).await.unwrap();
            assert_eq!(retried, Retried::KeyTaken(holder.id.clone()));
        }
        assert_eq!(queue.enqueue_key().await, Enqueued::Duplicate(holder.id));
    }
}

#[test]
async fn the_successor_holds_the_key_as_soon_as_the_holder_has_finished() {
    for status in [Status::Completed, Status::Dead, Status::Cancelled] {
        let queue = Queue::fresh();
        let (holder, successor) = queue.replaced_while_running(NewJob { unique_for: Some(HOUR), ..keyed("k") }).await;
        match status {
            Status::Completed => _ = queue.store.complete(receipt(&holder), String::new(), vec![]).await.unwrap(),
            Status::Dead => {
                _ = queue.store.fail(WriteContext::local(), receipt(&holder), failure(Next::Dead)).await.unwrap()
            }
            _ => _ = queue.store.cancel(WriteContext::local(), &holder.id).await.unwrap(),
        }
        assert_eq!(queue.enqueue_key().await, Enqueued::Duplicate(successor.clone()), "{status}");
        assert_eq!(queue.claim(9).await[0].id, successor);
    }
}

#[test]
async fn a_completed_holder_prevents_a_retry_and_a_revival() {
    let (queue, clock) = Queue::with_clock();
    let parent = queue.add(job("parent")).await;
    let after = vec![Dependency { parent: parent.clone(), any_end: false }];
    let child = queue.add(NewJob { after, ..keyed("k") }).await;
    queue.store.cancel(WriteContext::local(), &parent).await.unwrap();
    queue.claim(9).await;
    let holder = queue.completed_holder().await;

    queue.store.retry(WriteContext::local(), &parent, DropSteps::None).await.unwrap();
    queue.claim(9).await;
    assert_eq!(queue.job(&child).await.cancelled_by, Some(CancelledBy::Replacement));
    let retry = async || queue.store.retry(WriteContext::local(), &child, DropSteps::None).await.unwrap();
    assert_eq!(retry().await, Retried::KeyTaken(holder));
    clock.set(clock.now().after(HOUR));
    assert_eq!(retry().await, Retried::From(Status::Cancelled));
}

#[test]
async fn retention_keeps_a_completed_job_while_it_holds_its_key() {
    let (queue, clock) = Queue::with_clock();
    let holder = queue.completed_holder().await;
    let retention = Retention { completed: Some(Duration::ZERO), cancelled: None, dead: None };
    assert_eq!(queue.store.prune(retention.into(), 9).await.unwrap().deleted, 0);
    assert_eq!(queue.enqueue_key().await, Enqueued::Duplicate(holder));
    clock.set(clock.now().after(HOUR));
    assert_eq!(queue.store.prune(retention.into(), 9).await.unwrap().deleted, 1);
}
