//! Prune.

use std::time::Duration;

use jobq_queue::{Id, Lifetime, LogCursor, NewJob, Pruned, Retention, RetentionByType, Status, WriteContext};

use super::type_patterns::pattern;
use super::{HOUR, Queue, job, receipt};

impl Queue {
    /// Prunes until `limit` jobs have been deleted or none is left to delete.
    pub(crate) async fn prune(&self, retention: Retention, limit: usize) -> Pruned {
        let mut all = Pruned { more: true, ..Pruned::default() };
        while all.more && all.deleted < limit {
            let pruned = self.store.prune(retention.into(), limit - all.deleted).await.unwrap();
            all.deleted += pruned.deleted;
            all.more = pruned.more;
            all.obstacles.extend(pruned.obstacles);
        }
        all
    }
}

fn deleted(count: usize) -> Pruned {
    Pruned { deleted: count, ..Pruned::default() }
}

const NONE: Retention = Retention { completed: None, cancelled: None, dead: None };

#[test]
async fn each_type_has_the_retention_that_is_stored_for_it_or_its_pattern() {
    let queue = Queue::fresh();
    let kept_for = |completed| Lifetime {
        start_within: Some(HOUR),
        retention: Retention { completed, ..NONE },
        is_deployed: false,
    };
    let at_once = kept_for(Some(Duration::ZERO));
    queue.store.set_lifetimes([(pattern("long"), at_once), (pattern("acme.*"), kept_for(None))].into()).await.unwrap();
    let later = [(pattern("long"), kept_for(Some(HOUR))), (pattern("acme.short"), at_once)];
    queue.store.set_lifetimes(later.into()).await.unwrap();
    let lifetimes = queue.store.lifetimes().await.unwrap();
    assert_eq!((lifetimes.len(), lifetimes["long"]), (3, kept_for(Some(HOUR))));

    for name in ["long", "long", "acme.a", "acme.short", "never-served"] {
        queue.in_state_of_type(name, Status::Completed).await;
    }
    let retention = RetentionByType::new(at_once.retention, &lifetimes);
    assert_eq!(queue.store.prunable(retention.clone()).await.unwrap().jobs.len(), 2);
    while queue.store.prune(retention.clone(), 1).await.unwrap().more {}
    let mut left: Vec<String> = queue.all().await.into_iter().map(|job| job.job_type).collect();
    left.sort();
    assert_eq!(left, ["acme.a", "long", "long"]);
}

#[test]
async fn each_state_has_its_own_retention() {
    let at_once = Some(Duration::ZERO);
    for (status, retention) in [
        (Status::Completed, Retention { completed: at_once, dead: Some(HOUR), ..NONE }),
        (Status::Cancelled, Retention { cancelled: at_once, completed: Some(HOUR), ..NONE }),
        (Status::Dead, Retention { dead: at_once, cancelled: Some(HOUR), ..NONE }),
    ] {
        let queue = Queue::fresh();
        let others: Vec<Status> = Status::ALL.into_iter().filter(|other| *other != status).collect();
        let watch = queue.other_jobs_in(&others).await;
        let id = queue.in_state(status).await.id;
        assert_eq!(queue.prune(retention, 99).await, deleted(1), "{status}");
        assert_eq!(queue.store.find(&id).await.unwrap(), None);
        assert_eq!(queue.store.attempts(&id).await.unwrap(), []);
        assert_eq!(queue.store.logs(&id, LogCursor::default()).await.unwrap().lines, []);
        watch.are_unchanged(&queue).await;
    }
}

#[test]
async fn jobs_within_their_retention_are_kept() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let young = Retention { completed: Some(HOUR), cancelled: Some(HOUR), dead: Some(Duration::MAX) };
    for retention in [NONE, young] {
        assert_eq!(queue.prune(retention, 99).await, deleted(0));
    }
    watch.are_unchanged(&queue).await;
}

#[test]
async fn unfinished_jobs_are_never_deleted() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs_in(&[Status::Pending, Status::Running, Status::Failed]).await;
    let all = Some(Duration::ZERO);
    queue.prune(Retention { completed: all, cancelled: all, dead: all }, 99).await;
    watch.are_unchanged(&queue).await;
}

#[test]
async fn the_oldest_are_deleted_first_in_small_batches() {
    let queue = Queue::fresh();
    let jobs: Vec<NewJob> = (0..5).map(|_| job("work")).collect();
    let ids: Vec<Id> = jobs.iter().map(|job| job.id.clone()).collect();
    queue.store.enqueue(WriteContext::local(), jobs).await.unwrap();
    for claimed in queue.claim(5).await {
        queue.store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    }
    let all = Retention { completed: Some(Duration::ZERO), ..NONE };
    assert_eq!(queue.prune(all, 2).await, Pruned { more: true, ..deleted(2) });
    let left: Vec<Id> = queue.all().await.into_iter().rev().map(|job| job.id).collect();
    assert_eq!(left, ids[2..]);
    assert_eq!(queue.prune(all, 9).await, deleted(3));
    assert_eq!(queue.store.prune(all.into(), 0).await.unwrap().deleted, 0);
}

#[test]
async fn a_row_number_is_never_reused() {
    let queue = Queue::fresh();
    let last = queue.in_state(Status::Completed).await.lease.job;
    queue.prune(Retention { completed: Some(Duration::ZERO), ..NONE }, 9).await;
    let next = queue.job(&queue.add(job("work")).await).await.reference;
    assert!(next > last, "{next:?} after {last:?}");
}

#[test]
async fn a_new_retention_restarts_an_unfinished_scan() {
    let queue = Queue::fresh();
    for status in [Status::Completed, Status::Cancelled, Status::Cancelled] {
        queue.in_state(status).await;
    }
    assert!(queue.prune(Retention { cancelled: Some(Duration::ZERO), ..NONE }, 1).await.more);
    assert_eq!(queue.prune(Retention { completed: Some(Duration::ZERO), ..NONE }, 9).await, deleted(1));
}
