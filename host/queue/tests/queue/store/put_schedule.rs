//! Schedules that applications add, replace and delete.

use std::sync::Arc;

use jobq_queue::{
    Daemon, NewSchedule, Schedule, ScheduleRefusal, ScheduleSpec, Store, TypeSet, WorkerName, WriteContext,
};
use tokio::task::JoinSet;

use super::Queue;
use super::daemons::daemon;
use super::schedules::{slot, spec, tick};
use super::type_patterns::{pattern, quota};

/// Returns a request by an application that has no limits.
pub(crate) fn new_schedule(name: &str, job_type: &str) -> NewSchedule {
    NewSchedule { spec: ScheduleSpec { job_type: job_type.into(), ..spec(name) }, types: None, quota: None }
}

fn only(text: &str) -> Option<TypeSet> {
    Some([pattern(text)].into_iter().collect())
}

impl Queue {
    async fn put(&self, new: NewSchedule) -> Result<bool, ScheduleRefusal> {
        self.store.put_schedule(WriteContext::local(), new).await.unwrap()
    }

    async fn schedule(&self, name: &str) -> Schedule {
        self.store.schedule(name).await.unwrap().unwrap()
    }
}

#[test]
async fn a_schedule_is_added_replaced_and_deleted() {
    let queue = Queue::fresh();
    queue.put(new_schedule("other", "work")).await.unwrap();
    assert_eq!(queue.store.schedule("a").await.unwrap(), None);
    assert_eq!(queue.put(new_schedule("a", "work")).await, Ok(true));
    assert_eq!(queue.schedule("a").await.spec, spec("a"));

    let changed = ScheduleSpec {
        name: "a".into(),
        job_type: "mail".into(),
        payload: r#"{"b":  1.0, "a": "\u0000 é"}"#.into(),
        cron: None,
        every_ms: Some(60_000),
        zone: "Europe/Madrid".into(),
        missed: "all".into(),
        overlap: "skip".into(),
        jitter_ms: 5,
    };
    assert_eq!(queue.put(NewSchedule { spec: changed.clone(), types: None, quota: None }).await, Ok(false));
    assert_eq!(queue.schedule("a").await.spec, changed);

    assert_eq!(queue.store.delete_schedule("a", None).await.unwrap(), Ok(true));
    assert_eq!(queue.store.delete_schedule("a", None).await.unwrap(), Ok(false));
    assert_eq!(queue.store.schedules().await.unwrap().all, [queue.schedule("other").await]);
}

#[test]
async fn a_schedule_of_another_type_is_neither_replaced_nor_deleted() {
    let queue = Queue::fresh();
    queue.put(new_schedule("a", "acme.mail")).await.unwrap();
    let before = queue.schedule("a").await;
    let by_rival = NewSchedule { types: only("rival.*"), ..new_schedule("a", "rival.mail") };
    assert_eq!(queue.put(by_rival).await, Err(ScheduleRefusal::OtherType));
    assert_eq!(queue.store.delete_schedule("a", only("rival.*")).await.unwrap(), Err(ScheduleRefusal::OtherType));
    assert_eq!(queue.schedule("a").await, before);

    assert_eq!(queue.put(NewSchedule { types: only("acme.*"), ..new_schedule("a", "acme.sync") }).await, Ok(false));
    assert_eq!(queue.store.delete_schedule("a", only("acme.*")).await.unwrap(), Ok(true));
}

#[test]
async fn the_settings_and_applications_keep_their_own_schedules() {
    let queue = Queue::fresh();
    queue.put(new_schedule("application", "work")).await.unwrap();
    queue.store.set_schedules(vec![spec("settings")], vec![]).await.unwrap();
    assert!(!queue.schedule("application").await.is_from_settings);

    queue.store.announce(Daemon { schedules: vec!["settings".into()], ..daemon("one") }).await.unwrap();
    let before = queue.schedule("settings").await;
    assert_eq!(queue.put(new_schedule("settings", "mail")).await, Err(ScheduleRefusal::FromSettings));
    assert_eq!(queue.store.delete_schedule("settings", None).await.unwrap(), Err(ScheduleRefusal::FromSettings));
    let by_rival = queue.store.delete_schedule("settings", only("rival.*")).await.unwrap();
    assert_eq!(by_rival, Err(ScheduleRefusal::OtherType), "the refusal must not reveal where it is defined");
    assert_eq!(queue.schedule("settings").await, before);

    // Once no running daemon defines it, the operator may delete it, but a customer still may not.
    queue.store.retire(&WorkerName::new("one")).await.unwrap();
    let by_customer = queue.store.delete_schedule("settings", only("work")).await.unwrap();
    assert_eq!(by_customer, Err(ScheduleRefusal::FromSettings));
    assert_eq!(queue.store.delete_schedule("settings", None).await.unwrap(), Ok(true));
}

#[test]
async fn a_full_quota_admits_changes_but_no_further_schedule() {
    let queue = Queue::fresh();
    let limited = |name, job_type| NewSchedule { quota: Some(quota("acme.*", 1)), ..new_schedule(name, job_type) };
    queue.put(new_schedule("outside", "work")).await.unwrap();
    assert_eq!(queue.put(limited("a", "acme.mail")).await, Ok(true));
    assert_eq!(queue.put(limited("a", "acme.sync")).await, Ok(false));
    assert_eq!(queue.put(limited("b", "acme.mail")).await, Err(ScheduleRefusal::OverQuota));
    assert_eq!(queue.put(limited("outside", "acme.mail")).await, Err(ScheduleRefusal::OverQuota));

    queue.store.delete_schedule("a", None).await.unwrap().unwrap();
    assert_eq!(queue.put(limited("outside", "acme.mail")).await, Ok(false));
}

/// Stores the schedules concurrently, spread over `stores`. Returns how many weren't refused with `refusal`.
async fn race(
    stores: &[Arc<dyn Store>],
    schedules: impl Iterator<Item = NewSchedule>,
    refusal: ScheduleRefusal,
) -> usize {
    let mut calls = JoinSet::new();
    for (new, store) in schedules.zip(stores.iter().cloned().cycle()) {
        calls.spawn(async move { store.put_schedule(WriteContext::local(), new).await.unwrap() });
    }
    calls.join_all().await.into_iter().filter(|result| *result != Err(refusal)).count()
}

/// Checks that concurrent requests neither exceed a quota nor take each other's name. `stores` share one queue.
pub(crate) async fn check_concurrent_schedules(stores: &[Arc<dyn Store>]) {
    for max in 1..=5 {
        let under_quota = |rival| NewSchedule {
            quota: Some(quota("acme.*", max)),
            ..new_schedule(&format!("acme.{max}.{rival}"), "acme.mail")
        };
        assert_eq!(race(stores, (0..8).map(under_quota), ScheduleRefusal::OverQuota).await, 1);

        let of_own_type = |rival| {
            let job_type = format!("rival-{rival}");
            NewSchedule { types: only(&job_type), ..new_schedule(&format!("shared.{max}"), &job_type) }
        };
        assert_eq!(race(stores, (0..8).map(of_own_type), ScheduleRefusal::OtherType).await, 1);
    }
    assert_eq!(stores[0].schedules().await.unwrap().all.len(), 10);
}

#[test]
async fn concurrent_requests_take_turns() {
    let queue = Queue::fresh();
    check_concurrent_schedules(std::slice::from_ref(&queue.store)).await;
}

#[test]
async fn a_replaced_schedule_keeps_its_pause_and_its_next_occurrence_unless_the_times_change() {
    let queue = Queue::fresh();
    queue.put(new_schedule("a", "work")).await.unwrap();
    queue.store.tick(tick(&queue.schedule("a").await, slot(1), vec![])).await.unwrap();
    queue.store.pause_schedule("a").await.unwrap();
    let before = queue.schedule("a").await;
    assert_eq!(before.next_at, Some(slot(1)));
    queue.store.record_schedule_error("a", "no").await.unwrap();

    let mut new = new_schedule("a", "mail");
    queue.put(new.clone()).await.unwrap();
    assert_eq!(queue.schedule("a").await, Schedule { spec: new.spec.clone(), ..before.clone() });

    new.spec.cron = Some("0 3 * * *".into());
    queue.put(new.clone()).await.unwrap();
    assert_eq!(queue.schedule("a").await, Schedule { spec: new.spec, next_at: None, ..before });
}
