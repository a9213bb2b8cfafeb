//! Limits of job types that count the jobs of all workers: `max_running` and rates.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Claim, Next, Quota, Rate, Status, TypeLimits, Want, WriteContext};

use super::{
    DAY, EXPIRED, HOUR, MayHaveMore, Queue, VOID_LEASE, claim, failure, job, job_type, next_in, receipt, want,
};

pub(crate) fn max_running(running: u32) -> Quota {
    Quota { max_running: NonZeroU32::new(running), rate: None }
}

pub(crate) fn rate(starts: u32, period: Duration, burst: u32) -> Quota {
    let number = |number| NonZeroU32::new(number).unwrap();
    Quota { max_running: None, rate: Some(Rate { starts: number(starts), period, burst: number(burst) }) }
}

pub(super) async fn limited(total: Quota, per_group: Quota) -> Queue {
    let queue = Queue::fresh();
    queue
        .store
        .set_limits(WriteContext::local(), vec![(job_type("work"), TypeLimits { total, per_group })])
        .await
        .unwrap();
    queue
}

async fn add(queue: &Queue, count: usize) {
    queue.store.enqueue(WriteContext::local(), (0..count).map(|_| job("work")).collect()).await.unwrap();
}

#[test]
async fn no_more_jobs_run_than_allowed_until_one_ends() {
    let queue = limited(max_running(2), Quota::default()).await;
    add(&queue, 5).await;
    let claims = queue.store.claim(claim("work", 9)).await.unwrap();
    assert_eq!(claims.jobs.len(), 2);
    assert_eq!((next_in(&claims, "work"), &claims.limited[..]), (Ok(None), &[job_type("work")][..]));
    assert!(queue.claim(9).await.is_empty());
    let ends = [
        queue.store.complete(receipt(&claims.jobs[0]), "done".into(), vec![]).await,
        queue.store.fail(WriteContext::local(), receipt(&claims.jobs[1]), failure(Next::Retry(DAY))).await,
    ];
    assert!(ends.iter().all(Result::is_ok));
    let third = queue.claim(1).await;
    assert_eq!((third.len(), queue.claim(9).await.len()), (1, 1));
    queue.store.cancel(WriteContext::local(), &third[0].id).await.unwrap();
    assert_eq!(queue.claim(9).await.len(), 1, "the last one");
}

#[test]
async fn a_limit_leaves_other_types_alone_and_their_jobs_before_and_behind() {
    let queue = limited(max_running(1), Quota::default()).await;
    for name in ["work", "mail", "work", "mail"] {
        queue.add(job(name)).await;
    }
    let wants = vec![want("work", 9), want("mail", 9)];
    let claims = queue.store.claim(Claim { wants, slots: 9, ..claim("work", 1) }).await.unwrap();
    let taken: Vec<&str> = claims.jobs.iter().map(|job| job.job_type.as_str()).collect();
    assert_eq!(taken, ["work", "mail", "mail"]);
    assert_eq!((next_in(&claims, "work"), next_in(&claims, "mail")), (Ok(None), Ok(None)));
}

#[test]
async fn a_type_with_limits_is_never_claimed_ahead() {
    let queue = limited(max_running(5), Quota::default()).await;
    add(&queue, 9).await;
    let ahead = |slots| Claim { wants: vec![Want { ahead: 9, ..want("work", slots) }], slots, ..claim("work", 1) };
    let claims = queue.store.claim(ahead(2)).await.unwrap();
    assert_eq!((claims.jobs.len(), next_in(&claims, "work")), (2, Err(MayHaveMore)));
    let claims = queue.store.claim(ahead(0)).await.unwrap();
    assert_eq!((claims.jobs.len(), claims.limited), (0, vec![job_type("work")]));
}

#[test]
async fn a_rate_lets_a_burst_start_and_reports_when_the_next_may() {
    let queue = limited(rate(1, HOUR, 3), Quota::default()).await;
    add(&queue, 5).await;
    assert_eq!(queue.claim(2).await.len(), 2);
    assert_eq!(queue.store.types().await.unwrap().by_type["work"].starts_left, Some(1));
    let claims = queue.store.claim(claim("work", 9)).await.unwrap();
    assert_eq!(claims.jobs.len(), 1);
    let next = next_in(&claims, "work").unwrap().unwrap();
    assert!(next > HOUR / 2 && next <= HOUR, "{next:?}");
    queue.store.complete(receipt(&claims.jobs[0]), "done".into(), vec![]).await.unwrap();
    assert!(queue.claim(9).await.is_empty(), "a rate counts starts, whatever has ended");
}

#[test]
async fn a_rate_goes_on_at_its_pace() {
    let queue = limited(rate(1, Duration::from_millis(20), 1), Quota::default()).await;
    add(&queue, 4).await;
    let started = std::time::Instant::now();
    let mut taken = 0;
    while taken < 4 {
        let claims = queue.store.claim(claim("work", 9)).await.unwrap();
        taken += claims.jobs.len();
        tokio::time::sleep(next_in(&claims, "work").unwrap().unwrap_or_default()).await;
    }
    assert!(started.elapsed() >= Duration::from_millis(59), "{:?}", started.elapsed());
}

#[test]
async fn lowering_a_limit_starves_new_claims_and_stops_nothing() {
    let queue = limited(max_running(3), Quota::default()).await;
    add(&queue, 9).await;
    let running = queue.claim(9).await;
    let limits = |total| vec![(job_type("work"), TypeLimits { total, ..TypeLimits::default() })];
    queue.store.set_limits(WriteContext::local(), limits(max_running(1))).await.unwrap();
    for (number, claimed) in running.iter().enumerate() {
        assert_eq!(queue.job(&claimed.id).await.status, Status::Running);
        queue.store.complete(receipt(claimed), "done".into(), vec![]).await.unwrap();
        assert_eq!(queue.claim(9).await.len(), usize::from(number == 2));
    }
    queue.store.set_limits(WriteContext::local(), limits(Quota::default())).await.unwrap();
    assert_eq!(queue.store.types().await.unwrap(), Default::default());
    assert_eq!(queue.claim(9).await.len(), 5);
}

#[test]
async fn a_lost_job_counts_until_it_is_rescued() {
    let queue = limited(max_running(1), Quota::default()).await;
    add(&queue, 2).await;
    let lost = queue.store.claim(Claim { lease: VOID_LEASE, ..claim("work", 1) }).await.unwrap().jobs.remove(0);
    assert!(queue.claim(9).await.is_empty());
    assert_eq!(queue.store.rescue(EXPIRED, 9).await.unwrap().len(), 1);
    assert_eq!(
        queue.store.complete(receipt(&lost), "late".into(), vec![]).await.unwrap(),
        super::AttemptWrite::LeaseLost
    );
    assert_eq!(queue.claim(9).await.len(), 1);
}

#[test(flavor = "multi_thread", worker_threads = 4)]
async fn eight_claimers_never_exceed_a_limit() {
    let queue = Arc::new(limited(max_running(3), Quota::default()).await);
    add(&queue, 200).await;
    let claimers = (0..8).map(|_| {
        let queue = queue.clone();
        tokio::spawn(async move {
            let mut done = 0;
            while queue.store.counts().await.unwrap().contains_key(&Status::Pending) {
                for claimed in queue.claim(2).await {
                    let running = queue.store.counts().await.unwrap()[&Status::Running];
                    assert!(running <= 3, "{running} run");
                    queue.store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
                    done += 1;
                }
            }
            done
        })
    });
    let mut done = 0;
    for claimer in claimers.collect::<Vec<_>>() {
        done += claimer.await.unwrap();
    }
    assert_eq!(done, 200);
}

#[test]
async fn a_raised_rate_applies_at_once() {
    let (queue, clock) = Queue::with_clock();
    let set = |total| {
        queue
            .store
            .set_limits(WriteContext::local(), vec![(job_type("work"), TypeLimits { total, ..TypeLimits::default() })])
    };
    set(rate(5, DAY, 5)).await.unwrap();
    add(&queue, 9).await;
    assert_eq!(queue.claim(9).await.len(), 5);
    set(rate(100, Duration::from_secs(1), 100)).await.unwrap();
    clock.set(clock.now().after(Duration::from_secs(1)));
    assert_eq!(queue.claim(9).await.len(), 4);
}

#[test]
async fn setting_the_clock_back_does_not_stall_a_rate() {
    let (queue, clock) = Queue::with_clock();
    let limits = TypeLimits { total: rate(1, HOUR, 1), ..TypeLimits::default() };
    queue.store.set_limits(WriteContext::local(), vec![(job_type("work"), limits)]).await.unwrap();
    add(&queue, 1).await;
    assert_eq!(queue.claim(9).await.len(), 1);
    clock.set(clock.now().before(DAY));
    add(&queue, 1).await;
    assert!(queue.claim(9).await.is_empty(), "the start still counts");
    clock.set(clock.now().after(HOUR));
    assert_eq!(queue.claim(9).await.len(), 1);
}

#[test]
async fn setting_the_clock_back_does_not_restore_an_earlier_rate() {
    let (queue, clock) = Queue::with_clock();
    let set = |total| {
        queue
            .store
            .set_limits(WriteContext::local(), vec![(job_type("work"), TypeLimits { total, ..TypeLimits::default() })])
    };
    set(rate(1, DAY, 1)).await.unwrap();
    add(&queue, 2).await;
    assert_eq!(queue.claim(9).await.len(), 1);
    clock.set(clock.now().after(DAY));
    set(rate(1, HOUR, 1)).await.unwrap();
    clock.set(clock.now().before(DAY - HOUR));
    assert_eq!(queue.claim(9).await.len(), 1);
}
