//! Unique keys when an application writes with SQL. The model test covers its inserts.

use jobq_harness::Backend;
use jobq_queue::{Enqueued, Id, ManualClock, NewJob, OnDuplicate, Timestamp, WriteContext};

use crate::model::backend;
use crate::store::{Queue, keyed, receipt};

#[test]
async fn a_deleted_holder_passes_its_key_to_its_successor() {
    let (store, application) = backend::open(Backend::current(), ManualClock::new(Timestamp::now())).await;
    let queue = Queue::of(store);
    let holder = queue.add(keyed("k")).await;
    queue.claim(1).await;
    let successor = queue.add(NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }).await;

    let delete = format!(r#"DELETE FROM "Order" WHERE id = '{holder}'"#);
    application.execute(&delete, &delete).await;
    assert_eq!(
        queue.store.enqueue(WriteContext::local(), vec![keyed("k")]).await.unwrap(),
        [Enqueued::Duplicate(successor.clone())]
    );
    assert_eq!(queue.claim(9).await[0].id, successor);
}

/// Replaces a running job with the key `k`, and cancels that job with an `UPDATE`. Returns its successor.
async fn successor_of_updated_holder() -> (Queue, backend::Application, Id) {
    let (store, application) = backend::open(Backend::current(), ManualClock::new(Timestamp::now())).await;
    let queue = Queue::of(store);
    let holder = queue.add(keyed("k")).await;
    queue.claim(1).await;
    let successor = queue.add(NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }).await;

    let update = format!(
        r#"UPDATE "Order" SET status = 'cancelled', completed_at = created_at, lease_until = NULL WHERE id = '{holder}'"#
    );
    application.execute(&update, &update).await;
    (queue, application, successor)
}

#[test]
async fn a_successor_takes_its_key_before_it_runs_if_an_update_finished_the_holder() {
    let (queue, _application, successor) = successor_of_updated_holder().await;
    assert_eq!(queue.claim(9).await[0].id, successor);
    assert_eq!(
        queue.store.enqueue(WriteContext::local(), vec![keyed("k")]).await.unwrap(),
        [Enqueued::Duplicate(successor)]
    );
}

#[test]
async fn a_successor_waits_for_a_job_that_took_its_key_after_an_update_finished_the_holder() {
    let (queue, _application, successor) = successor_of_updated_holder().await;
    let rival = queue.add(keyed("k")).await;
    let [running] = &queue.claim(9).await[..] else { panic!("only one job with the key runs") };
    assert_eq!(running.id, rival);

    queue.store.complete(receipt(running), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.claim(9).await[0].id, successor);
    assert_eq!(
        queue.store.enqueue(WriteContext::local(), vec![keyed("k")]).await.unwrap(),
        [Enqueued::Duplicate(successor)]
    );
}
