//! Manual edits, and the record of every manual change.

use std::time::Duration;

use jobq_queue::{
    Cascade, Dependency, DropSteps, Due, Edit, Edited, Group, Id, NewJob, Payload, Status, Timestamp, WriteContext,
};

use super::{DAY, HOUR, Queue, due_in, is_since, job};

async fn actions(queue: &Queue, id: &Id) -> Vec<(String, String)> {
    let changes = queue.store.manual_changes(id).await.unwrap();
    assert!(
        changes.iter().all(|change| change.who.contains('@') && is_since(change.time, Timestamp::now().before(HOUR)))
    );
    changes.into_iter().map(|change| (change.action, change.detail)).collect()
}

#[test]
async fn a_waiting_job_takes_the_new_values_and_keeps_the_others() {
    let queue = Queue::fresh();
    let others = queue.other_jobs().await;
    let id = queue.add(NewJob { start_within: Some(HOUR), max_attempts: Some(2), ..due_in(DAY) }).await;
    let before = queue.job(&id).await;
    let due = before.scheduled_at.before(DAY / 2);
    let edit = Edit {
        payload: Some(Payload::parse(" [1] ".into(), 9).unwrap()),
        priority: Some(-7),
        due: Some(Due::At(due)),
        timeout: Some(Duration::from_millis(1500)),
        group: Some(Group::parse("g").unwrap()),
        max_attempts: None,
    };
    assert_eq!(queue.store.edit(WriteContext::local(), &id, edit).await.unwrap(), Edited::Done);
    let mut expected = before.clone();
    (expected.payload, expected.priority, expected.scheduled_at) = (" [1] ".into(), -7, due);
    expected.timeout = Some(Duration::from_millis(1500));
    (expected.start_by, expected.group) = (Some(due.after(HOUR)), Some("g".into()));
    assert_eq!(queue.job(&id).await, expected);
    let later = Edit { due: Some(Due::At(due.after(HOUR))), max_attempts: Some(9), ..Edit::default() };
    queue.store.edit(WriteContext::local(), &id, later).await.unwrap();
    (expected.scheduled_at, expected.start_by, expected.max_attempts) =
        (due.after(HOUR), Some(due.after(2 * HOUR)), Some(9));
    assert_eq!(queue.job(&id).await, expected);
    let detail = format!("payload of 5 bytes, priority -7, due {due}, timeout 1.5s, group `g`");
    assert_eq!(actions(&queue, &id).await[0], ("edited".into(), detail));
    others.are_unchanged(&queue).await;
}

#[test]
async fn a_new_time_decides_when_the_job_is_claimed() {
    let queue = Queue::fresh();
    let sooner = queue.add(due_in(DAY)).await;
    let later = queue.add(job("work")).await;
    let due = |delay| Edit { due: Some(Due::In(delay)), ..Edit::default() };
    queue.store.edit(WriteContext::local(), &sooner, due(Duration::ZERO)).await.unwrap();
    queue.store.edit(WriteContext::local(), &later, due(HOUR)).await.unwrap();
    let claimed = queue.claim(9).await;
    assert_eq!(claimed.into_iter().map(|job| job.id).collect::<Vec<_>>(), [sooner]);
}

#[test]
async fn a_job_that_waits_for_its_parents_still_does_with_a_new_time() {
    let queue = Queue::fresh();
    let parent = queue.add(job("mail")).await;
    let after = vec![Dependency { parent: parent.clone(), any_end: true }];
    let child = queue.add(NewJob { after, ..due_in(DAY) }).await;
    let now = Edit { due: Some(Due::In(Duration::ZERO)), ..Edit::default() };
    assert_eq!(queue.store.edit(WriteContext::local(), &child, now).await.unwrap(), Edited::Done);
    assert!(queue.claim(1).await.is_empty());
    queue.store.cancel(WriteContext::local(), &parent).await.unwrap();
    assert_eq!(queue.claim(1).await[0].id, child);
}

#[test]
async fn only_waiting_jobs_can_be_edited() {
    let queue = Queue::fresh();
    let edit = Edit { priority: Some(1), ..Edit::default() };
    for status in Status::ALL {
        let id = queue.in_state(status).await.id;
        let before = queue.job(&id).await;
        let edited = queue.store.edit(WriteContext::local(), &id, edit.clone()).await.unwrap();
        if matches!(status, Status::Pending | Status::Failed) {
            assert_eq!((edited, queue.job(&id).await.priority), (Edited::Done, 1));
            queue.store.cancel(WriteContext::local(), &id).await.unwrap();
        } else {
            assert_eq!((edited, queue.job(&id).await), (Edited::Forbidden(status), before));
        }
    }
    assert_eq!(queue.store.edit(WriteContext::local(), &Id::stored("nobody"), edit).await.unwrap(), Edited::NotFound);
}

#[test]
async fn every_manual_change_is_recorded() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let untouched = queue.add(job("mail")).await;
    queue.store.cancel(WriteContext::local(), &id).await.unwrap();
    queue.store.cancel(WriteContext::local(), &id).await.unwrap();
    queue.store.retry(WriteContext::local(), &id, DropSteps::None).await.unwrap();
    let reference = queue.job(&id).await.reference;
    queue
        .store
        .cancel_many(WriteContext::local(), vec![reference], vec![Status::Pending], Cascade::Awaited)
        .await
        .unwrap();
    queue
        .store
        .retry_many(WriteContext::local(), vec![reference], vec![Status::Cancelled], DropSteps::All)
        .await
        .unwrap();
    let expected = [
        ("cancelled", "was pending"),
        ("retried", "was cancelled"),
        ("cancelled", "was pending"),
        ("retried", "was cancelled; all steps run again"),
    ];
    assert_eq!(actions(&queue, &id).await, expected.map(|(action, detail)| (action.to_owned(), detail.to_owned())));
    assert_eq!(actions(&queue, &untouched).await, []);
}

#[test]
async fn the_latest_hundred_changes_are_kept() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    for priority in 0..105 {
        queue
            .store
            .edit(WriteContext::local(), &id, Edit { priority: Some(priority), ..Edit::default() })
            .await
            .unwrap();
    }
    let kept = actions(&queue, &id).await;
    assert_eq!((kept.len(), kept[0].1.as_str(), kept[99].1.as_str()), (100, "priority 5", "priority 104"));
}
