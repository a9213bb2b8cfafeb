//! What happened on the queue: jobs enqueued, and attempts with their outcome, wait and run time.

use std::time::Duration;

use jobq_queue::{
    Activity, AttemptFailure, Claim, Due, NewJob, Next, Outcome, Receipt, Retention, Timestamp, TypeOverview,
    WriteContext,
};

use super::{DAY, EXPIRED, Queue, VOID_LEASE, claim, failure, job, keyed, receipt};

const MINUTE: Duration = Duration::from_secs(60);

impl Queue {
    /// Returns the activity of a type during the period `last`, which ends now.
    pub(crate) async fn activity(&self, job_type: &str, last: Duration) -> Activity {
        let activities = self.store.activity(last).await.unwrap();
        activities.by_type().remove(job_type).unwrap_or_default()
    }
}

/// Returns whether a percentile from a histogram is within 10% of `expected`.
fn is_about(found: Option<Duration>, expected: Duration) -> bool {
    found.is_some_and(|found| found.abs_diff(expected) < expected / 10)
}

#[test]
async fn jobs_count_when_they_are_added() {
    let queue = Queue::fresh();
    queue.add(keyed("k")).await;
    queue.store.enqueue(WriteContext::local(), vec![keyed("k"), job("work"), job("other")]).await.unwrap();
    let missing = vec![job("work"), NewJob { max_attempts: Some(0), ..job("work") }];
    queue.store.enqueue(WriteContext::local(), missing).await.unwrap_err();
    let activity = queue.activity("work", MINUTE).await;
    assert_eq!(activity, Activity { enqueued: 2, ..Activity::default() });
    assert_eq!(queue.activity("other", MINUTE).await.enqueued, 1);
}

#[test]
async fn follow_ups_count_as_enqueued() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    queue.store.complete(receipt(&claimed), String::new(), vec![job("next"), job("next")]).await.unwrap();
    assert_eq!(queue.activity("next", MINUTE).await.enqueued, 2);
}

#[test]
async fn attempts_count_by_outcome_with_their_wait_and_run_time() {
    let queue = Queue::fresh();
    for _ in 0..3 {
        let due = Due::At(Timestamp::now().before(Duration::from_secs(100)));
        queue.add(NewJob { due, ..job("work") }).await;
    }
    let claimed = queue.claim(3).await;
    let end = |index: usize| Receipt { duration: Duration::from_secs(40), ..receipt(&claimed[index]) };
    queue.store.complete(end(0), String::new(), vec![]).await.unwrap();
    let trapped = AttemptFailure { outcome: Outcome::Trapped, ..failure(Next::Dead) };
    queue.store.fail(WriteContext::local(), end(1), trapped).await.unwrap();
    queue.store.snooze(WriteContext::local(), end(2), DAY).await.unwrap();

    let activity = queue.activity("work", 2 * MINUTE).await;
    let outcomes = [(Outcome::Completed, 1), (Outcome::Trapped, 1), (Outcome::Snoozed, 1)];
    assert_eq!(activity.ended, outcomes.into());
    assert_eq!((activity.completed(), activity.failed()), (1, 1));
    assert_eq!((activity.fuel, activity.peak_memory), (3_000, 65_536));
    assert_eq!(activity.peak_fuel, 1_000);
    assert_eq!((activity.waits.count(), activity.runs.count()), (2, 2), "a snoozed attempt has not run to its end");
    assert!(is_about(activity.waits.percentile(50), MINUTE), "{activity:?}");
    assert!(is_about(activity.runs.percentile(95), Duration::from_secs(40)), "{activity:?}");
}

#[test]
async fn a_wait_counts_when_the_attempt_started() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    let end = Receipt { duration: 20 * MINUTE, ..receipt(&claimed) };
    queue.store.complete(end, String::new(), vec![]).await.unwrap();
    let recent = queue.activity("work", 10 * MINUTE).await;
    assert_eq!((recent.runs.count(), recent.waits.count()), (1, 0));
    assert_eq!(queue.activity("work", 21 * MINUTE).await.waits.count(), 1);
}

#[test]
async fn lost_and_cancelled_attempts_count_once() {
    let queue = Queue::fresh();
    let cancelled = queue.running().await;
    queue.store.cancel(WriteContext::local(), &cancelled.id).await.unwrap();
    queue.store.complete(receipt(&cancelled), String::new(), vec![]).await.unwrap();
    queue.add(job("work")).await;
    let lost = queue.store.claim(Claim { lease: VOID_LEASE, ..claim("work", 1) }).await.unwrap().jobs.remove(0);
    queue.store.started(&lost.lease);
    assert_eq!(queue.store.rescue(EXPIRED, 9).await.unwrap().len(), 1);
    queue.store.complete(receipt(&lost), String::new(), vec![]).await.unwrap();
    let activity = queue.activity("work", MINUTE).await;
    assert_eq!(activity.ended, [(Outcome::Cancelled, 1), (Outcome::Lost, 1)].into());
    assert_eq!(activity.runs.count(), 0);
    assert_eq!(activity.fuel, 2_000, "both attempts report late what they have used");
}

#[test]
async fn jobs_that_end_without_an_attempt_count_no_attempt() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    queue.store.cancel(WriteContext::local(), &id).await.unwrap();
    let unclaimed = queue.running().await;
    queue.store.unclaim(vec![unclaimed.lease]).await.unwrap();
    assert!(queue.activity("work", MINUTE).await.ended.is_empty());
}

#[test]
async fn the_largest_sampled_backlog_is_kept() {
    let (queue, clock) = Queue::with_clock();
    for due in [3, 90, 7] {
        let oldest_due = Some(clock.now().before(Duration::from_secs(due)));
        let work = TypeOverview { job_type: "work".into(), due, oldest_due, ..TypeOverview::default() };
        let idle = TypeOverview { job_type: "other".into(), ..TypeOverview::default() };
        queue.store.record_backlog(vec![work, idle]).await.unwrap();
    }
    let work = queue.activity("work", MINUTE).await;
    assert_eq!((work.oldest_due, work.depth), (Duration::from_secs(90), 90));
    assert_eq!(queue.activity("other", MINUTE).await, Activity::default());
}

#[test]
async fn everything_is_the_sum_of_all_periods() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    let long_ago = Receipt { duration: 30 * DAY, ..receipt(&claimed) };
    queue.store.complete(long_ago, String::new(), vec![]).await.unwrap();
    let all = queue.activity("work", Duration::MAX).await;
    assert_eq!((all.enqueued, all.completed(), all.waits.count()), (1, 1, 1));
}

#[test]
async fn idle_types_make_room_for_new_ones() {
    let (queue, clock) = Queue::with_clock();
    let upkeep = async |pause| {
        clock.set(clock.now().after(pause));
        queue.add(job("old-0")).await;
        queue.prune(Retention { completed: None, cancelled: None, dead: None }, 1).await;
    };
    queue
        .store
        .enqueue(WriteContext::local(), (0..Activity::MAX_TYPES).map(|number| job(&format!("old-{number}"))).collect())
        .await
        .unwrap();
    upkeep(MINUTE).await;
    upkeep(30 * DAY).await;
    // PostgreSQL counts new jobs in a trigger, by its own clock.
    clock.set(Timestamp::now());
    queue.add(job("new")).await;
    upkeep(MINUTE).await;
    assert_eq!(queue.activity("new", DAY).await.enqueued, 1);
}
