//! Cancel.

use jobq_queue::{
    AttemptWrite, Cancelled, Id, Lease, LogCursor, Next, Outcome, Progress, Receipt, Status, Timestamp, WorkerName,
    WriteContext,
};

use super::progress::progress;
use super::{HOUR, Queue, failure, is_since, line, receipt};

#[test]
async fn a_waiting_job_is_cancelled() {
    for status in [Status::Pending, Status::Failed] {
        let queue = Queue::fresh();
        let watch = queue.other_jobs().await;
        let id = queue.in_state(status).await.id;
        let before = queue.job(&id).await;
        let outcomes = queue.outcomes(&id).await;
        let start = Timestamp::now();
        assert_eq!(queue.store.cancel(WriteContext::local(), &id).await.unwrap(), Cancelled::From(status));
        let stored = queue.job(&id).await;
        assert!(is_since(stored.completed_at.unwrap(), start));
        assert_eq!((stored.status, stored.attempts), (Status::Cancelled, before.attempts));
        assert_eq!((stored.error, stored.scheduled_at), (before.error, before.scheduled_at));
        assert_eq!(queue.outcomes(&id).await, outcomes);
        assert!(queue.claim(1).await.is_empty());
        watch.are_unchanged(&queue).await;
    }
}

#[test]
async fn a_cancelled_running_job_is_never_overwritten() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let claimed = queue.running().await;
    assert_eq!(queue.store.cancel(WriteContext::local(), &claimed.id).await.unwrap(), Cancelled::From(Status::Running));
    let stored = queue.job(&claimed.id).await;
    assert_eq!((stored.status, stored.attempts, stored.lease_until), (Status::Cancelled, 0, None));
    let entry = queue.store.attempts(&claimed.id).await.unwrap().remove(0);
    assert_eq!((entry.attempt, entry.outcome, entry.lease), (1, Outcome::Cancelled, claimed.lease.token));
    assert_eq!(entry.started_at.after(entry.duration), stored.completed_at.unwrap());
    let end = || receipt(&claimed);
    assert_eq!(queue.store.complete(end(), "late".into(), vec![]).await.unwrap(), AttemptWrite::LeaseLost);
    assert_eq!(
        queue.store.fail(WriteContext::local(), end(), failure(Next::Dead)).await.unwrap(),
        AttemptWrite::LeaseLost
    );
    assert_eq!(queue.job(&claimed.id).await, stored);
    assert_eq!(queue.outcomes(&claimed.id).await, [Outcome::Cancelled]);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn the_attempt_of_a_cancelled_job_gets_what_its_guest_still_does() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    queue.store.cancel(WriteContext::local(), &claimed.id).await.unwrap();
    let stored = queue.job(&claimed.id).await;
    let update = Progress { lines: vec![line("so long")], ..progress(&claimed, 9, "no") };
    queue.store.save_progress(WriteContext::local(), vec![update]).await.unwrap();
    let other = Lease { worker: WorkerName::new("another"), ..claimed.lease.clone() };
    // The last call repeats the previous one, as a worker does after a lost response.
    for lease in [other, claimed.lease.clone(), claimed.lease.clone()] {
        let end = Receipt { lease, duration: HOUR, ..receipt(&claimed) };
        assert_eq!(queue.store.requeue(end).await.unwrap(), AttemptWrite::LeaseLost);
    }
    assert_eq!(queue.job(&claimed.id).await, stored);
    let entry = queue.store.attempts(&claimed.id).await.unwrap().remove(0);
    assert_eq!((entry.outcome, entry.duration, entry.fuel), (Outcome::Cancelled, HOUR, receipt(&claimed).fuel));
    assert!(entry.warm);
    assert_eq!(entry.computed, receipt(&claimed).computed);
    assert_eq!((entry.peak_memory, entry.digest), (receipt(&claimed).peak_memory, receipt(&claimed).digest));
    let lines = queue.store.logs(&claimed.id, LogCursor::default()).await.unwrap().lines;
    assert_eq!(lines.iter().map(|line| line.message.as_str()).collect::<Vec<_>>(), ["so long", "goodbye"]);
}

#[test]
async fn a_finished_job_is_not_cancelled() {
    for status in Status::ALL.into_iter().filter(|status| status.is_terminal()) {
        let queue = Queue::fresh();
        let id = queue.in_state(status).await.id;
        let before = queue.job(&id).await;
        assert_eq!(queue.store.cancel(WriteContext::local(), &id).await.unwrap(), Cancelled::Forbidden(status));
        assert_eq!(queue.job(&id).await, before);
    }
}

#[test]
async fn a_job_that_does_not_exist_is_not_found() {
    let queue = Queue::fresh();
    assert_eq!(queue.store.cancel(WriteContext::local(), &Id::generate()).await.unwrap(), Cancelled::NotFound);
}
