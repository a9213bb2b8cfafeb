//! Deleting jobs by request.

use jobq_queue::{Deleted, Id, LogCursor, Status, WriteContext};

use super::{Queue, job};

#[test]
async fn jobs_are_deleted_with_their_attempts_and_logs() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let mut ids = Vec::<Id>::new();
    let mut references = Vec::new();
    for status in [Status::Completed, Status::Dead, Status::Cancelled, Status::Failed] {
        let claimed = queue.in_state(status).await;
        ids.push(claimed.id);
        references.push(claimed.lease.job);
    }
    let waiting = queue.job(&queue.add(job("work")).await).await;
    ids.push(waiting.id);
    references.push(waiting.reference);
    let deleted = queue.store.delete_many(WriteContext::local(), references, Status::ALL.to_vec()).await.unwrap();
    assert_eq!(deleted, Deleted { deleted: 5, ..Deleted::default() });
    for id in ids {
        assert_eq!(queue.store.find(&id).await.unwrap(), None);
        assert!(queue.outcomes(&id).await.is_empty());
        assert!(queue.store.logs(&id, LogCursor::default()).await.unwrap().lines.is_empty());
    }
    watch.are_unchanged(&queue).await;
}

#[test]
async fn a_running_job_is_never_deleted() {
    let queue = Queue::fresh();
    let running = queue.running().await;
    let deleted =
        queue.store.delete_many(WriteContext::local(), vec![running.lease.job], Status::ALL.to_vec()).await.unwrap();
    assert_eq!(deleted, Deleted { gone: 1, ..Deleted::default() });
    assert_eq!(queue.job(&running.id).await.status, Status::Running);
}

#[test]
async fn jobs_in_other_states_and_deleted_ones_are_passed_over() {
    let queue = Queue::fresh();
    let dead = queue.in_state(Status::Dead).await;
    let watch = queue.other_jobs().await;
    let references = vec![dead.lease.job, queue.no_job().await];
    let deleted =
        queue.store.delete_many(WriteContext::local(), references.clone(), vec![Status::Completed]).await.unwrap();
    assert_eq!(deleted, Deleted { gone: 2, ..Deleted::default() });
    let deleted = queue.store.delete_many(WriteContext::local(), references, vec![Status::Dead]).await.unwrap();
    assert_eq!(deleted, Deleted { deleted: 1, gone: 1, ..Deleted::default() });
    watch.are_unchanged(&queue).await;
}
