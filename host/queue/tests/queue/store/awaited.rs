//! Waits for other jobs.

use std::assert_matches;
use std::time::Duration;

use jobq_queue::{
    Cascade, Claimed, Dependency, DropSteps, Id, NewJob, Next, OnDuplicate, Retention, Status, StepFinish, StepWait,
    WaitCondition, WaitReply, WriteContext,
};
use serde_json::{Value, json};

use super::signals::{self, first_of};
use super::steps::{begin, finished};
use super::{HOUR, Queue, claim, failure, job, job_type, keyed, receipt};

/// A job of type `child` that runs after `parent`, however that ends.
fn after(parent: &Id) -> NewJob {
    NewJob { after: vec![Dependency { parent: parent.clone(), any_end: true }], ..job("child") }
}

/// Creates children in a step.
pub(crate) async fn spawn(queue: &Queue, parent: &Claimed, follow_ups: Vec<NewJob>) -> Vec<Id> {
    let ids = follow_ups.iter().map(|job| job.id.clone()).collect();
    begin(queue, parent, "spawn", 0).await;
    queue
        .store
        .finish_step(WriteContext::local(), StepFinish { follow_ups, ..finished(parent, "spawn", b"") })
        .await
        .unwrap();
    ids
}

pub(super) fn request(job: &Claimed, ids: &[Id], readable: &[&str]) -> StepWait {
    let readable = readable.iter().map(|it| job_type(it)).collect();
    StepWait { readable, ..first_of(job, vec![("join", WaitCondition::Jobs(ids.to_vec()))]) }
}

pub(super) async fn wait(queue: &Queue, job: &Claimed, ids: &[Id]) -> WaitReply {
    queue.store.wait(WriteContext::local(), request(job, ids, &[])).await.unwrap()
}

/// Waits and ends the attempt, as a worker does.
pub(crate) async fn suspend(queue: &Queue, job: &Claimed, ids: &[Id]) {
    let WaitReply::Suspend(delay) = wait(queue, job, ids).await else { panic!("the wait is over") };
    queue.store.snooze(WriteContext::local(), receipt(job), delay).await.unwrap();
}

pub(super) async fn claim_children(queue: &Queue) -> Vec<Claimed> {
    queue.store.claim(claim("child", 999)).await.unwrap().jobs
}

pub(super) async fn complete(queue: &Queue, job: &Claimed, result: &str) {
    queue.store.complete(receipt(job), result.into(), Vec::new()).await.unwrap();
}

pub(super) fn jobs(reply: WaitReply) -> Value {
    let WaitReply::Done(_, value) = reply else { panic!("{reply:?}") };
    serde_json::from_slice::<Value>(&value).unwrap()["jobs"].take()
}

pub(super) fn refusal(reply: WaitReply) -> String {
    let WaitReply::Refused(reason) = reply else { panic!("{reply:?}") };
    reason
}

#[test]
async fn the_parent_wakes_after_its_last_child_and_keeps_the_outcome() {
    let (queue, _clock) = Queue::with_clock();
    let parent = queue.running().await;
    let [a, b, c] = spawn(&queue, &parent, vec![job("child"), job("child"), job("child")]).await.try_into().unwrap();
    let ids = [c.clone(), a.clone(), b.clone(), a.clone()];
    suspend(&queue, &parent, &ids).await;
    let children = claim_children(&queue).await;
    complete(&queue, &children[0], "[1]").await;
    queue.store.fail(WriteContext::local(), receipt(&children[1]), failure(Next::Dead)).await.unwrap();
    assert!(queue.claim(1).await.is_empty());
    let waits = queue.store.waits(&parent.id).await.unwrap();
    let awaited = waits.jobs_of(&waits.current[0].name).unwrap();
    assert_eq!(awaited.counts, [(Status::Dead, 1), (Status::Running, 1), (Status::Completed, 1)]);
    assert_eq!((&awaited.listed[0].job.id, awaited.listed[0].error.as_deref()), (&b, Some("no luck")));
    assert_eq!(queue.store.relatives(&parent.id).await.unwrap().parents, []);

    queue.store.cancel(WriteContext::local(), &c).await.unwrap();
    let woken = queue.claim(1).await.remove(0);
    let first = json!({"id": a.as_str(), "status": "completed", "result": [1], "error": null});
    let expected = json!([
        {"id": c.as_str(), "status": "cancelled", "result": null, "error": null},
        first,
        {"id": b.as_str(), "status": "dead", "result": null, "error": "no luck"},
        first,
    ]);
    assert_eq!((woken.attempt, jobs(wait(&queue, &woken, &ids).await)), (1, expected.clone()));

    // The wait is over, so a retried child neither blocks the parent nor changes what it saw.
    queue.store.retry(WriteContext::local(), &b, DropSteps::None).await.unwrap();
    queue.store.requeue(receipt(&woken)).await.unwrap();
    assert_eq!(jobs(wait(&queue, &queue.claim(1).await[0], &ids).await), expected);
}

#[test]
async fn a_parent_that_moves_on_to_a_signal_no_longer_waits_for_its_children() {
    let (queue, _clock) = Queue::with_clock();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child")]).await;
    assert_matches!(wait(&queue, &parent, &ids).await, WaitReply::Suspend(_));
    signals::suspend(&queue, &parent, None).await;

    complete(&queue, &claim_children(&queue).await[0], "").await;
    assert!(queue.claim(1).await.is_empty());
    signals::send(&queue, &parent.id, "go", "null").await;
    assert_eq!(queue.claim(1).await[0].id, parent.id);
}

#[test]
async fn a_child_that_finishes_before_the_attempt_has_ended_wakes_the_parent() {
    let (queue, _clock) = Queue::with_clock();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child")]).await;
    let WaitReply::Suspend(delay) = wait(&queue, &parent, &ids).await else { panic!() };
    complete(&queue, &claim_children(&queue).await[0], "1").await;
    assert!(queue.claim(1).await.is_empty());
    queue.store.snooze(WriteContext::local(), receipt(&parent), delay).await.unwrap();
    assert_eq!(queue.claim(1).await.len(), 1);
}

#[test]
async fn only_children_and_granted_dependencies_can_be_read() {
    let queue = Queue::fresh();
    let dependency = queue.in_state(Status::Completed).await.id;
    queue.add(NewJob { after: vec![Dependency { parent: dependency.clone(), any_end: false }], ..job("work") }).await;
    let reader = queue.claim(1).await.remove(0);
    let stranger = queue.add(job("work")).await;
    for id in [stranger, Id::generate(), reader.id.clone()] {
        let reply = queue
            .store
            .wait(WriteContext::local(), request(&reader, std::slice::from_ref(&id), &["work"]))
            .await
            .unwrap();
        assert!(refusal(reply).contains(&format!("`{id}` is not a child")));
    }
    let ids = [dependency];
    let reply = queue.store.wait(WriteContext::local(), request(&reader, &ids, &["mail"])).await.unwrap();
    assert!(refusal(reply).contains("add \"work\" to `read_results`"));
    assert_eq!(queue.store.steps(&reader.id).await.unwrap(), []);
    assert_eq!(
        jobs(queue.store.wait(WriteContext::local(), request(&reader, &ids, &["work"])).await.unwrap())[0]["result"],
        "done"
    );
}

#[test]
async fn a_cycle_is_refused_and_changes_nothing() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let between = after(&parent.id);
    let ids = spawn(&queue, &parent, vec![between.clone(), after(&between.id), job("child")]).await;
    let before = queue.all().await;
    assert!(refusal(wait(&queue, &parent, &ids[1..]).await).contains("cycle"));
    assert_eq!(queue.all().await, before);
}

#[test]
async fn a_wait_is_not_refused_for_a_cycle_through_a_finished_job() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let between = after(&parent.id);
    let ids = spawn(&queue, &parent, vec![between.clone(), after(&between.id)]).await;
    queue.store.cancel(WriteContext::local(), &between.id).await.unwrap();
    suspend(&queue, &parent, &ids[1..]).await;
    complete(&queue, &claim_children(&queue).await[0], "1").await;
    assert_eq!(queue.claim(1).await[0].id, parent.id);
}

#[test]
async fn a_finished_child_forms_a_cycle_only_once_it_is_retried() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![after(&parent.id), job("child")]).await;
    queue.store.cancel(WriteContext::local(), &ids[0]).await.unwrap();
    suspend(&queue, &parent, &ids).await;
    assert_eq!(claim_children(&queue).await.len(), 1);
    assert_eq!(queue.job(&parent.id).await.status, Status::Pending);

    queue.store.retry(WriteContext::local(), &ids[0], DropSteps::None).await.unwrap();
    claim_children(&queue).await;
    assert!(queue.all().await.iter().any(|job| job.error.as_deref().is_some_and(|error| error.contains("cycle"))));
}

#[test]
async fn results_that_exceed_the_limit_are_refused_and_repeats_count() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let id = spawn(&queue, &parent, vec![job("child")]).await.remove(0);
    complete(&queue, &claim_children(&queue).await[0], &"x".repeat(600_000)).await;
    assert_eq!(wait(&queue, &parent, &[id.clone(), id.clone()]).await, WaitReply::TooLarge);
    assert_eq!(jobs(wait(&queue, &parent, &[id]).await)[0]["status"], "completed");
}

#[test]
async fn cancelling_cascades_to_awaited_children_only() {
    let (queue, _clock) = Queue::with_clock();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child"), job("child"), job("child"), job("child")]).await;
    suspend(&queue, &parent, &ids[..3]).await;
    let children = claim_children(&queue).await;
    complete(&queue, &children[0], "1").await;
    let grandchildren = spawn(&queue, &children[1], vec![job("grandchild")]).await;
    suspend(&queue, &children[1], &grandchildren).await;

    queue.store.cancel(WriteContext::local(), &parent.id).await.unwrap();
    let statuses: Vec<Status> = queue.all().await.iter().rev().map(|job| job.status).collect();
    let cancelled = Status::Cancelled;
    assert_eq!(statuses, [cancelled, Status::Completed, cancelled, cancelled, Status::Running, cancelled]);
    assert!(queue.job(&ids[2]).await.error.unwrap().contains(parent.id.as_str()));
}

#[test]
async fn retention_keeps_children_until_their_creator_completes() {
    let (queue, clock) = Queue::with_clock();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child")]).await;
    complete(&queue, &claim_children(&queue).await[0], "1").await;
    let prune = async || {
        clock.set(clock.now().after(Duration::from_secs(1)));
        let retention = Retention { completed: Some(Duration::ZERO), cancelled: None, dead: None };
        queue.store.prune(retention.into(), 99).await.unwrap().deleted
    };
    assert_eq!(prune().await, 0, "the wait hasn't begun yet");
    queue.store.fail(WriteContext::local(), receipt(&parent), failure(Next::Dead)).await.unwrap();
    assert_eq!(prune().await, 0, "the parent can be retried");
    queue.store.retry(WriteContext::local(), &parent.id, DropSteps::None).await.unwrap();
    let parent = queue.claim(1).await.remove(0);
    assert_eq!(jobs(wait(&queue, &parent, &ids).await)[0]["result"], 1);
    complete(&queue, &parent, "").await;
    prune().await;
    prune().await;
    assert_eq!(queue.all().await, []);
}

#[test]
async fn a_superseded_child_is_reported_as_cancelled() {
    let (queue, _clock) = Queue::with_clock();
    let parent = queue.running().await;
    let child =
        || NewJob { job_type: job_type("child"), on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") };
    let ids = spawn(&queue, &parent, vec![child()]).await;
    suspend(&queue, &parent, &ids).await;
    queue
        .store
        .fail(WriteContext::local(), receipt(&claim_children(&queue).await[0]), failure(Next::Retry(HOUR)))
        .await
        .unwrap();
    queue.add(child()).await;
    assert_eq!(jobs(wait(&queue, &queue.claim(1).await[0], &ids).await)[0]["status"], "cancelled");
}

/// A child that replaces the holder of the key `k`.
fn replacing_child() -> NewJob {
    NewJob { job_type: job_type("child"), on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("k") }
}

#[test]
async fn a_child_that_someone_else_overwrites_is_reported_to_its_parent_as_cancelled() {
    for is_by_a_handler in [false, true] {
        let queue = Queue::fresh();
        let other = queue.running().await;
        let parent = queue.running().await;
        let ids = spawn(&queue, &parent, vec![replacing_child(), job("child")]).await;
        suspend(&queue, &parent, &ids).await;
        if is_by_a_handler {
            spawn(&queue, &other, vec![replacing_child()]).await;
        } else {
            queue.store.enqueue(WriteContext::local(), vec![replacing_child()]).await.unwrap();
        }

        let parent = queue.claim(1).await.remove(0);
        assert_eq!(jobs(wait(&queue, &parent, &ids[..1]).await)[0]["status"], "cancelled");
        refusal(wait(&queue, &other, &ids[..1]).await);
        assert_eq!(queue.job(&ids[1]).await.enqueued_by.as_ref(), Some(&parent.id), "the other child is still its own");
        queue.store.cancel(WriteContext::local(), &parent.id).await.unwrap();
        assert_eq!(queue.job(&ids[0]).await.status, Status::Pending, "it is no longer cancelled with the parent");
    }
}

#[test]
async fn a_parent_that_overwrites_its_own_child_keeps_it() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![replacing_child(), replacing_child()]).await;
    complete(&queue, &claim_children(&queue).await[0], "7").await;
    assert_eq!(jobs(wait(&queue, &parent, &ids[..1]).await)[0]["result"], 7);
}

/// Returns a running parent whose wait has found its only child dead, and the child's id.
async fn with_dead_child(queue: &Queue) -> (Claimed, Vec<Id>) {
    let parent = queue.running().await;
    let ids = spawn(queue, &parent, vec![job("child")]).await;
    queue
        .store
        .fail(WriteContext::local(), receipt(&claim_children(queue).await[0]), failure(Next::Dead))
        .await
        .unwrap();
    assert_eq!(jobs(wait(queue, &parent, &ids).await)[0]["status"], "dead");
    (parent, ids)
}

/// Lets `parent` die, repairs its child and retries the parent. Returns the status that its wait then reports.
async fn status_after_repair(queue: &Queue, parent: &Claimed, ids: &[Id]) -> Value {
    queue.store.fail(WriteContext::local(), receipt(parent), failure(Next::Dead)).await.unwrap();
    queue.store.retry(WriteContext::local(), &ids[0], DropSteps::None).await.unwrap();
    complete(queue, &claim_children(queue).await[0], "1").await;
    queue.store.retry(WriteContext::local(), &parent.id, DropSteps::None).await.unwrap();
    jobs(wait(queue, &queue.claim(1).await[0], ids).await)[0]["status"].take()
}

#[test]
async fn a_manual_retry_reopens_a_wait_unless_a_later_step_has_begun() {
    let queue = Queue::fresh();
    let (parent, ids) = with_dead_child(&queue).await;
    assert_eq!(status_after_repair(&queue, &parent, &ids).await, "completed");

    let (parent, ids) = with_dead_child(&queue).await;
    begin(&queue, &parent, "refund", 2).await;
    assert_eq!(status_after_repair(&queue, &parent, &ids).await, "dead");
}

#[test]
async fn a_wait_for_a_deleted_job_keeps_its_outcome_in_a_retry() {
    let queue = Queue::fresh();
    let (parent, ids) = with_dead_child(&queue).await;
    let child = vec![queue.job(&ids[0]).await.reference];
    assert_eq!(
        queue.store.delete_many(WriteContext::local(), child.clone(), vec![Status::Dead]).await.unwrap().kept,
        1
    );
    queue.store.fail(WriteContext::local(), receipt(&parent), failure(Next::Dead)).await.unwrap();
    assert_eq!(queue.store.delete_many(WriteContext::local(), child, vec![Status::Dead]).await.unwrap().deleted, 1);
    queue.store.retry(WriteContext::local(), &parent.id, DropSteps::None).await.unwrap();
    assert_eq!(jobs(wait(&queue, &queue.claim(1).await[0], &ids).await)[0]["status"], "dead");
}

#[test]
async fn two_children_with_one_key_are_one_job_under_both_ids() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let child = || NewJob { job_type: job_type("child"), ..keyed("same") };
    let ids = spawn(&queue, &parent, vec![child(), child()]).await;
    suspend(&queue, &parent, &ids).await;
    let [only] = claim_children(&queue).await.try_into().unwrap();
    complete(&queue, &only, "7").await;
    let found = jobs(wait(&queue, &queue.claim(1).await[0], &ids).await);
    for (index, id) in ids.iter().enumerate() {
        assert_eq!((found[index]["id"].as_str(), &found[index]["result"]), (Some(id.as_str()), &json!(7)));
    }
}

#[test]
async fn children_that_are_not_awaited_are_cancelled_only_on_request() {
    let queue = Queue::fresh();
    for (cascade, expected) in [(Cascade::Children, Status::Cancelled), (Cascade::Awaited, Status::Pending)] {
        let parent = queue.running().await;
        spawn(&queue, &parent, vec![job("child")]).await;
        let grandchild = spawn(&queue, &claim_children(&queue).await[0], vec![job("grandchild")]).await;
        queue.store.cancel_with(WriteContext::local(), &parent.id, cascade).await.unwrap();
        assert_eq!(queue.job(&grandchild[0]).await.status, expected);
    }
}

#[test]
async fn a_withheld_result_commits_its_follow_ups_and_cannot_be_awaited() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child")]).await;
    let [child] = claim_children(&queue).await.try_into().unwrap();
    let follow_up = job("next");
    let next = follow_up.id.clone();
    queue.store.complete_without_result(receipt(&child), "it has a secret".into(), vec![follow_up]).await.unwrap();

    let stored = queue.job(&child.id).await;
    assert_eq!((stored.status, stored.result, stored.error), (Status::Completed, None, Some("it has a secret".into())));
    assert_eq!(queue.job(&next).await.enqueued_by, Some(child.id));
    assert!(refusal(wait(&queue, &parent, &ids).await).ends_with("has completed, but it has a secret"));
}

#[test]
async fn follow_ups_inherit_the_tags_that_they_have_room_for() {
    let tagged = |name: &str, tags: &[(String, &str)]| {
        let mut new = job(name);
        tags.iter().for_each(|(name, value)| new.tags.set(name, value).unwrap());
        new
    };
    let queue = Queue::fresh();
    let own = [("customer".to_owned(), "7"), ("region".to_owned(), "eu"), ("jobq.schedule".to_owned(), "daily")];
    queue.add(tagged("creator", &own)).await;
    let [creator] = queue.store.claim(claim("creator", 1)).await.unwrap().jobs.try_into().unwrap();
    let full: Vec<_> = (0..32).map(|number| (format!("t{number}"), "x")).collect();
    let in_step = vec![tagged("child", &[("region".to_owned(), "us")]), tagged("child", &full)];
    let mut ids = spawn(&queue, &creator, in_step).await;
    let last = job("child");
    ids.push(last.id.clone());
    queue.store.complete(receipt(&creator), "null".into(), vec![last]).await.unwrap();

    let tags = async |index: usize| queue.job(&ids[index]).await.tags;
    assert_eq!(tags(0).await.to_json().unwrap(), r#"{"customer":"7","region":"us"}"#);
    assert_eq!(tags(1).await.iter().count(), 32);
    assert_eq!(tags(2).await.to_json().unwrap(), r#"{"customer":"7","region":"eu"}"#);
}
