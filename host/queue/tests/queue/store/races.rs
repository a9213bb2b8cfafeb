//! Waits for several things at once.

use std::time::Duration;

use jobq_queue::{
    Claimed, Due, Edit, Id, Key, NewJob, OnDuplicate, Status, StepWait, WaitCondition, WaitReply, WriteContext,
};

use super::awaited::{claim_children, complete, spawn};
use super::signals::{first_of, send};
use super::{DAY, HOUR, Queue, job, receipt};

type Waits = Vec<(&'static str, WaitCondition)>;

const fn signal(name: &'static str) -> (&'static str, WaitCondition) {
    (name, WaitCondition::Signal { timeout: None })
}

const fn sleep(name: &'static str, duration: Duration) -> (&'static str, WaitCondition) {
    (name, WaitCondition::Sleep(duration))
}

fn jobs(name: &'static str, ids: &[Id]) -> (&'static str, WaitCondition) {
    (name, WaitCondition::Jobs(ids.to_vec()))
}

async fn delay(queue: &Queue, job: &Claimed, waits: &Waits) -> Duration {
    match queue.store.wait(WriteContext::local(), first_of(job, waits.clone())).await.unwrap() {
        WaitReply::Suspend(delay) => delay,
        reply => panic!("{reply:?}"),
    }
}

async fn suspend(queue: &Queue, job: &Claimed, waits: &Waits) {
    queue.store.snooze(WriteContext::local(), receipt(job), delay(queue, job, waits).await).await.unwrap();
    assert!(queue.claim(1).await.is_empty(), "the job isn't suspended");
}

async fn winner(queue: &Queue, job: &Claimed, waits: &Waits) -> &'static str {
    match queue.store.wait(WriteContext::local(), first_of(job, waits.clone())).await.unwrap() {
        WaitReply::Done(index, _) => waits[index].0,
        reply => panic!("{reply:?}"),
    }
}

async fn woken(queue: &Queue) -> Claimed {
    queue.claim(1).await.pop().expect("the job wasn't woken")
}

#[test]
async fn the_earliest_event_wins_however_late_the_job_runs_and_keeps_winning() {
    let (queue, clock) = Queue::with_clock();
    let first = queue.running().await;
    let waits = vec![signal("approve"), sleep("deadline", HOUR), signal("reject")];
    suspend(&queue, &first, &waits).await;
    assert_eq!(queue.store.waits(&first.id).await.unwrap().current.len(), 3);
    send(&queue, &first.id, "reject", "1").await;
    clock.set(clock.now().after(2 * HOUR));
    send(&queue, &first.id, "approve", "1").await;

    let second = woken(&queue).await;
    assert_eq!(winner(&queue, &second, &waits).await, "reject");
    assert_eq!(winner(&queue, &second, &waits[..2].to_vec()).await, "deadline");
    assert_eq!(winner(&queue, &second, &waits[..1].to_vec()).await, "approve");
    assert_eq!(winner(&queue, &second, &waits).await, "reject");
}

#[test]
async fn parallel_sleeps_share_their_time() {
    let (queue, clock) = Queue::with_clock();
    let waits = vec![sleep("long", 2 * HOUR), sleep("short", HOUR)];
    suspend(&queue, &queue.running().await, &waits).await;
    clock.set(clock.now().after(HOUR));
    let second = woken(&queue).await;
    assert_eq!(winner(&queue, &second, &waits).await, "short");
    assert_eq!(delay(&queue, &second, &waits[..1].to_vec()).await, HOUR);
}

#[test]
async fn a_signal_or_a_deadline_wakes_a_job_that_also_waits_for_jobs() {
    let (queue, clock) = Queue::with_clock();
    let first = queue.running().await;
    let ids = spawn(&queue, &first, vec![job("child")]).await;
    let waits = vec![jobs("join", &ids), sleep("deadline", HOUR), signal("stop")];
    suspend(&queue, &first, &waits).await;
    send(&queue, &first.id, "stop", "1").await;
    let second = woken(&queue).await;
    assert_eq!(winner(&queue, &second, &waits).await, "stop");

    suspend(&queue, &second, &waits[..2].to_vec()).await;
    clock.set(clock.now().after(HOUR));
    assert_eq!(winner(&queue, &woken(&queue).await, &waits[..2].to_vec()).await, "deadline");
}

#[test]
async fn the_last_job_of_any_wait_wakes_the_job_even_if_waits_share_jobs() {
    let (queue, _clock) = Queue::with_clock();
    let first = queue.running().await;
    let ids = spawn(&queue, &first, (0..5).map(|_| job("child")).collect()).await;
    let children = claim_children(&queue).await;
    let waits = vec![jobs("left", &ids[..2]), jobs("right", &ids[2..]), jobs("shared", &ids[4..])];
    suspend(&queue, &first, &waits).await;
    for index in [0, 2] {
        complete(&queue, &children[index], "1").await;
        assert!(queue.claim(1).await.is_empty());
    }
    complete(&queue, &children[4], "1").await;
    let second = woken(&queue).await;
    assert_eq!(winner(&queue, &second, &waits).await, "shared");

    // This child finishes, and a claim notices that, before the attempt has ended.
    let delay = delay(&queue, &second, &waits[..2].to_vec()).await;
    complete(&queue, &children[1], "1").await;
    assert!(queue.claim(1).await.is_empty());
    queue.store.snooze(WriteContext::local(), receipt(&second), delay).await.unwrap();
    assert_eq!(winner(&queue, &woken(&queue).await, &waits[..2].to_vec()).await, "left");
}

#[test]
async fn cancelling_a_job_cancels_the_jobs_of_its_race() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("child")]).await;
    suspend(&queue, &parent, &vec![jobs("join", &ids), signal("stop")]).await;
    queue.store.cancel(WriteContext::local(), &parent.id).await.unwrap();
    assert_eq!(queue.job(&ids[0]).await.status, Status::Cancelled);
}

#[test]
async fn replacing_a_job_of_a_race_wakes_its_creator() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let child = || NewJob { key: Key::parse("k").ok(), ..job("child") };
    let ids = spawn(&queue, &parent, vec![child()]).await;
    let waits = vec![jobs("join", &ids), signal("stop")];
    suspend(&queue, &parent, &waits).await;
    let successor = NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..child() };
    queue.store.enqueue(WriteContext::local(), vec![successor]).await.unwrap();
    let reply = queue.store.wait(WriteContext::local(), first_of(&woken(&queue).await, waits)).await.unwrap();
    assert_eq!(super::awaited::jobs(reply)[0]["status"], "cancelled");
}

#[test]
async fn a_wait_that_was_only_polled_starts_its_time_but_wakes_nothing() {
    let (queue, clock) = Queue::with_clock();
    let first = queue.running().await;
    let polled = first_of(&first, vec![signal("dropped"), sleep("nap", HOUR)]);
    queue.store.wait(WriteContext::local(), StepWait { suspends: false, ..polled }).await.unwrap();
    clock.set(clock.now().after(Duration::from_secs(1)));
    let waits = vec![sleep("nap", HOUR)];
    assert_eq!(delay(&queue, &first, &waits).await, HOUR - Duration::from_secs(1));
    suspend(&queue, &first, &waits).await;
    send(&queue, &first.id, "dropped", "1").await;
    assert!(queue.claim(1).await.is_empty());
}

#[test]
async fn a_new_due_time_ends_only_the_next_sleep() {
    let (queue, _clock) = Queue::with_clock();
    let first = queue.running().await;
    let waits = vec![sleep("late", 14 * DAY), sleep("next", DAY)];
    suspend(&queue, &first, &waits).await;
    queue
        .store
        .edit(WriteContext::local(), &first.id, Edit { due: Some(Due::In(Duration::ZERO)), ..Edit::default() })
        .await
        .unwrap();
    let second = woken(&queue).await;
    assert_eq!(winner(&queue, &second, &waits).await, "next");
    assert_eq!(delay(&queue, &second, &waits[..1].to_vec()).await, 14 * DAY);
}

#[test]
async fn a_new_due_time_passes_over_a_sleep_that_began_before_another() {
    let (queue, clock) = Queue::with_clock();
    let first = queue.running().await;
    delay(&queue, &first, &vec![sleep("loser", DAY)]).await;
    clock.set(clock.now().after(Duration::from_secs(1)));
    let waits = vec![sleep("loser", DAY), sleep("cool-off", 14 * DAY)];
    suspend(&queue, &first, &waits).await;
    queue
        .store
        .edit(WriteContext::local(), &first.id, Edit { due: Some(Due::In(Duration::ZERO)), ..Edit::default() })
        .await
        .unwrap();
    assert_eq!(winner(&queue, &woken(&queue).await, &waits).await, "cool-off");
}
