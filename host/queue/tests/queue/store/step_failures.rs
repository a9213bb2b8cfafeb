//! Failures of steps, and when they are replayed.

use std::time::Duration;

use jobq_queue::{Claimed, DropSteps, Next, StepFail, StepWait, StepWrite, WaitCondition};

use super::signals::first_of;
use super::steps::{begin, begun, finish};
use super::{HOUR, Queue, failure, policies, receipt};

async fn fail(queue: &Queue, job: &Claimed, name: &str) {
    let step = begun(job, name, 0);
    let failure = StepFail { step, error: "declined\0".into(), details: "{}".into(), is_ordered: true };
    assert_eq!(queue.store.fail_step(failure).await.unwrap(), StepWrite::Done);
}

/// Returns a running job whose step `card` has just failed.
async fn declined(queue: &Queue) -> Claimed {
    let job = queue.running().await;
    begin(queue, &job, "card", 0).await;
    fail(queue, &job, "card").await;
    job
}

async fn next_attempt(queue: &Queue, job: &Claimed) -> Claimed {
    queue.store.fail(receipt(job), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    queue.claim(1).await.remove(0)
}

/// Returns the step with which the handler went on, if the failure of `card` is replayed.
async fn caught_by(queue: &Queue, job: &Claimed) -> Option<String> {
    let steps = queue.store.load_steps(job.lease.clone()).await.unwrap().unwrap();
    let failure = steps.into_iter().find(|step| step.name == "card")?.failure?;
    assert_eq!((failure.error.as_str(), failure.details.as_str()), ("declined\0", "{}"));
    Some(failure.caught_by)
}

#[test]
async fn a_failure_is_replayed_once_a_later_step_has_begun() {
    let queue = Queue::fresh();
    let first = declined(&queue).await;
    assert_eq!(caught_by(&queue, &first).await, None);
    begin(&queue, &first, "invoice", 1).await;
    begin(&queue, &first, "receipt", 2).await;
    assert_eq!(caught_by(&queue, &next_attempt(&queue, &first).await).await.as_deref(), Some("invoice"));
}

#[test]
async fn neither_an_earlier_step_nor_a_later_attempt_catches_a_failure() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    begin(&queue, &first, "card", 0).await;
    begin(&queue, &first, "parallel", 1).await;
    fail(&queue, &first, "card").await;
    finish(&queue, &first, "parallel", b"1").await;
    let second = next_attempt(&queue, &first).await;
    begin(&queue, &second, "other", 2).await;
    assert_eq!(caught_by(&queue, &second).await, None);
}

#[test]
async fn a_new_wait_or_a_suspension_catches_a_failure_but_a_poll_does_not() {
    let queue = Queue::fresh();
    let nap =
        |job: &Claimed, suspends| StepWait { suspends, ..first_of(job, vec![("nap", WaitCondition::Sleep(HOUR))]) };
    let job = declined(&queue).await;
    queue.store.wait(nap(&job, false)).await.unwrap();
    assert_eq!(caught_by(&queue, &job).await.as_deref(), Some("nap"));

    let job = queue.running().await;
    queue.store.wait(nap(&job, false)).await.unwrap();
    begin(&queue, &job, "card", 0).await;
    fail(&queue, &job, "card").await;
    queue.store.wait(nap(&job, false)).await.unwrap();
    assert_eq!(caught_by(&queue, &job).await, None);
    queue.store.wait(nap(&job, true)).await.unwrap();
    assert_eq!(caught_by(&queue, &job).await.as_deref(), Some("nap"));
}

#[test]
async fn a_retried_step_runs_again_and_takes_a_new_turn() {
    let queue = Queue::fresh();
    let first = declined(&queue).await;
    begin(&queue, &first, "clean up", 1).await;
    finish(&queue, &first, "clean up", b"1").await;
    queue.store.retry_steps(first.lease.clone(), vec!["card".into()]).await.unwrap();
    let second = next_attempt(&queue, &first).await;
    assert_eq!(caught_by(&queue, &second).await, None);

    begin(&queue, &second, "card", 0).await;
    finish(&queue, &second, "card", b"2").await;
    let [card, clean_up] = queue.store.steps(&first.id).await.unwrap().try_into().unwrap();
    assert_eq!((card.error.as_deref(), card.failures, card.interrupted(None)), (None, 1, 0));
    assert!(card.turn > clean_up.turn);
}

#[test]
async fn a_manual_retry_keeps_a_failure_unless_it_starts_from_that_step() {
    let queue = Queue::fresh();
    let mut job = declined(&queue).await;
    begin(&queue, &job, "invoice", 1).await;
    for (steps, is_kept) in [(DropSteps::None, true), (DropSteps::From("card".into()), false)] {
        queue.store.fail(receipt(&job), failure(Next::Dead)).await.unwrap();
        queue.store.retry(&job.id, policies(), steps).await.unwrap();
        job = queue.claim(1).await.remove(0);
        assert_eq!(caught_by(&queue, &job).await.is_some(), is_kept);
    }
}

#[test]
async fn a_forgotten_step_can_fail_without_counting_as_begun() {
    let queue = Queue::fresh();
    let job = queue.running().await;
    begin(&queue, &job, "card", 0).await;
    queue.store.forget_steps(job.lease.clone(), vec!["card".into()]).await.unwrap();
    fail(&queue, &job, "card").await;
    begin(&queue, &job, "invoice", 1).await;
    assert!(caught_by(&queue, &job).await.is_some());
    assert_eq!(queue.store.steps(&job.id).await.unwrap()[0].begun, 0);
}
