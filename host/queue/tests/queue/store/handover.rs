//! What becomes of a job's signals when its unique key passes to the next job.

use jobq_queue::{Claimed, Delivery, Id, Next, Receipt, Signal, Status, WaitReply, WriteContext};

use super::awaited::spawn;
use super::signals::{self, send};
use super::{Queue, failure, job, keyed, receipt};

async fn running_holder(queue: &Queue) -> Claimed {
    queue.add(keyed("k")).await;
    queue.claim(1).await.remove(0)
}

async fn names_of_signals(queue: &Queue, id: &Id) -> Vec<String> {
    let signals = queue.store.waits(id).await.unwrap().signals;
    let mut names: Vec<String> = signals.into_iter().map(|signal| signal.name).collect();
    names.sort();
    names
}

#[test]
async fn a_follow_up_with_the_key_gets_the_signals_that_the_job_has_not_read() {
    for is_in_step in [false, true] {
        for drops_steps in [false, true] {
            let queue = Queue::fresh();
            let holder = running_holder(&queue).await;
            send(&queue, &holder.id, "read", "0").await;
            queue.store.wait(WriteContext::local(), signals::request(&holder, "read", None)).await.unwrap();
            assert_eq!(queue.signal_by_key().await, (holder.id.clone(), Delivery::Delivered));

            let mut follow_ups = vec![job("other"), keyed("k")];
            if is_in_step {
                spawn(&queue, &holder, std::mem::take(&mut follow_ups)).await;
            }
            let receipt = Receipt { drops_steps, ..receipt(&holder) };
            queue.store.complete(receipt, String::new(), follow_ups).await.unwrap();

            let next = queue.claim(1).await.remove(0);
            assert_eq!(names_of_signals(&queue, &next.id).await, ["go"]);
            assert_eq!(names_of_signals(&queue, &holder.id).await, ["read"]);
            assert_eq!(signals::wait(&queue, &next, None).await, WaitReply::Done(0, r#"{"signal":1}"#.into()));
        }
    }
}

#[test]
async fn a_signal_for_a_wait_that_the_holder_has_left_reaches_its_successor_however_the_holder_ends() {
    for status in [Status::Completed, Status::Dead, Status::Cancelled] {
        let queue = Queue::fresh();
        let holder = running_holder(&queue).await;
        signals::wait(&queue, &holder, None).await;
        let successor = spawn(&queue, &holder, vec![keyed("k")]).await.remove(0);
        assert_eq!(queue.signal_by_key().await, (holder.id.clone(), Delivery::Delivered));
        match status {
            Status::Completed => _ = queue.store.complete(receipt(&holder), String::new(), vec![]).await.unwrap(),
            Status::Dead => {
                _ = queue.store.fail(WriteContext::local(), receipt(&holder), failure(Next::Dead)).await.unwrap()
            }
            _ => _ = queue.store.cancel(WriteContext::local(), &holder.id).await.unwrap(),
        }
        assert_eq!(names_of_signals(&queue, &successor).await, ["go"], "{status}");
    }
}

#[test]
async fn a_later_job_with_the_key_inherits_nothing() {
    let queue = Queue::fresh();
    let holder = running_holder(&queue).await;
    queue.signal_by_key().await;
    queue.store.complete(receipt(&holder), String::new(), vec![keyed("another")]).await.unwrap();
    queue.add(keyed("k")).await;
    assert_eq!(queue.signal_by_key().await.1, Delivery::Delivered);
    assert_eq!(names_of_signals(&queue, &holder.id).await, ["go"]);
}

#[test]
async fn a_successor_keeps_its_own_signals_and_inherits_only_as_many_as_fit() {
    let queue = Queue::fresh();
    let holder = running_holder(&queue).await;
    let successor = spawn(&queue, &holder, vec![keyed("k")]).await.remove(0);
    for name in ["go", "x", "y"] {
        send(&queue, &holder.id, name, "1").await;
    }
    send(&queue, &successor, "go", "2").await;
    for number in 2..Signal::MAX_PER_JOB {
        send(&queue, &successor, &number.to_string(), "2").await;
    }
    queue.store.complete(receipt(&holder), String::new(), vec![]).await.unwrap();

    assert_eq!(names_of_signals(&queue, &holder.id).await, ["go", "y"]);
    let next = queue.claim(1).await.remove(0);
    assert_eq!(signals::wait(&queue, &next, None).await, WaitReply::Done(0, r#"{"signal":2}"#.into()));
}
