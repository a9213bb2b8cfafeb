//! Unique keys belong to their job type, and schedules don't use them.

use jobq_queue::{Dependency, DropSteps, Enqueued, Filter, Id, NewJob, OnDuplicate, Retried, Status, WriteContext};

use super::schedules::spec;
use super::{HOUR, Queue, enqueue_concurrently, job, job_type, keyed, receipt};

const REPLACE: OnDuplicate = OnDuplicate::Replace { max_wait: None };

fn of_type(name: &str) -> NewJob {
    NewJob { job_type: job_type(name), ..keyed("k") }
}

fn nightly() -> NewJob {
    NewJob { exclusive_schedule: Some("nightly".into()), ..job("work") }
}

async fn retry(queue: &Queue, id: &Id) -> Retried {
    queue.store.retry(WriteContext::local(), id, DropSteps::All).await.unwrap()
}

#[test]
async fn a_job_neither_replaces_nor_blocks_one_of_another_type() {
    let queue = Queue::fresh();
    let pay = queue.add(of_type("pay")).await;
    let before = queue.job(&pay).await;
    let replacing = || NewJob { on_duplicate: REPLACE, ..of_type("work") };
    let jobs = vec![replacing(), of_type("mail"), replacing(), of_type("pay")];
    let work = jobs[0].id.clone();
    let mail = jobs[1].id.clone();
    assert_eq!(
        queue.store.enqueue(WriteContext::local(), jobs).await.unwrap(),
        [
            Enqueued::Added(work.clone()),
            Enqueued::Added(mail),
            Enqueued::Replaced(work.clone()),
            Enqueued::Duplicate(pay.clone())
        ]
    );
    assert_eq!(queue.job(&pay).await, before);
    for (name, holder) in [("pay", Some(pay)), ("work", Some(work)), ("other", None)] {
        assert_eq!(queue.store.holder(&job_type(name), "k", None).await.unwrap(), holder);
    }
    let filter = Filter { key: Some("k".into()), states: vec![Status::Pending], ..Filter::default() };
    assert_eq!(queue.store.list(filter).await.unwrap().jobs.len(), 3);
}

#[test]
async fn a_completed_job_holds_its_key_only_within_its_type() {
    let queue = Queue::fresh();
    queue.add(NewJob { unique_for: Some(HOUR), ..of_type("work") }).await;
    let claimed = queue.claim(1).await.remove(0);
    queue.store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.store.holder(&job_type("pay"), "k", None).await.unwrap(), None);
    queue.add(of_type("pay")).await;
}

#[test]
async fn another_type_blocks_neither_a_retry_nor_the_return_of_a_dependent() {
    let queue = Queue::fresh();
    let parent = queue.add(of_type("work")).await;
    let after = vec![Dependency { parent: parent.clone(), any_end: false }];
    let child = queue.add(NewJob { after, ..of_type("mail") }).await;
    queue.store.cancel(WriteContext::local(), &parent).await.unwrap();
    // A claim updates the children of parents that have changed.
    queue.claim(1).await;
    assert_eq!(queue.job(&child).await.status, Status::Cancelled);
    queue.add(of_type("pay")).await;
    assert_eq!(retry(&queue, &parent).await, Retried::From(Status::Cancelled));
    queue.claim(1).await;
    assert_eq!(queue.job(&child).await.status, Status::Pending);
}

#[test]
async fn an_exclusive_schedule_has_one_unfinished_job() {
    let queue = Queue::fresh();
    queue.store.set_schedules(vec![spec("nightly")], vec![]).await.unwrap();
    let first = queue.add(nightly()).await;
    for result in enqueue_concurrently(&queue, (0..5).map(|_| nightly())).await {
        assert_eq!(result.unwrap(), [Enqueued::Duplicate(first.clone())]);
    }
    queue.store.cancel(WriteContext::local(), &first).await.unwrap();
    let second = queue.add(nightly()).await;
    assert_eq!(retry(&queue, &first).await, Retried::KeyTaken(second.clone()));
    queue.store.cancel(WriteContext::local(), &second).await.unwrap();
    assert_eq!(retry(&queue, &first).await, Retried::From(Status::Cancelled));
}
