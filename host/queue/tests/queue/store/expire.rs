//! Jobs that expire because their first attempt didn't start in time.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{
    AttemptWrite, Dependency, Due, Expired, Group, Id, JobType, NewJob, Outlook, Status, Timestamp, WriteContext,
};

use super::{DAY, HOUR, Queue, is_since, job, job_type, receipt};

fn none() -> BTreeMap<JobType, Duration> {
    BTreeMap::new()
}

fn rule(name: &str, within: Duration) -> BTreeMap<JobType, Duration> {
    BTreeMap::from([(job_type(name), within)])
}

/// A job that was due an hour ago.
fn overdue(name: &str, start_within: Option<Duration>) -> NewJob {
    NewJob { due: Due::At(Timestamp::now().before(HOUR)), start_within, ..job(name) }
}

async fn expired(queue: &Queue, start_within: BTreeMap<JobType, Duration>) -> Vec<Id> {
    let mut ids: Vec<Id> =
        queue.store.expire(start_within, 9).await.unwrap().into_iter().map(|expired| expired.id).collect();
    ids.sort();
    ids
}

#[test]
async fn a_job_that_has_not_started_in_time_is_cancelled_once() {
    let queue = Queue::fresh();
    let others = queue.other_jobs().await;
    let before = Timestamp::now();
    let late = queue.add(NewJob { start_within: Some(Duration::ZERO), ..job("work") }).await;
    let in_time = queue.add(NewJob { start_within: Some(HOUR), ..job("work") }).await;
    let later = NewJob { due: Due::In(HOUR), start_within: Some(Duration::ZERO), ..job("work") };
    let later = queue.add(later).await;
    assert!(is_since(queue.job(&late).await.start_by.unwrap(), before));
    assert!(
        queue.job(&later).await.start_by > Some(before.after(HOUR - Duration::from_secs(1))),
        "from when it is due"
    );
    while Timestamp::now() <= queue.job(&late).await.start_by.unwrap() {
        tokio::task::yield_now().await;
    }
    let done = queue.store.expire(none(), 9).await.unwrap();
    assert_eq!(done, [Expired { id: late.clone(), job_type: "work".into() }]);
    let job = queue.job(&late).await;
    assert_eq!((job.status, job.error.as_deref(), job.attempts), (Status::Cancelled, Some("expired"), 0));
    assert!(is_since(job.completed_at.unwrap(), before));
    assert_eq!(queue.store.expire(none(), 9).await.unwrap(), []);
    assert_eq!((queue.job(&in_time).await.status, queue.job(&later).await.status), (Status::Pending, Status::Pending));
    others.are_unchanged(&queue).await;
}

#[test]
async fn the_rule_of_a_type_holds_for_jobs_without_their_own() {
    let (queue, clock) = Queue::with_clock();
    let mut late = Vec::new();
    for priority in [3, 0, -5] {
        late.push(queue.add(NewJob { priority, ..job("work") }).await);
    }
    let group = Some(Group::parse("customer-42").unwrap());
    late.push(queue.add(NewJob { group, ..job("work") }).await);
    late.sort();
    queue.add(NewJob { start_within: Some(DAY), ..job("work") }).await;
    queue.add(job("mail")).await;
    clock.set(clock.now().after(HOUR));
    // This job was due an hour ago, but doesn't expire, because its deadline counts from when it was enqueued.
    queue.add(overdue("work", None)).await;
    assert_eq!(expired(&queue, rule("work", 2 * HOUR)).await, []);
    assert_eq!(queue.store.expire(rule("work", HOUR / 2), 3).await.unwrap().len(), 3, "the limit");
    expired(&queue, rule("work", HOUR / 2)).await;
    for id in late {
        assert_eq!(queue.job(&id).await.status, Status::Cancelled);
    }
    assert_eq!(queue.store.counts().await.unwrap()[&Status::Pending], 3);
}

#[test]
async fn a_job_that_has_started_never_expires() {
    let (queue, clock) = Queue::with_clock();
    queue.add(overdue("work", Some(Duration::ZERO))).await;
    clock.set(clock.now().after(HOUR));
    let claimed = queue.claim(1).await.remove(0);
    assert!(claimed.is_expired(None) && !claimed.has_started);
    assert_eq!(expired(&queue, rule("work", Duration::ZERO)).await, [], "it is running");
    queue.store.requeue(receipt(&claimed)).await.unwrap();
    assert_eq!(expired(&queue, rule("work", Duration::ZERO)).await, []);
    let again = queue.claim(1).await.remove(0);
    assert!(again.has_started && !again.is_expired(Some(Duration::ZERO)));
}

#[test]
async fn a_claimed_job_that_is_too_late_is_cancelled_by_its_lease_only() {
    let (queue, clock) = Queue::with_clock();
    let id = queue.add(job("work")).await;
    clock.set(clock.now().after(HOUR));
    let first = queue.claim(1).await.remove(0);
    assert!(first.is_expired(Some(HOUR / 2)) && !first.is_expired(Some(2 * HOUR)) && !first.is_expired(None));
    queue.store.unclaim(vec![first.lease.clone()]).await.unwrap();
    let second = queue.claim(1).await.remove(0);
    assert_eq!(queue.store.expire_claimed(first.lease).await.unwrap(), AttemptWrite::LeaseLost);
    assert_eq!(queue.job(&id).await.status, Status::Running);
    assert_eq!(queue.store.expire_claimed(second.lease.clone()).await.unwrap(), AttemptWrite::Done);
    let job = queue.job(&id).await;
    assert_eq!((job.status, job.error.as_deref(), job.started_at), (Status::Cancelled, Some("expired"), None));
    assert_eq!((job.lease_until, job.worker), (None, None));
    assert_eq!(queue.store.expire_claimed(second.lease).await.unwrap(), AttemptWrite::LeaseLost);
    assert_eq!(queue.outcomes(&id).await, []);
}

#[test]
async fn an_expired_job_can_be_retried() {
    let queue = Queue::fresh();
    let id = queue.add(overdue("work", Some(Duration::ZERO))).await;
    while expired(&queue, none()).await.is_empty() {}
    queue.store.retry(WriteContext::local(), &id, jobq_queue::DropSteps::None).await.unwrap();
    assert_eq!(expired(&queue, rule("work", HOUR)).await, []);
    assert!(!queue.claim(1).await.remove(0).is_expired(Some(HOUR)));
}

#[test]
async fn the_time_to_start_counts_from_the_end_of_the_last_parent() {
    for (own, of_type) in [(Some(HOUR), none()), (None, rule("child", HOUR))] {
        let (queue, clock) = Queue::with_clock();
        let after = vec![Dependency { parent: queue.add(job("work")).await, any_end: false }];
        let child = queue.add(NewJob { after, start_within: own, ..job("child") }).await;
        clock.set(clock.now().after(DAY));
        assert_eq!(expired(&queue, of_type.clone()).await, [], "it waits for its parent");

        let parent = queue.claim(1).await.remove(0);
        queue.store.complete(receipt(&parent), "done".into(), vec![]).await.unwrap();
        queue.claim(1).await;
        clock.set(clock.now().after(HOUR / 2));
        assert_eq!(expired(&queue, of_type.clone()).await, []);
        clock.set(clock.now().after(HOUR));
        assert_eq!(expired(&queue, of_type).await, [child]);
    }
}

#[test]
async fn a_deadline_is_in_the_outlook_until_it_has_expired_its_job() {
    let queue = Queue::fresh();
    queue.add(NewJob { start_within: Some(Duration::ZERO), ..job("work") }).await;
    assert_eq!(queue.store.outlook().await.unwrap(), Outlook::Deadlines);
    while expired(&queue, none()).await.is_empty() {}
    assert_eq!(queue.store.outlook().await.unwrap(), Outlook::Idle);
}
