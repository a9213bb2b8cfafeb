//! Every operation in every state, checked against the state machine.

use std::time::Duration;

use jobq_queue::{
    Cascade, DropSteps, Event, Id, Lease, LogCursor, Next, Progress, Receipt, StaleLease, Status, WorkerName,
    WriteContext,
};

use super::{DAY, EXPIRED, Queue, failure, line, receipt};

#[test]
async fn each_operation_follows_the_state_machine() {
    for status in Status::ALL {
        for event in Event::ALL {
            let queue = Queue::fresh();
            let watch = queue.other_jobs().await;
            let claimed = queue.in_state(status).await;
            let before = queue.job(&claimed.id).await;
            apply_event(&queue, event, &claimed.id, receipt(&claimed)).await;
            let after = queue.job(&claimed.id).await;
            match status.after(event) {
                Some(expected) => assert_eq!(after.status, expected, "{status} {event:?}"),
                None => assert_eq!(after, before, "{status} {event:?}"),
            }
            assert_eq!(after.completed_at.is_some(), after.status.is_terminal(), "{status} {event:?}");
            assert_eq!(after.lease_until.is_some(), after.status == Status::Running, "{status} {event:?}");
            watch.are_unchanged(&queue).await;
        }
    }
}

#[test]
async fn bulk_operations_and_rescue_follow_the_state_machine() {
    for status in Status::ALL {
        for event in [Event::Requeue, Event::Cancel, Event::Retry, Event::FailRetryably] {
            let (queue, clock) = Queue::with_clock();
            let claimed = queue.in_state(status).await;
            clock.set(clock.now().after(DAY));
            let before = queue.job(&claimed.id).await;
            let store = &queue.store;
            let one = vec![claimed.lease.job];
            let any = Status::ALL.to_vec();
            match event {
                Event::Requeue => store.unclaim(vec![claimed.lease]).await.unwrap(),
                Event::Cancel => {
                    _ = store.cancel_many(WriteContext::local(), one, any, Cascade::Awaited).await.unwrap()
                }
                Event::Retry => _ = store.retry_many(WriteContext::local(), one, any, DropSteps::None).await.unwrap(),
                _ => _ = store.rescue(EXPIRED, 9).await.unwrap(),
            }
            let after = queue.job(&claimed.id).await;
            match status.after(event) {
                Some(expected) => assert_eq!(after.status, expected, "{status} {event:?}"),
                None => assert_eq!(after, before, "{status} {event:?}"),
            }
        }
    }
}

#[test]
async fn only_a_running_job_can_be_renewed_or_save_progress() {
    for status in Status::ALL {
        let queue = Queue::fresh();
        let claimed = queue.in_state(status).await;
        let before = queue.job(&claimed.id).await;
        queue.store.renew(vec![claimed.lease.clone()]).await.unwrap();
        let update = Progress { lease: claimed.lease, lines: vec![], progress: Some((7, "so far".into())) };
        queue.store.save_progress(WriteContext::local(), vec![update]).await.unwrap();
        assert_eq!(queue.job(&claimed.id).await != before, status == Status::Running, "{status}");
    }
}

#[test]
async fn a_worker_presumed_dead_cannot_overwrite_its_successor() {
    for event in
        [Event::Complete, Event::FailRetryably, Event::FailPermanently, Event::Snooze, Event::Requeue, Event::Abort]
    {
        let queue = Queue::fresh();
        let first = queue.in_state(Status::Pending).await;
        let second = queue.claim(1).await.remove(0);
        assert_eq!(first.lease.job, second.lease.job);
        let before = (queue.job(&first.id).await, queue.outcomes(&first.id).await);
        apply_event(&queue, event, &first.id, receipt(&first)).await;
        queue.store.unclaim(vec![first.lease.clone()]).await.unwrap();
        assert_eq!((queue.job(&first.id).await, queue.outcomes(&first.id).await), before, "{event:?}");
    }
}

#[test]
async fn another_worker_cannot_use_a_valid_token() {
    let queue = Queue::fresh();
    let held = queue.running().await;
    let other = Lease { worker: WorkerName::new("another"), ..held.lease.clone() };
    let before = (queue.job(&held.id).await, queue.outcomes(&held.id).await);
    for event in
        [Event::Complete, Event::FailRetryably, Event::FailPermanently, Event::Snooze, Event::Requeue, Event::Abort]
    {
        let end = Receipt { lease: other.clone(), ..receipt(&held) };
        apply_event(&queue, event, &held.id, end).await;
        assert_eq!((queue.job(&held.id).await, queue.outcomes(&held.id).await), before, "{event:?}");
    }
    let update = Progress { lease: other.clone(), lines: vec![line("no")], progress: Some((1, "no".into())) };
    queue.store.save_progress(WriteContext::local(), vec![update]).await.unwrap();
    queue.store.unclaim(vec![other.clone()]).await.unwrap();
    let stale = [StaleLease { lease: other.clone(), cancelled: false }];
    assert_eq!(queue.store.renew(vec![other.clone()]).await.unwrap(), stale);
    assert_eq!(queue.store.stale(vec![other]).await.unwrap(), stale);
    assert_eq!((queue.job(&held.id).await, queue.outcomes(&held.id).await), before);
    assert_eq!(queue.store.logs(&held.id, LogCursor::default()).await.unwrap().lines, []);
}

async fn apply_event(queue: &Queue, event: Event, id: &Id, end: Receipt) {
    let store = &queue.store;
    match event {
        Event::Claim => _ = queue.claim(9).await,
        Event::Complete => _ = store.complete(end, "done".into(), vec![]).await.unwrap(),
        Event::FailRetryably => {
            _ = store.fail(WriteContext::local(), end, failure(Next::Retry(Duration::ZERO))).await.unwrap()
        }
        Event::FailPermanently => _ = store.fail(WriteContext::local(), end, failure(Next::Dead)).await.unwrap(),
        Event::Snooze => _ = store.snooze(WriteContext::local(), end, DAY).await.unwrap(),
        Event::Requeue => _ = store.requeue(end).await.unwrap(),
        Event::Abort => _ = store.abort_suspended(end.lease, "mistake".into()).await.unwrap(),
        Event::Cancel => _ = store.cancel(WriteContext::local(), id).await.unwrap(),
        Event::Retry => _ = store.retry(WriteContext::local(), id, DropSteps::None).await.unwrap(),
    }
}
