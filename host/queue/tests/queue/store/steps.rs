//! Steps: results that outlive their attempt.

use std::assert_matches;
use std::time::Duration;

use jobq_queue::{
    AttemptWrite, BulkResult, Claimed, Dependency, DropSteps, Id, Lease, NewJob, Next, Receipt, Retention, Retried,
    Status, StepBegin, StepFinish, StepRecord, StepWrite, StoreError, Timestamp, WorkerName, WriteContext,
};

use super::{DAY, EXPIRED, HOUR, Queue, failure, is_since, job, keyed, receipt};

pub(super) fn begun(claimed: &Claimed, name: &str, position: u32) -> StepBegin {
    let lease = claimed.lease.clone();
    let attempt = claimed.attempt;
    let digest = receipt(claimed).digest;
    StepBegin { lease, attempt, digest, name: name.to_owned(), parent: None, position }
}

pub(super) fn finished(claimed: &Claimed, name: &str, value: &[u8]) -> StepFinish {
    StepFinish {
        lease: claimed.lease.clone(),
        name: name.to_owned(),
        value: value.to_vec(),
        file_changes: None,
        follow_ups: Vec::new(),
        holders: Vec::new(),
    }
}

pub(super) async fn begin(queue: &Queue, claimed: &Claimed, name: &str, position: u32) -> StepWrite {
    queue.store.begin_step(WriteContext::local(), begun(claimed, name, position)).await.unwrap()
}

pub(super) async fn finish(queue: &Queue, claimed: &Claimed, name: &str, value: &[u8]) -> StepWrite {
    queue.store.finish_step(WriteContext::local(), finished(claimed, name, value)).await.unwrap()
}

/// Fails the attempt and claims the job again.
async fn again(queue: &Queue, claimed: &Claimed) -> Claimed {
    let failed =
        queue.store.fail(WriteContext::local(), receipt(claimed), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    assert_eq!(failed, AttemptWrite::Done);
    queue.claim(1).await.remove(0)
}

/// A dead job with the finished steps `a`, `b` and `c`.
async fn dead_with_steps(queue: &Queue) -> Claimed {
    let claimed = queue.running().await;
    for (position, name) in (0..).zip(["a", "b", "c"]) {
        begin(queue, &claimed, name, position).await;
        finish(queue, &claimed, name, b"1").await;
    }
    queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Dead)).await.unwrap();
    claimed
}

async fn names(queue: &Queue, claimed: &Claimed) -> Vec<String> {
    queue.store.steps(&claimed.id).await.unwrap().into_iter().map(|step| step.name).collect()
}

#[test]
async fn a_finished_step_is_there_in_the_next_attempt() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let first = queue.running().await;
    assert!(!first.has_steps);
    let start = Timestamp::now();
    assert_eq!(begin(&queue, &first, "z", 0).await, StepWrite::Done);
    assert_eq!(finish(&queue, &first, "z", b"\0\xff").await, StepWrite::Done);
    assert_eq!(begin(&queue, &first, "a", 1).await, StepWrite::Done);
    let second = again(&queue, &first).await;
    assert!(second.has_steps);
    let stored = queue.store.load_steps(second.lease.clone()).await.unwrap().unwrap();
    let seen: Vec<_> =
        stored.iter().map(|step| (step.record.name.as_str(), step.record.begun, step.value.as_deref())).collect();
    assert_eq!(seen, [("z", 1, Some(&b"\0\xff"[..])), ("a", 1, None)]);
    assert!(stored.iter().all(|step| step.record.digest == receipt(&first).digest));
    let values = async |names: &[&str]| {
        queue.store.step_values(&first.id, names.iter().map(|name| (*name).to_owned()).collect()).await.unwrap()
    };
    assert_eq!(values(&["z", "missing", "a"]).await, stored);
    assert_eq!(values(&["a"]).await, stored[1..]);
    let records = queue.store.steps(&first.id).await.unwrap();
    let [StepRecord { attempt: 1, begun: 1, begun_at, finished_at: Some(finished_at), size: Some(2), .. }, open] =
        &records[..]
    else {
        panic!("{records:?}")
    };
    assert!(is_since(*begun_at, start) && is_since(*finished_at, *begun_at));
    assert_eq!((open.finished_at, open.size), (None, None));
    watch.are_unchanged(&queue).await;
}

#[test]
async fn the_first_value_of_a_step_stays() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    begin(&queue, &first, "s", 0).await;
    for value in [&b"one"[..], b"two"] {
        assert_eq!(finish(&queue, &first, "s", value).await, StepWrite::Done);
    }
    let second = again(&queue, &first).await;
    assert_eq!(begin(&queue, &second, "s", 7).await, StepWrite::Done);
    assert_eq!(finish(&queue, &second, "s", b"three").await, StepWrite::Done);
    let stored = queue.store.load_steps(second.lease.clone()).await.unwrap().unwrap().remove(0);
    assert_eq!((stored.record.position, stored.record.begun, stored.value.as_deref()), (0, 1, Some(&b"one"[..])));
}

#[test]
async fn each_attempt_that_begins_a_step_counts_once() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    for _ in 0..3 {
        begin(&queue, &first, "s", 0).await;
    }
    let second = again(&queue, &first).await;
    begin(&queue, &second, "s", 0).await;
    let step = queue.store.steps(&first.id).await.unwrap().remove(0);
    assert_eq!((step.begun, step.attempt, step.lease), (2, 2, second.lease.token));
    assert_eq!((step.interrupted(None), step.interrupted(Some(second.lease.token))), (2, 1));
    finish(&queue, &second, "s", b"").await;
    assert_eq!(queue.store.steps(&first.id).await.unwrap()[0].interrupted(None), 1);
}

#[test]
async fn a_stale_lease_stores_no_step() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    begin(&queue, &first, "mine", 0).await;
    let second = again(&queue, &first).await;
    begin(&queue, &second, "s", 1).await;
    let other =
        Claimed { lease: Lease { worker: WorkerName::new("another"), ..second.lease.clone() }, ..second.clone() };
    let before = (queue.job(&first.id).await, queue.store.steps(&first.id).await.unwrap());
    for stale in [&first, &other] {
        assert_eq!(begin(&queue, stale, "late", 2).await, StepWrite::LeaseLost);
        assert_eq!(finish(&queue, stale, "s", b"late").await, StepWrite::LeaseLost);
        assert_eq!(queue.store.load_steps(stale.lease.clone()).await.unwrap(), None);
    }
    assert_eq!((queue.job(&first.id).await, queue.store.steps(&first.id).await.unwrap()), before);
}

#[test]
async fn a_cancel_between_the_effect_and_the_end_of_a_step_loses_the_lease() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    begin(&queue, &claimed, "s", 0).await;
    queue.store.cancel(WriteContext::local(), &claimed.id).await.unwrap();
    assert_eq!(finish(&queue, &claimed, "s", b"1").await, StepWrite::LeaseLost);
    assert_eq!(queue.store.steps(&claimed.id).await.unwrap()[0].size, None);
}

#[test]
async fn only_a_running_job_stores_steps() {
    for status in Status::ALL {
        let queue = Queue::fresh();
        let claimed = queue.in_state(status).await;
        let expected = if status == Status::Running { StepWrite::Done } else { StepWrite::LeaseLost };
        assert_eq!(begin(&queue, &claimed, "s", 0).await, expected, "{status}");
        assert_eq!(finish(&queue, &claimed, "s", b"").await, expected, "{status}");
    }
}

#[test]
async fn a_step_that_was_not_begun_cannot_be_finished() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    assert_eq!(finish(&queue, &claimed, "s", b"").await, StepWrite::NotBegun);
    assert_eq!(names(&queue, &claimed).await, [""; 0]);
}

#[test]
async fn a_finished_step_extends_the_lease() {
    let (queue, clock) = Queue::with_clock();
    let claimed = queue.running().await;
    begin(&queue, &claimed, "s", 0).await;
    clock.set(clock.now().after(DAY));
    finish(&queue, &claimed, "s", b"").await;
    assert_eq!(queue.job(&claimed.id).await.lease_until, Some(clock.now().after(HOUR)));
}

#[test]
async fn a_completion_deletes_the_steps_if_the_receipt_says_so() {
    for drops_steps in [true, false] {
        let queue = Queue::fresh();
        let kept = queue.running().await;
        let ended = queue.running().await;
        for claimed in [&kept, &ended] {
            begin(&queue, claimed, "s", 0).await;
        }
        let end = Receipt { drops_steps, ..receipt(&ended) };
        queue.store.complete(end, String::new(), vec![]).await.unwrap();
        assert_eq!(names(&queue, &ended).await.is_empty(), drops_steps);
        assert_eq!(names(&queue, &kept).await, ["s"]);
    }
}

#[test]
async fn steps_outlive_every_end_but_a_completion() {
    for end in ["fail", "snooze", "requeue", "rescue", "release"] {
        let (queue, clock) = Queue::with_clock();
        let claimed = queue.running().await;
        begin(&queue, &claimed, "s", 0).await;
        clock.set(clock.now().after(DAY));
        let store = &queue.store;
        match end {
            "fail" => drop(
                store
                    .fail(WriteContext::local(), receipt(&claimed), failure(Next::Retry(Duration::ZERO)))
                    .await
                    .unwrap(),
            ),
            "snooze" => drop(store.snooze(WriteContext::local(), receipt(&claimed), Duration::ZERO).await.unwrap()),
            "requeue" => drop(store.requeue(receipt(&claimed)).await.unwrap()),
            "rescue" => drop(store.rescue(EXPIRED, 9).await.unwrap()),
            _ => store.unclaim(vec![claimed.lease.clone()]).await.unwrap(),
        }
        assert_eq!(names(&queue, &claimed).await, ["s"], "{end}");
    }
}

#[test]
async fn steps_are_deleted_with_their_job() {
    let queue = Queue::fresh();
    let kept = dead_with_steps(&queue).await;
    let deleted = [("delete", dead_with_steps(&queue).await), ("prune", dead_with_steps(&queue).await)];
    queue.store.retry(WriteContext::local(), &kept.id, DropSteps::None).await.unwrap();
    for (by, claimed) in deleted {
        if by == "delete" {
            queue.store.delete_many(WriteContext::local(), vec![claimed.lease.job], vec![Status::Dead]).await.unwrap();
        } else {
            let retention = Retention { dead: Some(Duration::ZERO), ..Retention::default() };
            queue.prune(retention, 9).await;
        }
        assert_eq!(queue.store.find(&claimed.id).await.unwrap(), None);
        assert_eq!(names(&queue, &claimed).await, [""; 0], "{by}");
    }
    assert_eq!(names(&queue, &kept).await, ["a", "b", "c"]);
}

#[test]
async fn a_manual_retry_keeps_the_steps_unless_it_says_so() {
    for (steps, left) in [
        (DropSteps::None, &["a", "b", "c"][..]),
        (DropSteps::From("b".into()), &["a"]),
        (DropSteps::From("a".into()), &[]),
        (DropSteps::All, &[]),
    ] {
        for is_bulk in [false, true] {
            let queue = Queue::fresh();
            let claimed = dead_with_steps(&queue).await;
            let other = dead_with_steps(&queue).await;
            if is_bulk {
                let jobs = vec![claimed.lease.job];
                queue.store.retry_many(WriteContext::local(), jobs, vec![Status::Dead], steps.clone()).await.unwrap();
            } else {
                let retried = queue.store.retry(WriteContext::local(), &claimed.id, steps.clone()).await.unwrap();
                assert_eq!(retried, Retried::From(Status::Dead));
            }
            assert_eq!(queue.job(&claimed.id).await.status, Status::Pending);
            assert_eq!(names(&queue, &claimed).await, left, "{steps:?}");
            assert_eq!(names(&queue, &other).await, ["a", "b", "c"]);
        }
    }
}

#[test]
async fn a_retry_from_an_unknown_step_changes_nothing_and_names_the_steps() {
    let queue = Queue::fresh();
    let claimed = dead_with_steps(&queue).await;
    let before = queue.job(&claimed.id).await;
    let from = DropSteps::From("d".into());
    let retried = queue.store.retry(WriteContext::local(), &claimed.id, from.clone()).await.unwrap();
    assert_eq!(retried, Retried::NoStep(vec!["a".into(), "b".into(), "c".into()]));
    let bulk =
        queue.store.retry_many(WriteContext::local(), vec![claimed.lease.job], vec![Status::Dead], from).await.unwrap();
    assert_eq!(bulk, BulkResult { no_step: 1, ..BulkResult::default() });
    assert_eq!(queue.job(&claimed.id).await, before);
    assert_eq!(names(&queue, &claimed).await, ["a", "b", "c"]);
}

#[test]
async fn a_job_that_has_dropped_its_steps_can_store_new_ones() {
    let queue = Queue::fresh();
    let first = dead_with_steps(&queue).await;
    queue.store.retry(WriteContext::local(), &first.id, DropSteps::All).await.unwrap();
    let second = queue.claim(1).await.remove(0);
    assert!(!second.has_steps);
    begin(&queue, &second, "b", 0).await;
    finish(&queue, &second, "b", b"2").await;
    let stored = queue.store.load_steps(second.lease.clone()).await.unwrap().unwrap();
    assert_eq!(stored[0].value.as_deref(), Some(&b"2"[..]));
}

async fn finish_with(queue: &Queue, claimed: &Claimed, job: NewJob) -> Result<StepWrite, StoreError> {
    queue
        .store
        .finish_step(WriteContext::local(), StepFinish { follow_ups: vec![job], ..finished(claimed, "mail", b"1") })
        .await
}

#[test]
async fn the_jobs_of_a_step_are_committed_with_it_exactly_once() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    assert_eq!(finish_with(&queue, &first, job("mail")).await.unwrap(), StepWrite::NotBegun);
    begin(&queue, &first, "mail", 0).await;
    let second = again(&queue, &first).await;
    assert_eq!(finish_with(&queue, &first, job("mail")).await.unwrap(), StepWrite::LeaseLost);
    let orphan = NewJob { after: vec![Dependency { parent: Id::stored("none"), any_end: false }], ..job("mail") };
    assert_matches!(finish_with(&queue, &second, orphan).await, Err(StoreError::Refused(_)));
    assert_eq!((queue.all().await.len(), queue.store.steps(&first.id).await.unwrap()[0].finished_at), (1, None));
    for _ in 0..2 {
        assert_eq!(finish_with(&queue, &second, job("mail")).await.unwrap(), StepWrite::Done);
        assert_eq!(queue.all().await.len(), 2);
    }
}

#[test]
async fn a_job_of_a_step_with_the_key_of_the_running_job_succeeds_it() {
    let queue = Queue::fresh();
    queue.add(keyed("k")).await;
    let running = queue.claim(1).await.remove(0);
    let next = keyed("k");
    begin(&queue, &running, "mail", 0).await;
    finish_with(&queue, &running, next.clone()).await.unwrap();
    assert!(queue.claim(1).await.is_empty());
    queue.store.complete(receipt(&running), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.claim(1).await[0].id, next.id);
}

/// Returns a running job whose step `second` has begun and finished while its step `first` is still running.
async fn with_overlapping_steps(queue: &Queue, is_nested: bool) -> Claimed {
    let claimed = queue.running().await;
    begin(queue, &claimed, "first", 0).await;
    let parent = is_nested.then(|| "first".to_owned());
    queue.store.begin_step(WriteContext::local(), StepBegin { parent, ..begun(&claimed, "second", 1) }).await.unwrap();
    finish(queue, &claimed, "second", b"1").await;
    claimed
}

async fn fail_and_retry_from(queue: &Queue, claimed: &Claimed, name: &str) -> Retried {
    queue.store.fail(WriteContext::local(), receipt(claimed), failure(Next::Dead)).await.unwrap();
    queue.store.retry(WriteContext::local(), &claimed.id, DropSteps::From(name.into())).await.unwrap()
}

#[test]
async fn a_retry_from_inside_a_stored_step_changes_nothing() {
    let queue = Queue::fresh();
    let claimed = with_overlapping_steps(&queue, true).await;
    finish(&queue, &claimed, "first", b"1").await;
    assert_eq!(fail_and_retry_from(&queue, &claimed, "second").await, Retried::HiddenBy("first".into()));

    let from = DropSteps::From("second".into());
    let bulk =
        queue.store.retry_many(WriteContext::local(), vec![claimed.lease.job], vec![Status::Dead], from).await.unwrap();
    assert_eq!(bulk, BulkResult { no_step: 1, ..BulkResult::default() });
    assert_eq!(queue.job(&claimed.id).await.status, Status::Dead);
    assert_eq!(names(&queue, &claimed).await, ["first", "second"]);
}

#[test]
async fn a_retry_can_start_inside_a_step_that_will_run_again() {
    let queue = Queue::fresh();
    let claimed = with_overlapping_steps(&queue, true).await;
    assert_eq!(fail_and_retry_from(&queue, &claimed, "second").await, Retried::From(Status::Dead));
}

#[test]
async fn a_retry_can_start_at_one_of_two_concurrent_steps() {
    let queue = Queue::fresh();
    let claimed = with_overlapping_steps(&queue, false).await;
    finish(&queue, &claimed, "first", b"1").await;
    assert_eq!(fail_and_retry_from(&queue, &claimed, "second").await, Retried::From(Status::Dead));
    assert_eq!(names(&queue, &claimed).await, ["first"]);
}
