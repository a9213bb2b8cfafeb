//! Which types have waiting jobs, and how many of them a pattern has.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{Claim, Dependency, Due, Group, Id, NewJob, Next, Priority, Status, WriteContext};

use super::type_patterns::pattern;
use super::{DAY, HOUR, Queue, claim, failure, job, job_type, next_in, receipt, want};

const NOW: Duration = Duration::ZERO;

const LATER: &str = "later";

fn waiting(name: &str, priority: Priority, group: Option<&str>, delay: Duration) -> NewJob {
    let group = group.map(|group| Group::parse(group).unwrap());
    NewJob { priority, group, due: Due::In(delay), ..job(name) }
}

fn blocked(name: &str, parent: &Id) -> NewJob {
    NewJob { after: vec![Dependency { parent: parent.clone(), any_end: false }], ..job(name) }
}

impl Queue {
    /// Returns the types that may have a due job. If there is none, returns how long until one may, as [`LATER`].
    async fn delays(&self) -> BTreeMap<String, Duration> {
        let waiting = self.store.waiting_types().await.unwrap();
        match waiting.next_due_at {
            Some(at) if waiting.due.is_empty() => delays([(LATER, at.since(waiting.now))]),
            _ => waiting.due.iter().map(|job_type| (job_type.to_string(), NOW)).collect(),
        }
    }
}

fn delays<const N: usize>(delays: [(&str, Duration); N]) -> BTreeMap<String, Duration> {
    delays.into_iter().map(|(name, delay)| (name.to_owned(), delay)).collect()
}

#[test]
async fn only_pending_and_failed_jobs_wait() {
    let (queue, _clock) = Queue::with_clock();
    assert_eq!(queue.delays().await, delays([]));
    queue.other_jobs().await;
    assert_eq!(queue.delays().await, delays([("other-failed", NOW), ("other-pending", NOW)]));
    assert_eq!(queue.store.count_waiting(pattern("*"), 99).await.unwrap(), 2);
}

#[test]
async fn a_type_is_due_with_its_earliest_job_of_any_priority_or_group() {
    let (queue, clock) = Queue::with_clock();
    let jobs = vec![
        waiting("groups", 0, Some("a"), DAY),
        waiting("groups", 0, Some("b"), 3 * DAY),
        waiting("groups", 0, Some("b"), HOUR),
        waiting("groups", 0, Some("c"), DAY),
        waiting("groups-due", 5, Some("b"), DAY),
        waiting("groups-due", 0, Some("a"), NOW),
        waiting("mixed", 0, None, DAY),
        waiting("mixed", 0, Some("a"), 2 * HOUR),
        waiting("priorities", 5, None, DAY),
        waiting("priorities", 0, None, 2 * DAY),
        waiting("priorities", 0, None, 3 * HOUR),
        waiting("priorities", -5, None, DAY),
        waiting("priorities-due", Priority::MAX, None, DAY),
        waiting("priorities-due", Priority::MIN, None, NOW),
    ];
    queue.store.enqueue(WriteContext::local(), jobs).await.unwrap();
    let mut due = vec!["groups-due", "priorities-due"];
    for next in ["groups", "mixed", "priorities"] {
        let waiting = queue.store.waiting_types().await.unwrap();
        assert_eq!(waiting.due, due.iter().map(|name| job_type(name)).collect());
        assert_eq!(waiting.next_due_at, Some(clock.now().after(HOUR)), "{next}");
        clock.set(clock.now().after(HOUR));
        due.push(next);
    }
    assert_eq!(queue.delays().await.len(), due.len());
}

#[test]
async fn a_job_that_is_retried_or_snoozed_is_not_due_before_its_time() {
    let (queue, _clock) = Queue::with_clock();
    for group in [None, Some("a")] {
        queue
            .store
            .enqueue(WriteContext::local(), vec![waiting("work", 0, group, NOW), waiting("work", 0, group, NOW)])
            .await
            .unwrap();
        let claimed = queue.claim(2).await;
        queue.store.snooze(WriteContext::local(), receipt(&claimed[0]), DAY).await.unwrap();
        queue.store.fail(WriteContext::local(), receipt(&claimed[1]), failure(Next::Retry(HOUR))).await.unwrap();
        assert_eq!(queue.delays().await, delays([(LATER, HOUR)]), "{group:?}");
    }
}

#[test]
async fn a_due_job_is_found_behind_any_number_of_future_ones() {
    let (queue, _clock) = Queue::with_clock();
    for number in 1..=40 {
        let group = format!("a{number}");
        let future = vec![waiting("groups", 0, Some(&group), DAY), waiting("priorities", number, None, DAY)];
        queue.store.enqueue(WriteContext::local(), future).await.unwrap();
    }
    let due = vec![waiting("groups", 0, Some("z"), NOW), waiting("priorities", 0, None, NOW)];
    queue.store.enqueue(WriteContext::local(), due).await.unwrap();
    queue.add(waiting("work", 0, Some("a"), HOUR)).await;
    assert_eq!(queue.delays().await, delays([("groups", NOW), ("priorities", NOW)]));
}

#[test]
async fn a_type_with_many_future_groups_is_not_due_once_a_claim_has_seen_them() {
    let (queue, _clock) = Queue::with_clock();
    let future = (0..40).map(|number| waiting("work", 0, Some(&number.to_string()), HOUR));
    queue.store.enqueue(WriteContext::local(), future.collect()).await.unwrap();
    assert!(queue.claim(1).await.is_empty());
    assert_eq!(queue.delays().await, delays([(LATER, HOUR)]));
}

#[test]
async fn a_blocked_job_appears_after_its_parent_has_finished_and_any_claim_has_run() {
    let (queue, _clock) = Queue::with_clock();
    let has_changed_parents = async || queue.store.waiting_types().await.unwrap().has_changed_parents;
    let parent = job("work");
    queue.store.enqueue(WriteContext::local(), vec![parent.clone(), blocked("child", &parent.id)]).await.unwrap();
    let claimed = queue.claim(1).await.remove(0);
    assert_eq!(queue.delays().await, delays([]));
    assert!(!has_changed_parents().await);

    queue.store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    assert!(has_changed_parents().await);
    queue.store.claim(Claim { wants: Vec::new(), ..claim("work", 0) }).await.unwrap();
    assert_eq!(queue.delays().await, delays([("child", NOW)]));
    assert!(!has_changed_parents().await);
}

#[test]
async fn waiting_jobs_of_every_kind_are_counted_up_to_the_limit() {
    let queue = Queue::fresh();
    queue.in_state_of_type("acme.a", Status::Running).await;
    queue.add(waiting("acme.a", 0, Some("a"), NOW)).await;
    let snoozed = queue.store.claim(claim("acme.a", 1)).await.unwrap().jobs.remove(0);
    queue.store.snooze(WriteContext::local(), receipt(&snoozed), DAY).await.unwrap();
    let parent = queue.add(job("work")).await;
    let jobs = vec![
        waiting("acme.a", 0, None, NOW),
        waiting("acme.b", 5, None, DAY),
        waiting("acme.c", 0, Some("a"), NOW),
        waiting("acme.d", 0, Some("a"), DAY),
        blocked("acme.e", &parent),
    ];
    queue.store.enqueue(WriteContext::local(), jobs).await.unwrap();
    for limit in (0..8).chain([u64::MAX]) {
        assert_eq!(queue.store.count_waiting(pattern("acme.*"), limit).await.unwrap(), limit.min(6));
    }
    let types = queue.store.types_with_waiting_jobs(pattern("acme.*")).await.unwrap();
    assert_eq!(Vec::from_iter(types), ["acme.a", "acme.b", "acme.c", "acme.d", "acme.e"]);
}

/// PostgreSQL isn't told about the types that have nothing due, which must make no difference.
#[test]
async fn a_claim_for_many_types_finds_due_jobs_and_children_and_knows_when_to_return() {
    let (queue, clock) = Queue::with_clock();
    let many = || Claim { wants: (0..50).map(|number| want(&format!("t{number}"), 9)).collect(), ..claim("t0", 9) };
    let parent = job("t1");
    let jobs = vec![parent.clone(), blocked("t2", &parent.id), waiting("t3", 0, Some("a"), HOUR), job("unwanted")];
    queue.store.enqueue(WriteContext::local(), jobs).await.unwrap();

    let claims = queue.store.claim(many()).await.unwrap();
    assert_eq!((claims.jobs.len(), claims.exhausted.len()), (1, 50));
    assert_eq!(next_in(&claims, "t3"), Ok(Some(HOUR)));

    queue.store.complete(receipt(&claims.jobs[0]), String::new(), vec![]).await.unwrap();
    let mut claims = queue.store.claim(many()).await.unwrap();
    if next_in(&claims, "t2").is_err() {
        claims = queue.store.claim(many()).await.unwrap();
    }
    assert_eq!(claims.jobs[0].job_type.as_str(), "t2");

    clock.set(clock.now().after(HOUR));
    assert_eq!(queue.store.claim(many()).await.unwrap().jobs[0].job_type.as_str(), "t3");

    queue.add(job("t4")).await;
    clock.set(clock.now().after(DAY));
    let start_within = many().wants.into_iter().map(|want| (want.job_type, HOUR)).collect();
    assert_eq!(queue.store.expire(start_within, 9).await.unwrap().len(), 1);
}
