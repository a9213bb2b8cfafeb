//! Unique keys when an application writes with SQL. The model test covers its inserts.

use jobq_harness::Backend;
use jobq_queue::{Enqueued, ManualClock, NewJob, OnDuplicate, Timestamp};

use crate::model::backend;
use crate::store::{Queue, keyed};

#[test]
async fn a_deleted_holder_passes_its_key_to_its_successor() {
    let (store, application) = backend::open(Backend::current(), ManualClock::new(Timestamp::now())).await;
    let queue = Queue::of(store);
    let holder = queue.add(keyed("k")).await;
    queue.claim(1).await;
    let successor = queue.add(NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }).await;

    let delete = format!(r#"DELETE FROM "Order" WHERE id = '{holder}'"#);
    application.execute(&delete, &delete).await;
    assert_eq!(queue.store.enqueue(vec![keyed("k")]).await.unwrap(), [Enqueued::Duplicate(successor.clone())]);
    assert_eq!(queue.claim(9).await[0].id, successor);
}
