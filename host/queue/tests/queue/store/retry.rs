//! Manual retry.

use jobq_queue::{DropSteps, Id, NewJob, Next, Retried, Status, Timestamp, WriteContext};

use super::{Queue, failure, is_since, job, job_type, keyed, receipt};

#[test]
async fn failed_dead_and_cancelled_jobs_can_be_retried() {
    for status in [Status::Failed, Status::Dead, Status::Cancelled] {
        let queue = Queue::fresh();
        let watch = queue.other_jobs().await;
        let id = queue.in_state(status).await.id;
        let before = queue.job(&id).await;
        let outcomes = queue.outcomes(&id).await;
        let start = Timestamp::now();
        assert_eq!(
            queue.store.retry(WriteContext::local(), &id, DropSteps::None).await.unwrap(),
            Retried::From(status)
        );
        let stored = queue.job(&id).await;
        assert!(is_since(stored.scheduled_at, start));
        assert_eq!((stored.status, stored.completed_at), (Status::Pending, None));
        assert_eq!((stored.attempts, stored.error), (before.attempts, before.error));
        assert_eq!(queue.outcomes(&id).await, outcomes);
        assert_eq!(queue.claim(1).await.remove(0).attempt, stored.attempts + 1);
        watch.are_unchanged(&queue).await;
    }
}

#[test]
async fn other_states_cannot_be_retried() {
    for status in [Status::Pending, Status::Running, Status::Completed] {
        let queue = Queue::fresh();
        let id = queue.in_state(status).await.id;
        let before = queue.job(&id).await;
        assert_eq!(
            queue.store.retry(WriteContext::local(), &id, DropSteps::None).await.unwrap(),
            Retried::Forbidden(status)
        );
        assert_eq!(queue.job(&id).await, before);
    }
    let queue = Queue::fresh();
    assert_eq!(
        queue.store.retry(WriteContext::local(), &Id::generate(), DropSteps::None).await.unwrap(),
        Retried::NotFound
    );
}

#[test]
async fn a_retry_allows_another_attempt_and_keeps_the_jobs_limit() {
    for own in [Some(1), Some(5), None] {
        let queue = Queue::fresh();
        queue.add(NewJob { max_attempts: own, ..job("work") }).await;
        let claimed = queue.claim(1).await.remove(0);
        queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Dead)).await.unwrap();
        queue.store.retry(WriteContext::local(), &claimed.id, DropSteps::None).await.unwrap();
        let again = queue.claim(1).await.remove(0);
        assert_eq!((again.attempt, again.max_attempts), (2, own), "{own:?}");
    }
}

#[test]
async fn a_retry_takes_its_key_again_or_reports_the_holder() {
    let queue = Queue::fresh();
    let first = queue.add(keyed("k")).await;
    queue.store.cancel(WriteContext::local(), &first).await.unwrap();
    let second = queue.add(keyed("k")).await;
    let before = queue.job(&first).await;
    assert_eq!(
        queue.store.retry(WriteContext::local(), &first, DropSteps::None).await.unwrap(),
        Retried::KeyTaken(second.clone())
    );
    assert_eq!(queue.job(&first).await, before);
    queue.store.cancel(WriteContext::local(), &second).await.unwrap();
    assert_eq!(
        queue.store.retry(WriteContext::local(), &first, DropSteps::None).await.unwrap(),
        Retried::From(Status::Cancelled)
    );
    assert_eq!(queue.store.holder(&job_type("work"), "k", None).await.unwrap(), Some(first));
}
