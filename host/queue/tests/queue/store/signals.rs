//! Signals, and waits for them.

use std::time::Duration;

use jobq_queue::{
    Claimed, Delivery, DropSteps, Filter, Id, Key, NamedWait, NewJob, Next, OnDuplicate, Recipient, Signal, StepWait,
    WaitCondition, WaitKind, WaitReply, Waiting, WriteContext,
};

use super::{DAY, HOUR, Queue, claim, failure, job, job_type, keyed, next_in, receipt};

pub(crate) async fn send(queue: &Queue, id: &Id, name: &str, value: &str) -> Delivery {
    let signal = Signal::new(name.into(), value.into()).unwrap();
    queue.store.signal(WriteContext::local(), Recipient::Id(id.clone()), signal).await.unwrap().unwrap().1
}

/// A request that suspends `job` unless one of `waits` is over. They follow the job's first step.
pub(crate) fn first_of(job: &Claimed, waits: Vec<(&str, WaitCondition)>) -> StepWait {
    let named =
        |((name, condition), position): ((&str, _), _)| NamedWait { name: name.to_owned(), position, condition };
    StepWait {
        lease: job.lease.clone(),
        attempt: job.attempt,
        digest: receipt(job).digest,
        waits: waits.into_iter().zip(1..).map(named).collect(),
        readable: Default::default(),
        max_size: 1 << 20,
        suspends: true,
    }
}

pub(super) fn request(job: &Claimed, name: &str, timeout: Option<Duration>) -> StepWait {
    first_of(job, vec![(name, WaitCondition::Signal { timeout })])
}

pub(crate) async fn wait(queue: &Queue, job: &Claimed, timeout: Option<Duration>) -> WaitReply {
    queue.store.wait(WriteContext::local(), request(job, "go", timeout)).await.unwrap()
}

/// Waits for `go` and ends the attempt, as a worker does.
pub(crate) async fn suspend(queue: &Queue, job: &Claimed, timeout: Option<Duration>) {
    let WaitReply::Suspend(delay) = wait(queue, job, timeout).await else { panic!("the wait is over") };
    queue.store.snooze(WriteContext::local(), receipt(job), delay).await.unwrap();
}

fn done(value: &str) -> WaitReply {
    WaitReply::Done(0, value.into())
}

#[test]
async fn a_job_is_listed_as_suspended_until_its_signal_arrives() {
    let queue = Queue::fresh();
    let snoozed = queue.running().await;
    queue.store.snooze(WriteContext::local(), receipt(&snoozed), HOUR).await.unwrap();
    let job = queue.running().await;
    suspend(&queue, &job, None).await;
    let listed_as = async |waiting| {
        let page = queue.store.summaries(Filter { waiting: Some(waiting), ..Filter::default() }).await.unwrap();
        assert!(page.jobs.iter().all(|job| job.waiting(queue.store.now()) == Some(waiting)));
        page.jobs.into_iter().map(|job| job.id.clone()).collect::<Vec<_>>()
    };
    assert_eq!(listed_as(Waiting::Suspended).await, std::slice::from_ref(&job.id));
    assert_eq!(listed_as(Waiting::Scheduled).await, [snoozed.id]);

    send(&queue, &job.id, "go", "1").await;
    assert_eq!(listed_as(Waiting::Suspended).await, []);
    assert_eq!(listed_as(Waiting::Due).await, [job.id]);
}

#[test]
async fn a_signal_wakes_its_job_without_using_an_attempt() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let first = queue.running().await;
    suspend(&queue, &first, None).await;
    let current = queue.store.waits(&first.id).await.unwrap().current.remove(0);
    assert_eq!((current.name.as_str(), current.kind, current.deadline), ("go", WaitKind::Signal, None));
    assert_eq!(send(&queue, &first.id, "other", "0").await, Delivery::Delivered);
    assert!(queue.claim(1).await.is_empty());

    assert_eq!(send(&queue, &first.id, "go", r#"{"n": 12345678901234567890}"#).await, Delivery::Delivered);
    assert_eq!(queue.store.waits(&first.id).await.unwrap().current, []);
    let second = queue.claim(1).await.remove(0);
    assert_eq!(second.attempt, 1);
    assert_eq!(wait(&queue, &second, None).await, done(r#"{"signal":{"n": 12345678901234567890}}"#));
    assert_eq!(queue.store.steps(&first.id).await.unwrap()[0].interrupted(None), 0);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn an_early_signal_is_kept_and_the_first_one_wins() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    assert_eq!(send(&queue, &id, "go", "1").await, Delivery::Delivered);
    assert_eq!(send(&queue, &id, "go", " 1 ").await, Delivery::Duplicate);
    assert_eq!(send(&queue, &id, "go", "2").await, Delivery::Conflict);
    let job = queue.claim(1).await.remove(0);
    assert_eq!(wait(&queue, &job, Some(Duration::ZERO)).await, done(r#"{"signal":1}"#));
}

#[test]
async fn a_signal_between_the_wait_and_the_end_of_the_attempt_wakes_the_job() {
    let queue = Queue::fresh();
    let job = queue.running().await;
    let WaitReply::Suspend(delay) = wait(&queue, &job, None).await else { panic!() };
    send(&queue, &job.id, "go", "1").await;
    queue.store.snooze(WriteContext::local(), receipt(&job), delay).await.unwrap();
    assert_eq!(queue.claim(1).await.len(), 1);
}

#[test]
async fn concurrent_signals_and_snoozes_lose_no_wake_up() {
    let queue = Queue::fresh();
    queue.store.enqueue(WriteContext::local(), (0..100).map(|_| job("work")).collect()).await.unwrap();
    for job in queue.claim(100).await {
        let attempt = async {
            let delay =
                if let WaitReply::Suspend(delay) = wait(&queue, &job, None).await { delay } else { return false };
            queue.store.snooze(WriteContext::local(), receipt(&job), delay).await.is_ok()
        };
        let (has_snoozed, _) = tokio::join!(attempt, send(&queue, &job.id, "go", "1"));
        assert_eq!(queue.claim(1).await.len(), usize::from(has_snoozed));
    }
}

#[test]
async fn the_deadline_decides_between_a_signal_and_its_timeout() {
    let (queue, clock) = Queue::with_clock();
    let punctual = queue.running().await;
    let late = queue.running().await;
    let deadline = clock.now().after(HOUR);
    suspend(&queue, &punctual, Some(HOUR)).await;
    suspend(&queue, &late, Some(HOUR)).await;
    assert_eq!(next_in(&queue.store.claim(claim("work", 1)).await.unwrap(), "work"), Ok(Some(HOUR)));

    clock.set(deadline.before(Duration::from_millis(1)));
    assert_eq!(send(&queue, &punctual.id, "go", "1").await, Delivery::Delivered);
    clock.set(deadline);
    assert_eq!(send(&queue, &late.id, "go", "1").await, Delivery::TimedOut);

    clock.set(deadline.after(DAY));
    let [punctual, late] = queue.claim(2).await.try_into().unwrap();
    assert_eq!(wait(&queue, &punctual, Some(HOUR)).await, done(r#"{"signal":1}"#));
    assert_eq!(wait(&queue, &late, Some(HOUR)).await, done(r#""timed_out""#));
    clock.set(deadline.before(DAY));
    assert_eq!(send(&queue, &late.id, "go", "1").await, Delivery::TimedOut, "even if the clock is set back");
    assert_eq!(wait(&queue, &late, Some(HOUR)).await, done(r#""timed_out""#));
}

#[test]
async fn a_signal_for_an_abandoned_wait_doesnt_cut_a_later_snooze_short() {
    let queue = Queue::fresh();
    let first = queue.running().await;
    wait(&queue, &first, None).await;
    queue.store.requeue(receipt(&first)).await.unwrap();
    let second = queue.claim(1).await.remove(0);
    queue.store.snooze(WriteContext::local(), receipt(&second), HOUR).await.unwrap();
    assert_eq!(send(&queue, &first.id, "go", "1").await, Delivery::Delivered);
    assert!(queue.claim(1).await.is_empty());
}

#[test]
async fn a_fresh_retry_restarts_the_timeout_and_deletes_the_signals() {
    let queue = Queue::fresh();
    let job = queue.running().await;
    send(&queue, &job.id, "early", "1").await;
    assert_eq!(wait(&queue, &job, Some(Duration::ZERO)).await, done(r#""timed_out""#));
    queue.store.fail(WriteContext::local(), receipt(&job), failure(Next::Dead)).await.unwrap();
    assert_eq!(send(&queue, &job.id, "go", "1").await, Delivery::TimedOut);
    queue.store.retry(WriteContext::local(), &job.id, DropSteps::All).await.unwrap();
    assert_eq!(send(&queue, &job.id, "go", "1").await, Delivery::Delivered);
    assert_eq!(send(&queue, &job.id, "early", "2").await, Delivery::Delivered);
}

#[test]
async fn a_key_addresses_its_holder_and_a_successor_inherits_the_signals() {
    let queue = Queue::fresh();
    let by_key = async |name: &str| {
        let recipient = Recipient::Key(job_type(name), Key::parse("order").unwrap());
        queue
            .store
            .signal(WriteContext::local(), recipient, Signal::new("go".into(), "1".into()).unwrap())
            .await
            .unwrap()
    };
    assert_eq!(by_key("work").await, None);
    let holder = queue.add(keyed("order")).await;
    assert_eq!((by_key("mail").await, by_key("work").await), (None, Some((holder, Delivery::Delivered))));

    let failing = queue.claim(1).await.remove(0);
    queue.store.fail(WriteContext::local(), receipt(&failing), failure(Next::Retry(HOUR))).await.unwrap();
    let successor = queue.add(NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("order") }).await;
    assert_eq!(by_key("work").await, Some((successor, Delivery::Duplicate)));
}

#[test]
async fn the_number_and_size_of_signals_are_limited() {
    let queue = Queue::fresh();
    let job = queue.running().await;
    let name = format!("{}é", "\\".repeat(Signal::MAX_NAME - 2));
    let value = format!("\"{}\"", "é".repeat(Signal::MAX_VALUE / 2 - 1));
    assert!(
        Signal::new(format!("{name}x"), "1".into()).is_err() && Signal::new("x".into(), format!("{value} ")).is_err()
    );
    assert_eq!(send(&queue, &job.id, &name, &value).await, Delivery::Delivered);
    let stored = queue.store.waits(&job.id).await.unwrap().signals.remove(0);
    assert_eq!((&stored.name, stored.size, stored.preview.chars().count()), (&name, value.len() as u64, 300));
    assert_eq!(
        queue
            .store
            .wait(WriteContext::local(), StepWait { max_size: 999, ..request(&job, &name, None) })
            .await
            .unwrap(),
        WaitReply::TooLarge
    );
    assert_eq!(queue.store.steps(&job.id).await.unwrap(), []);

    for number in 1..Signal::MAX_PER_JOB {
        assert_eq!(send(&queue, &job.id, &number.to_string(), "1").await, Delivery::Delivered);
    }
    assert_eq!(send(&queue, &job.id, "one more", "1").await, Delivery::TooMany);
    assert_eq!(send(&queue, &job.id, "7", "1").await, Delivery::Duplicate);
}

#[test]
async fn a_dead_job_keeps_a_signal_for_its_retry_also_by_key() {
    let queue = Queue::fresh();
    let mut dead = Vec::new();
    for _ in 0..2 {
        dead.push(queue.add(keyed("order")).await);
        queue.store.fail(WriteContext::local(), receipt(&queue.claim(1).await[0]), failure(Next::Dead)).await.unwrap();
    }
    let recipient = Recipient::Key(job_type("work"), Key::parse("order").unwrap());
    let sent = queue
        .store
        .signal(WriteContext::local(), recipient, Signal::new("go".into(), "1".into()).unwrap())
        .await
        .unwrap();
    assert_eq!(sent, Some((dead[1].clone(), Delivery::Delivered)));
    assert!(queue.claim(1).await.is_empty());
    queue.store.retry(WriteContext::local(), &dead[1], DropSteps::None).await.unwrap();
    assert_eq!(wait(&queue, &queue.claim(1).await[0], None).await, done(r#"{"signal":1}"#));
}
