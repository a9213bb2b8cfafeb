//! What each job type has consumed, by day.

use std::sync::Arc;
use std::time::Duration;

use jobq_harness::TIMEOUT;
use jobq_queue::{
    Activity, Claim, Claimed, ManualClock, Next, Receipt, Retention, Status, Timestamp, Usage, WriteContext,
};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::type_patterns::pattern;
use super::{DAY, EXPIRED, HOUR, Queue, VOID_LEASE, claim, failure, job, receipt, want};

/// The duration of an attempt. It isn't a whole number of milliseconds.
const RUN_TIME: Duration = Duration::from_micros(1_500_250);

const MINUTE: Duration = Duration::from_secs(60);

/// Returns a queue whose clock shows the start of a day, and that day.
fn at_midnight() -> (Queue, ManualClock, Timestamp) {
    let (queue, clock) = Queue::with_clock();
    let day = clock.now().floor(DAY).after(DAY);
    clock.set(day);
    (queue, clock, day)
}

fn timed(claimed: &Claimed) -> Receipt {
    Receipt { duration: RUN_TIME, ..receipt(claimed) }
}

/// Returns the usage of so many attempts whose receipts are [`timed`].
fn usage(day: Timestamp, job_type: &str, attempts: u32) -> Usage {
    let run_time = RUN_TIME * attempts;
    let attempts = u64::from(attempts);
    Usage { day, job_type: job_type.into(), attempts, run_time, fuel: 1_000 * attempts }
}

impl Queue {
    async fn usage(&self, day: Timestamp) -> Vec<Usage> {
        self.store.usage(day, pattern("*")).await.unwrap()
    }

    /// Completes one job of each type.
    pub(crate) async fn run_each(&self, types: &[impl AsRef<str>]) {
        for types in types.chunks(100) {
            self.store
                .enqueue(WriteContext::local(), types.iter().map(|name| job(name.as_ref())).collect())
                .await
                .unwrap();
            let wants = types.iter().map(|name| want(name.as_ref(), 1)).collect();
            let claims = self.store.claim(Claim { wants, ..claim("work", types.len()) }).await.unwrap();
            assert_eq!(claims.jobs.len(), types.len());

            let mut calls = JoinSet::new();
            for claimed in claims.jobs {
                let store = Arc::clone(&self.store);
                calls.spawn(async move { store.complete(timed(&claimed), String::new(), vec![]).await.unwrap() });
            }
            calls.join_all().await;
        }
    }

    /// Deletes the completed jobs and merges old periods of activity. SQLite merges them only after a write.
    pub(crate) async fn run_upkeep(&self) {
        self.add(job("idle")).await;
        self.prune(Retention { completed: Some(Duration::ZERO), ..Retention::default() }, usize::MAX).await;
    }
}

#[test]
async fn attempts_with_any_outcome_count() {
    let (queue, _clock, day) = at_midnight();
    queue.store.enqueue(WriteContext::local(), (0..5).map(|_| job("work")).collect()).await.unwrap();
    let claimed = queue.claim(5).await;
    assert_eq!(queue.usage(day).await, []);

    queue.store.complete(timed(&claimed[0]), String::new(), vec![job("next")]).await.unwrap();
    queue.store.fail(WriteContext::local(), timed(&claimed[1]), failure(Next::Dead)).await.unwrap();
    queue.store.snooze(WriteContext::local(), timed(&claimed[2]), DAY).await.unwrap();
    queue.store.requeue(timed(&claimed[3])).await.unwrap();
    queue.store.unclaim(vec![claimed[4].lease.clone()]).await.unwrap();
    assert_eq!(queue.usage(day).await, [usage(day, "work", 4)]);
}

#[test]
async fn an_attempt_counts_once_however_often_its_end_is_reported() {
    let (queue, _clock, day) = at_midnight();
    let completed = queue.running().await;
    let cancelled = queue.running().await;
    queue.store.started(&cancelled.lease);
    queue.store.cancel(WriteContext::local(), &cancelled.id).await.unwrap();
    for claimed in [&completed, &cancelled, &completed, &cancelled] {
        queue.store.complete(timed(claimed), String::new(), vec![]).await.unwrap();
    }
    assert_eq!(queue.usage(day).await, [usage(day, "work", 2)]);
}

#[test]
async fn a_lost_attempt_counts_without_time_or_fuel_until_its_daemon_reports_them() {
    let (queue, _clock, day) = at_midnight();
    queue.add(job("work")).await;
    let lost = queue.store.claim(Claim { lease: VOID_LEASE, ..claim("work", 1) }).await.unwrap().jobs.remove(0);
    queue.store.started(&lost.lease);
    queue.store.rescue(EXPIRED, 9).await.unwrap();
    assert_eq!(queue.usage(day).await, [Usage { attempts: 1, ..usage(day, "work", 0) }]);
    queue.store.complete(timed(&lost), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.usage(day).await, [usage(day, "work", 1)]);
}

#[test]
async fn an_attempt_counts_on_the_day_on_which_it_ends_while_its_activity_is_merged_and_its_job_deleted() {
    let (queue, clock, first_day) = at_midnight();
    let second_day = first_day.after(DAY);
    let last_moment = second_day.before(Duration::from_millis(1));
    for time in [first_day, first_day.after(MINUTE), last_moment.before(MINUTE), last_moment, second_day] {
        clock.set(time);
        queue.run_each(&["work"]).await;
        queue.run_upkeep().await;
    }
    for age in [Duration::ZERO, 16 * MINUTE, 17 * MINUTE, 2 * HOUR, 2 * DAY, 8 * DAY, 399 * DAY] {
        clock.set(second_day.after(age));
        queue.run_upkeep().await;
        assert_eq!(queue.usage(last_moment).await, [usage(first_day, "work", 4)], "after {age:?}");
        assert_eq!(queue.usage(second_day).await, [usage(second_day, "work", 1)], "after {age:?}");
        assert_eq!(queue.usage(first_day.before(DAY)).await, []);
    }
    assert!(queue.all().await.iter().all(|job| job.job_type == "idle"));
}

#[test]
async fn usage_is_deleted_after_400_days() {
    let (queue, clock, old_day) = at_midnight();
    let kept_day = old_day.after(2 * DAY);
    for day in [old_day, kept_day] {
        clock.set(day);
        queue.run_each(&["work"]).await;
    }
    clock.set(old_day.after(401 * DAY));
    // On PostgreSQL, a call skips the upkeep if the store's timer is running it at that moment.
    let until_deleted = async {
        while !queue.usage(old_day).await.is_empty() {
            queue.run_upkeep().await;
        }
    };
    timeout(TIMEOUT, until_deleted).await.unwrap();
    assert_eq!(queue.usage(kept_day).await, [usage(kept_day, "work", 1)]);
}

#[test]
async fn types_without_their_own_activity_have_their_own_usage() {
    let (queue, clock, day) = at_midnight();
    let types: Vec<String> = (0..10 * Activity::MAX_TYPES).map(|number| format!("acme.{number:04}")).collect();
    let check = async |attempts| {
        let expected: Vec<Usage> = types.iter().map(|name| usage(day, name, attempts)).collect();
        assert!(queue.usage(day).await == expected, "{attempts} attempts each, at {}", clock.now());
    };
    for attempts in 1..=2 {
        queue.run_each(&types).await;
        check(attempts).await;
        queue.run_upkeep().await;
        check(attempts).await;
    }
    for age in [HOUR, 2 * DAY, 30 * DAY] {
        clock.set(day.after(age));
        queue.run_upkeep().await;
        check(2).await;
    }
}

#[test]
async fn a_sum_that_is_too_large_stops_growing() {
    let (queue, clock, day) = at_midnight();
    for hour in 1..=3 {
        let endless = Receipt { fuel: Some(i64::MAX.unsigned_abs()), ..timed(&queue.running().await) };
        queue.store.complete(endless, String::new(), vec![]).await.unwrap();
        clock.set(day.after(hour * HOUR));
        queue.run_upkeep().await;
    }
    let found = queue.usage(day).await.remove(0);
    assert_eq!(found.attempts, 3);
    assert!(found.fuel >= i64::MAX.unsigned_abs(), "{found:?}");
}

#[test]
async fn an_attempt_is_counted_even_if_its_job_is_cancelled_and_deleted_first() {
    let (queue, _clock, day) = at_midnight();
    let claimed = queue.running().await;
    queue.store.cancel(WriteContext::local(), &claimed.id).await.unwrap();
    let deleted =
        queue.store.delete_many(WriteContext::local(), vec![claimed.lease.job], vec![Status::Cancelled]).await.unwrap();
    assert_eq!(deleted.deleted, 1);
    queue.store.complete(timed(&claimed), "done".into(), vec![]).await.unwrap();
    assert_eq!(queue.usage(day).await, [usage(day, "work", 1)]);
}
