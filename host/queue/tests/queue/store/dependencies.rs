//! Jobs that wait for other jobs.

use std::assert_matches;
use std::time::Duration;

use jobq_queue::{
    CancelledBy, Dependency, DependencyState, DropSteps, Due, Enqueued, Id, Key, NewJob, Next, Retention, Retried,
    Status, StoreError, WriteContext,
};

use super::{HOUR, Queue, claim, failure, job, receipt};

/// A job of type `child` that waits for `parents` to complete.
fn after(parents: &[&Id]) -> NewJob {
    let after = parents.iter().map(|parent| Dependency { parent: (*parent).clone(), any_end: false }).collect();
    NewJob { after, ..job("child") }
}

/// Returns a job of type `child` that waits for `parent` to finish, whether or not it completes.
fn after_settled(parent: &Id) -> NewJob {
    NewJob { after: vec![Dependency { parent: parent.clone(), any_end: true }], ..job("child") }
}

/// Returns the due jobs of type `child`. It uses a claim, which also updates the children of parents that have changed.
async fn due_children(queue: &Queue) -> Vec<Id> {
    let claims = queue.store.claim(claim("child", 9)).await.unwrap();
    let leases = claims.jobs.iter().map(|job| job.lease.clone()).collect();
    queue.store.unclaim(leases).await.unwrap();
    claims.jobs.into_iter().map(|job| job.id).collect()
}

/// Ends the next job of type `work`.
async fn end_parent(queue: &Queue, next: Option<Next>) {
    let claimed = queue.claim(1).await.remove(0);
    match next {
        None => queue.store.complete(receipt(&claimed), "1".into(), vec![]).await.unwrap(),
        Some(next) => queue.store.fail(WriteContext::local(), receipt(&claimed), failure(next)).await.unwrap(),
    };
}

async fn retry(queue: &Queue, id: &Id) -> Retried {
    queue.store.retry(WriteContext::local(), id, DropSteps::None).await.unwrap()
}

#[test]
async fn a_job_starts_after_all_its_parents_have_completed() {
    let queue = Queue::fresh();
    let first = queue.add(job("work")).await;
    let second = queue.add(job("work")).await;
    let child = queue.add(after(&[&first, &second])).await;
    assert!(due_children(&queue).await.is_empty());
    end_parent(&queue, None).await;
    assert!(due_children(&queue).await.is_empty());
    end_parent(&queue, Some(Next::Retry(Duration::ZERO))).await;
    assert!(due_children(&queue).await.is_empty(), "a failed parent is not finished");
    end_parent(&queue, None).await;
    assert_eq!(due_children(&queue).await, [child]);
}

#[test]
async fn of_a_parent_that_is_given_twice_both_conditions_hold() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let twice = |first, second| {
        let after = [first, second].map(|any_end| Dependency { parent: parent.clone(), any_end });
        NewJob { after: after.into(), ..job("child") }
    };
    let strict = [queue.add(twice(false, true)).await, queue.add(twice(true, false)).await];
    let settled = queue.add(twice(true, true)).await;
    end_parent(&queue, Some(Next::Dead)).await;
    assert_eq!(due_children(&queue).await, [settled]);
    for child in strict {
        assert_eq!(queue.store.find(&child).await.unwrap().unwrap().status, Status::Cancelled);
    }
}

#[test]
async fn a_job_with_a_later_time_waits_for_it_too() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(NewJob { due: Due::In(HOUR), ..after(&[&parent]) }).await;
    let due = queue.job(&parent).await.created_at.after(HOUR);
    end_parent(&queue, None).await;
    assert!(due_children(&queue).await.is_empty());
    let scheduled_at = queue.job(&child).await.scheduled_at;
    assert!(scheduled_at >= due && scheduled_at < due.after(HOUR), "{scheduled_at}");
}

#[test]
async fn a_dead_parent_cancels_its_descendants_and_its_retry_revives_them() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    let grandchild = queue.add(after(&[&child])).await;
    let settled = queue.add(after_settled(&parent)).await;
    end_parent(&queue, Some(Next::Dead)).await;
    assert_eq!(due_children(&queue).await, [settled]);
    for (id, parent, status) in [(&child, &parent, "dead"), (&grandchild, &child, "cancelled")] {
        let job = queue.job(id).await;
        assert_eq!(job.status, Status::Cancelled);
        assert_eq!(job.error, Some(format!("parent {parent} is {status}")));
    }
    assert_eq!(retry(&queue, &parent).await, Retried::From(Status::Dead));
    due_children(&queue).await;
    for id in [&child, &grandchild] {
        let job = queue.job(id).await;
        assert_eq!((job.status, job.error, job.completed_at), (Status::Pending, None, None));
    }
    end_parent(&queue, None).await;
    assert!(due_children(&queue).await.contains(&child));
}

#[test]
async fn a_job_that_was_cancelled_manually_stays_cancelled() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    queue.store.cancel(WriteContext::local(), &child).await.unwrap();
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    retry(&queue, &parent).await;
    end_parent(&queue, None).await;
    assert!(due_children(&queue).await.is_empty());
    assert_eq!(queue.job(&child).await.status, Status::Cancelled);
}

#[test]
async fn a_retried_job_waits_only_for_parents_that_are_retried_too() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let with_parent = queue.add(after(&[&parent])).await;
    let alone = queue.add(after(&[&parent])).await;
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    retry(&queue, &alone).await;
    assert_eq!(
        due_children(&queue).await,
        std::slice::from_ref(&alone),
        "it runs without the parent, which stays dead"
    );
    retry(&queue, &parent).await;
    retry(&queue, &with_parent).await;
    assert!(due_children(&queue).await.is_empty(), "no job starts while its parent is unfinished");
    end_parent(&queue, None).await;
    let mut due = due_children(&queue).await;
    due.sort();
    assert_eq!(due, [with_parent, alone]);
}

#[test]
async fn a_bulk_enqueue_may_refer_to_its_earlier_jobs() {
    let queue = Queue::fresh();
    let key = Some(Key::parse("k").unwrap());
    let holder = queue.add(NewJob { key: key.clone(), ..job("work") }).await;
    // The four jobs form a diamond. The top one is a duplicate, so it isn't added.
    let top = NewJob { key, ..job("work") };
    let left = after(&[&top.id]);
    let right = after(&[&top.id]);
    let bottom = after(&[&left.id, &right.id]);
    let sides = [left.id.clone(), right.id.clone()];
    let bottom_id = bottom.id.clone();
    let results = queue.store.enqueue(WriteContext::local(), vec![top, left, right, bottom]).await.unwrap();
    assert_eq!(results[0], Enqueued::Duplicate(holder.clone()));
    end_parent(&queue, None).await;
    assert_eq!(due_children(&queue).await, sides);
    let relatives = queue.store.relatives(&bottom_id).await.unwrap();
    let states: Vec<_> = relatives.parents.iter().map(|parent| (&parent.id, parent.dependency)).collect();
    assert_eq!(states, [(&sides[0], DependencyState::Waiting), (&sides[1], DependencyState::Waiting)]);
    let children = queue.store.relatives(&holder).await.unwrap().children;
    assert_eq!(children.iter().map(|child| &child.id).collect::<Vec<_>>(), [&sides[0], &sides[1]]);
    for claimed in queue.store.claim(claim("child", 9)).await.unwrap().jobs {
        queue.store.complete(receipt(&claimed), "1".into(), vec![]).await.unwrap();
    }
    assert_eq!(due_children(&queue).await, [bottom_id]);
}

#[test]
async fn a_job_cannot_wait_for_one_that_does_not_exist() {
    let queue = Queue::fresh();
    let good = job("work");
    let bad = after(&[&Id::generate()]);
    let refused = queue.store.enqueue(WriteContext::local(), vec![good, bad]).await;
    assert_matches!(refused, Err(StoreError::Refused(_)));
    assert!(queue.all().await.is_empty());
}

#[test]
async fn a_job_can_wait_for_one_that_has_ended() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    end_parent(&queue, None).await;
    let child = queue.add(after(&[&parent])).await;
    assert_eq!(due_children(&queue).await, [child]);
}

#[test]
async fn a_job_is_not_deleted_while_others_wait_for_it() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    end_parent(&queue, None).await;
    let at_once = Retention { completed: Some(Duration::ZERO), cancelled: None, dead: None };
    assert_eq!(queue.prune(at_once, 9).await.deleted, 0);
    assert_eq!(due_children(&queue).await, std::slice::from_ref(&child));
    assert_eq!(queue.prune(at_once, 9).await.deleted, 0);
    queue.store.cancel(WriteContext::local(), &child).await.unwrap();
    assert_eq!(queue.prune(at_once, 9).await.deleted, 1);
}

#[test]
async fn many_children_are_released_over_several_claims() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let children = 1100;
    queue.store.enqueue(WriteContext::local(), (0..children).map(|_| after(&[&parent])).collect()).await.unwrap();
    end_parent(&queue, None).await;
    for _ in 0..3 {
        due_children(&queue).await;
    }
    let jobs = queue.store.claim(super::claim("child", 2000)).await.unwrap().jobs;
    assert_eq!(jobs.len(), children);
    assert!(jobs.iter().all(|job| job.attempt == 1 && job.lease.token > 0));
}

#[test]
async fn no_type_is_exhausted_while_children_wait_for_an_update() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    queue.store.enqueue(WriteContext::local(), (0..1100).map(|_| after(&[&parent])).collect()).await.unwrap();
    end_parent(&queue, Some(Next::Dead)).await;
    while queue.store.claim(claim("child", 9)).await.unwrap().exhausted.is_empty() {}
    assert_eq!(queue.all().await.iter().filter(|job| job.status == Status::Cancelled).count(), 1100);
}

#[test]
async fn a_child_that_is_cancelled_and_retried_still_waits() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    queue.store.cancel(WriteContext::local(), &child).await.unwrap();
    assert_eq!(retry(&queue, &child).await, Retried::From(Status::Cancelled));
    assert!(due_children(&queue).await.is_empty());
    end_parent(&queue, None).await;
    assert_eq!(due_children(&queue).await, [child]);
}

#[test]
async fn a_child_that_is_retried_together_with_its_parent_waits_in_either_order() {
    for is_child_first in [true, false] {
        let queue = Queue::fresh();
        let parent = queue.add(job("work")).await;
        let child = queue.add(after(&[&parent])).await;
        end_parent(&queue, Some(Next::Dead)).await;
        due_children(&queue).await;
        let ids = if is_child_first { vec![child.clone(), parent] } else { vec![parent, child.clone()] };
        let results = queue.store.retry_each(WriteContext::local(), ids, DropSteps::None).await.unwrap();
        assert!(matches!(results[..], [Retried::From(_), Retried::From(_)]), "{results:?}");
        assert!(due_children(&queue).await.is_empty());
        end_parent(&queue, None).await;
        assert_eq!(due_children(&queue).await, [child]);
    }
}

#[test]
async fn cancelling_a_job_that_its_parent_has_cancelled_keeps_it_from_being_revived() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    queue.store.cancel(WriteContext::local(), &child).await.unwrap();
    retry(&queue, &parent).await;
    end_parent(&queue, None).await;
    assert!(due_children(&queue).await.is_empty());
    let child = queue.job(&child).await;
    assert_eq!((child.cancelled_by, child.error), (Some(CancelledBy::Operator), None));
}

#[test]
async fn of_two_revived_children_with_one_key_the_older_one_runs() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    end_parent(&queue, Some(Next::Dead)).await;
    let mut children = Vec::new();
    for _ in 0..2 {
        children.push(queue.add(NewJob { key: Key::parse("k").ok(), ..after(&[&parent]) }).await);
        due_children(&queue).await;
    }
    retry(&queue, &parent).await;
    end_parent(&queue, None).await;
    assert_eq!(due_children(&queue).await, children[..1]);
    let error = queue.job(&children[1]).await.error.unwrap();
    assert!(error.starts_with(&format!("superseded by job {}", children[0])), "{error}");
}

#[test]
async fn retention_keeps_the_jobs_that_retrying_a_dead_parent_would_revive() {
    let (queue, clock) = Queue::with_clock();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    queue.add(after(&[&child])).await;
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    clock.set(clock.now().after(2 * HOUR));
    let cancelled = Retention { completed: None, cancelled: Some(HOUR), dead: None };
    assert_eq!(queue.prune(cancelled, 9).await.deleted, 0);
    for _ in 0..3 {
        queue.prune(Retention { dead: Some(HOUR), ..cancelled }, 9).await;
    }
    assert_eq!(queue.all().await, [], "they go after the parent");
}

#[test]
async fn a_running_child_is_not_cancelled_when_its_retried_parent_dies_again() {
    let queue = Queue::fresh();
    let parent = queue.add(job("work")).await;
    let child = queue.add(after(&[&parent])).await;
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    retry(&queue, &child).await;
    let running = queue.store.claim(claim("child", 1)).await.unwrap().jobs.remove(0);
    retry(&queue, &parent).await;
    end_parent(&queue, Some(Next::Dead)).await;
    due_children(&queue).await;
    assert_eq!(queue.store.relatives(&child).await.unwrap().parents[0].dependency, DependencyState::Waived);
    queue.store.fail(WriteContext::local(), receipt(&running), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    assert_eq!(due_children(&queue).await, [child]);
}

#[test]
async fn a_tenants_long_chain_does_not_hold_up_the_dependencies_of_others() {
    let queue = Queue::fresh();
    let mut chain = vec![job("acme.link")];
    for _ in 0..1_500 {
        let link = NewJob { after: after(&[&chain[chain.len() - 1].id]).after, ..job("acme.link") };
        chain.push(link);
    }
    let head = chain[0].id.clone();
    queue.store.enqueue(WriteContext::local(), chain).await.unwrap();
    let parent = queue.add(job("zenith.parent")).await;
    let child = queue.add(after_settled(&parent)).await;

    for job in [&head, &parent] {
        queue.store.cancel(WriteContext::local(), job).await.unwrap();
    }
    assert_eq!(due_children(&queue).await, [child]);
}

#[test]
async fn only_a_retry_by_id_runs_a_child_without_its_dead_parent() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let child = queue.add(after(&[&parent.id])).await;
    queue.store.fail(WriteContext::local(), receipt(&parent), failure(Next::Dead)).await.unwrap();
    assert!(queue.claim(1).await.is_empty());

    let rows = vec![queue.job(&child).await.reference];
    let bulk =
        queue.store.retry_many(WriteContext::local(), rows, vec![Status::Cancelled], DropSteps::None).await.unwrap();
    assert_eq!((bulk.moved, bulk.parent_failed), (0, 1));
    assert!(!queue.store.relatives(&child).await.unwrap().lacks_parent);

    queue.store.retry(WriteContext::local(), &child, DropSteps::None).await.unwrap();
    assert!(queue.store.relatives(&child).await.unwrap().lacks_parent);
}
