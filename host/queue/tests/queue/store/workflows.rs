//! Workflows that continue in a new attempt, are stuck, pass a patch, or are retried with their children.

use std::time::Duration;

use jobq_queue::policy::race::{hanging_losers, is_left_behind};
use jobq_queue::{
    AttemptFailure, Claimed, Dependency, Digest, DropSteps, Id, NewJob, Next, Outcome, Status, StepWrite, Waiting,
    WriteContext,
};

use super::awaited::{claim_children, complete, jobs, spawn, suspend, wait};
use super::steps::{begin, begun, finish};
use super::{HOUR, Queue, claim, failure, job, job_type, keyed, receipt};

fn keyed_child() -> NewJob {
    NewJob { job_type: job_type("child"), ..keyed("k") }
}

async fn step(queue: &Queue, claimed: &Claimed, name: &str, position: u32) {
    begin(queue, claimed, name, position).await;
    assert_eq!(finish(queue, claimed, name, b"1").await, StepWrite::Done);
}

async fn get_stuck(queue: &Queue, claimed: &Claimed) {
    let failure = AttemptFailure { outcome: Outcome::Stuck, ..failure(Next::Retry(HOUR)) };
    queue.store.fail(WriteContext::local(), receipt(claimed), failure).await.unwrap();
}

/// Cancels a job that waits for these children, and returns its id and theirs.
async fn cancelled_with(queue: &Queue, children: Vec<NewJob>) -> (Id, Vec<Id>) {
    let parent = queue.running().await;
    let ids = spawn(queue, &parent, children).await;
    suspend(queue, &parent, &ids).await;
    queue.store.cancel(WriteContext::local(), &parent.id).await.unwrap();
    (parent.id, ids)
}

async fn statuses(queue: &Queue, ids: &[Id]) -> Vec<Status> {
    let mut statuses = Vec::new();
    for id in ids {
        statuses.push(queue.job(id).await.status);
    }
    statuses
}

#[test]
async fn a_job_that_continues_keeps_its_attempt_and_its_place() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    queue.add(job("work")).await;
    step(&queue, &first, "a", 0).await;
    queue.store.continue_later(WriteContext::local(), receipt(&first)).await.unwrap();

    let second = queue.claim(1).await.remove(0);
    assert_eq!((&second.id, second.attempt), (&first.id, 1));
    assert!(second.resumed.continued_at.is_some());
    assert_eq!(queue.outcomes(&first.id).await, [Outcome::Continued]);
}

#[test]
async fn the_attempts_before_the_last_finished_step_are_forgiven() {
    let queue = Queue::fresh();
    let mut claimed = queue.running().await;
    let mut forgiven = Vec::new();
    for finishes in [false, false, true, false] {
        if finishes {
            step(&queue, &claimed, "a", 0).await;
        }
        queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Retry(Duration::ZERO))).await.unwrap();
        claimed = queue.claim(1).await.remove(0);
        forgiven.push(claimed.resumed.forgiven);
    }
    assert_eq!(forgiven, [0, 0, 2, 2]);
}

#[test]
async fn a_stuck_job_keeps_its_attempt_and_is_woken_by_new_code() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    step(&queue, &first, "a", 0).await;
    get_stuck(&queue, &first).await;
    let stuck = queue.job(&first.id).await;
    assert_eq!((stuck.attempts, stuck.waiting(queue.store.now())), (0, Some(Waiting::Stuck)));
    assert_eq!(queue.store.backlog().await.unwrap()[0].stuck, 1);
    assert!(queue.claim(1).await.is_empty());

    queue.store.wake_stuck(vec![job_type("work")]).await.unwrap();
    let second = queue.claim(1).await.remove(0);
    get_stuck(&queue, &second).await;
    queue.store.activate_versions(vec![(job_type("work"), Digest([9; 32]))]).await.unwrap();
    let third = queue.claim(1).await.remove(0);
    assert_eq!((third.attempt, third.resumed.stuck_since), (1, stuck.stuck_since));

    let receipt = jobq_queue::Receipt { was_stuck: true, ..receipt(&third) };
    queue.store.fail(WriteContext::local(), receipt, failure(Next::Retry(Duration::ZERO))).await.unwrap();
    assert_eq!(queue.claim(1).await[0].resumed.stuck_since, None);
}

#[test]
async fn the_marker_of_a_patch_is_stored_once() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    for _ in 0..2 {
        let stored = queue.store.store_patch(WriteContext::local(), begun(&claimed, "patch:v2", 0)).await;
        assert_eq!(stored.unwrap(), StepWrite::Done);
    }
    let [marker] = queue.store.steps(&claimed.id).await.unwrap().try_into().unwrap();
    assert!(marker.is_patch());
}

#[test]
async fn the_id_of_a_follow_up_whose_key_was_taken_names_the_holder_until_that_is_deleted() {
    let queue = Queue::fresh();
    let holder = queue.add(keyed_child()).await;
    let parent = queue.running().await;
    let follow_ups = vec![NewJob { is_id_known: true, ..keyed_child() }, keyed_child()];
    let [known, unknown] = [0, 1].map(|index| follow_ups[index].id.clone());
    queue.store.complete(receipt(&parent), String::new(), follow_ups).await.unwrap();
    assert_eq!(queue.store.alias(&known).await.unwrap(), Some(holder.clone()));
    assert_eq!(queue.store.alias(&unknown).await.unwrap(), None);

    let row = queue.job(&holder).await.reference;
    queue.store.delete_many(WriteContext::local(), vec![row], vec![Status::Pending]).await.unwrap();
    assert_eq!(queue.store.alias(&known).await.unwrap(), None);
}

#[test]
async fn a_step_knows_which_outcomes_came_before_its_first_try() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    begin(&queue, &claimed, "fast", 0).await;
    begin(&queue, &claimed, "slow", 1).await;
    finish(&queue, &claimed, "fast", b"1").await;
    let steps = queue.store.steps(&claimed.id).await.unwrap();
    assert_eq!(hanging_losers(&steps, claimed.lease.token), [&steps[1]]);
    assert!(!is_left_behind(&steps, &steps[1]));

    begin(&queue, &claimed, "later", 2).await;
    begin(&queue, &claimed, "slow", 1).await;
    let steps = queue.store.steps(&claimed.id).await.unwrap();
    assert!(is_left_behind(&steps, &steps[1]));
    assert!(hanging_losers(&steps, claimed.lease.token).is_empty(), "`later` is running too");
}

#[test]
async fn a_follow_up_whose_key_was_taken_is_an_alias_of_the_holder() {
    let queue = Queue::fresh();
    let holder = queue.add(keyed_child()).await;
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![keyed_child(), job("child")]).await;
    assert_eq!(queue.store.aliases(parent.lease.job).await.unwrap(), [(ids[0].clone(), holder)].into());
}

#[test]
async fn a_retry_revives_the_children_that_were_cancelled_with_the_job_and_keeps_their_order() {
    let queue = Queue::fresh();
    let first = job("child");
    let second = NewJob { after: vec![Dependency { parent: first.id.clone(), any_end: false }], ..job("child") };
    let (parent, ids) = cancelled_with(&queue, vec![first, second]).await;
    assert!(claim_children(&queue).await.is_empty());

    queue.store.retry(WriteContext::local(), &parent, DropSteps::None).await.unwrap();
    for id in &ids {
        let [child] = claim_children(&queue).await.try_into().unwrap();
        assert_eq!(&child.id, id);
        complete(&queue, &child, "1").await;
    }
    let outcome = jobs(wait(&queue, &queue.claim(1).await[0], &ids).await);
    assert_eq!([&outcome[0]["status"], &outcome[1]["status"]], ["completed"; 2]);
}

#[test]
async fn a_retry_revives_no_child_whose_key_is_taken_or_whose_end_was_acted_on() {
    let queue = Queue::fresh();
    let (parent, ids) = cancelled_with(&queue, vec![keyed_child(), job("child"), job("child")]).await;
    queue.add(keyed_child()).await;
    queue.add(NewJob { after: vec![Dependency { parent: ids[1].clone(), any_end: true }], ..job("cleanup") }).await;
    assert_eq!(queue.store.claim(claim("cleanup", 1)).await.unwrap().jobs.len(), 1);

    queue.store.retry(WriteContext::local(), &parent, DropSteps::None).await.unwrap();
    assert_eq!(statuses(&queue, &ids).await, [Status::Cancelled, Status::Cancelled, Status::Pending]);
}

#[test]
async fn a_retry_revives_no_child_of_a_step_that_it_repeats() {
    for steps in [DropSteps::All, DropSteps::From("spawn".to_owned())] {
        let queue = Queue::fresh();
        let (parent, ids) = cancelled_with(&queue, vec![job("child")]).await;
        queue.store.retry(WriteContext::local(), &parent, steps).await.unwrap();
        assert_eq!(statuses(&queue, &ids).await, [Status::Cancelled]);
    }
}
