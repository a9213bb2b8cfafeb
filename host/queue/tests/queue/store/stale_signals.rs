//! A signal belongs to the payload that it was sent for.

use jobq_queue::{
    Claimed, Delivery, DropSteps, Edit, Edited, Id, NewJob, Next, OnDuplicate, Payload, Retried, Status, WriteContext,
};

use super::signals::{self, send};
use super::{HOUR, Queue, failure, keyed, receipt};

fn amount(json: &str) -> Payload {
    Payload::parse(json.to_owned(), 100).unwrap()
}

fn payment(json: &str) -> NewJob {
    NewJob { payload: amount(json), on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }
}

async fn approved(queue: &Queue) -> Id {
    let id = queue.add(payment("[10, 0]")).await;
    assert_eq!(send(queue, &id, "go", "1").await, Delivery::Delivered);
    id
}

async fn is_approved(queue: &Queue, id: &Id) -> bool {
    !queue.store.waits(id).await.unwrap().signals.is_empty()
}

async fn replace(queue: &Queue, json: &str) -> Id {
    queue.store.enqueue(WriteContext::local(), vec![payment(json)]).await.unwrap()[0].id().clone()
}

async fn fail(queue: &Queue, job: &Claimed, next: Next) {
    queue.store.fail(WriteContext::local(), receipt(job), failure(next)).await.unwrap();
}

#[test]
async fn a_replacement_has_the_signals_only_if_it_has_the_same_payload() {
    for status in [Status::Pending, Status::Failed, Status::Running] {
        for (json, is_same) in [("[10,0]", true), ("[9000, 0]", false)] {
            let queue = Queue::fresh();
            approved(&queue).await;
            let running = if status == Status::Pending { None } else { queue.claim(1).await.pop() };
            if let Some(job) = &running
                && status == Status::Failed
            {
                fail(&queue, job, Next::Retry(HOUR)).await;
            }
            let new = replace(&queue, json).await;
            if let Some(job) = &running
                && status == Status::Running
            {
                fail(&queue, job, Next::Dead).await;
            }
            assert_eq!(is_approved(&queue, &new).await, is_same, "{status} {json}");
        }
    }
}

#[test]
async fn an_edit_of_the_payload_deletes_the_signals_and_says_so() {
    let queue = Queue::fresh();
    let id = approved(&queue).await;
    for (json, is_same) in [("[10, 0]", true), ("9000", false)] {
        let edit = Edit { payload: Some(amount(json)), ..Edit::default() };
        assert_eq!(queue.store.edit(WriteContext::local(), &id, edit).await.unwrap(), Edited::Done);
        assert_eq!(is_approved(&queue, &id).await, is_same);
    }
    let changes = queue.store.manual_changes(&id).await.unwrap();
    assert!(changes.iter().any(|change| change.detail.starts_with("deleted the signals `go`")), "{changes:?}");
}

#[test]
async fn the_payload_cannot_change_under_a_signal_that_a_replay_would_hand_over() {
    let queue = Queue::fresh();
    let id = approved(&queue).await;
    let job = queue.claim(1).await.remove(0);
    signals::wait(&queue, &job, None).await;
    fail(&queue, &job, Next::Retry(HOUR)).await;

    let edit = Edit { payload: Some(amount("9000")), ..Edit::default() };
    assert_eq!(queue.store.edit(WriteContext::local(), &id, edit).await.unwrap(), Edited::Signalled("go".into()));
    let retry = async |steps| queue.store.retry_with(WriteContext::local(), &id, steps, amount("9000")).await.unwrap();
    assert_eq!(retry(DropSteps::None).await, Retried::Signalled("go".into()));
    assert_eq!(queue.job(&id).await.payload, "[10, 0]");

    assert_eq!(retry(DropSteps::From("go".into())).await, Retried::From(Status::Failed));
    assert!(!is_approved(&queue, &id).await);
}

#[test]
async fn a_fresh_retry_starts_without_signals() {
    let queue = Queue::fresh();
    let id = approved(&queue).await;
    for (steps, is_kept) in [(DropSteps::None, true), (DropSteps::All, false)] {
        fail(&queue, &queue.claim(1).await.remove(0), Next::Dead).await;
        queue.store.retry(WriteContext::local(), &id, steps).await.unwrap();
        assert_eq!(is_approved(&queue, &id).await, is_kept);
    }
}

#[test]
async fn a_repeated_signal_is_a_duplicate_even_after_the_job_has_completed() {
    let queue = Queue::fresh();
    let id = approved(&queue).await;
    queue.store.complete(receipt(&queue.claim(1).await[0]), String::new(), Vec::new()).await.unwrap();
    assert_eq!(send(&queue, &id, "go", "1").await, Delivery::Duplicate);
    assert_eq!(send(&queue, &id, "go", "2").await, Delivery::Finished(Status::Completed));
}
