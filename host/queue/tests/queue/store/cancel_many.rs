//! Bulk cancel.

use jobq_queue::{BulkResult, Cascade, Outcome, Status, Timestamp, WriteContext};

use super::{Queue, is_since, job};

#[test]
async fn cancel_many_does_what_cancel_does() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let running = queue.in_state(Status::Running).await;
    let failed = queue.in_state(Status::Failed).await;
    let pending = queue.job(&queue.add(job("work")).await).await;
    let jobs = [(running.id, running.lease.job), (failed.id, failed.lease.job), (pending.id, pending.reference)];
    let start = Timestamp::now();
    let from = vec![Status::Pending, Status::Running, Status::Failed];
    let references = jobs.iter().map(|(_, reference)| *reference).collect();
    let result = queue.store.cancel_many(WriteContext::local(), references, from, Cascade::Awaited).await.unwrap();
    assert_eq!(result, BulkResult { moved: 3, gone: 0, key_taken: 0, no_step: 0, parent_failed: 0 });
    for (id, _) in &jobs {
        let stored = queue.job(id).await;
        assert_eq!((stored.status, stored.lease_until), (Status::Cancelled, None));
        assert!(is_since(stored.completed_at.unwrap(), start));
    }
    assert_eq!(queue.outcomes(&jobs[0].0).await, [Outcome::Cancelled]);
    assert_eq!(queue.outcomes(&jobs[1].0).await, [Outcome::Failed]);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn jobs_that_left_the_given_states_or_were_deleted_are_skipped() {
    let queue = Queue::fresh();
    let running = queue.running().await;
    let waiting = queue.job(&queue.add(job("work")).await).await;
    let watch = queue.other_jobs().await;
    let references = vec![running.lease.job, waiting.reference, queue.no_job().await];
    let result = queue
        .store
        .cancel_many(WriteContext::local(), references, vec![Status::Pending], Cascade::Awaited)
        .await
        .unwrap();
    assert_eq!(result, BulkResult { moved: 1, gone: 2, key_taken: 0, no_step: 0, parent_failed: 0 });
    assert_eq!(queue.job(&running.id).await.status, Status::Running);
    assert_eq!(queue.job(&waiting.id).await.status, Status::Cancelled);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn bulk_operations_never_leave_a_final_state() {
    let queue = Queue::fresh();
    for status in [Status::Completed, Status::Dead, Status::Cancelled] {
        let claimed = queue.in_state(status).await;
        let before = queue.job(&claimed.id).await;
        let result = queue
            .store
            .cancel_many(WriteContext::local(), vec![claimed.lease.job], Status::ALL.to_vec(), Cascade::Awaited)
            .await
            .unwrap();
        assert_eq!(result, BulkResult { gone: 1, ..BulkResult::default() });
        assert_eq!(queue.job(&claimed.id).await, before);
    }
}
