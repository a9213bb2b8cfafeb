//! Claim.

use std::time::Duration;

use jobq_queue::{
    Claim, Claimed, Due, Group, Id, NewJob, Next, Quota, Status, Timestamp, TypeLimits, Want, WriteContext,
};

use super::limits::max_running;
use super::{DAY, HOUR, MayHaveMore, Queue, claim, due_in, failure, is_since, job, job_type, next_in, receipt, want};

fn ids(jobs: &[Claimed]) -> Vec<Id> {
    jobs.iter().map(|job| job.id.clone()).collect()
}

/// Returns a due time that lies `minutes` before a fixed time in the past.
fn before(minutes: i64) -> Due {
    Due::At(Timestamp::from_millis(1_700_000_000_000 - minutes * 60_000))
}

/// This test must match "An example" in `docs/design/queue.md`.
#[test]
async fn the_example_in_the_design_notes_leases_what_it_says() {
    let (queue, clock) = Queue::with_clock();
    let limits = TypeLimits { total: Quota::default(), per_group: max_running(1) };
    queue.store.set_limits(WriteContext::local(), vec![(job_type("report"), limits)]).await.unwrap();
    let table = [
        ("mail", 0, -10, None),
        ("report", 0, -9, Some("acme")),
        ("report", 0, -8, Some("acme")),
        ("report", 0, -7, Some("zeta")),
        ("mail", 9, -6, None),
        ("mail", 9, 30, None),
    ];
    let mut added = Vec::new();
    for (name, priority, minutes_from_now, group) in table {
        let due = Due::At(Timestamp::from_millis(clock.now().as_millis() + minutes_from_now * 60_000));
        let group = group.map(|group| Group::parse(group).unwrap());
        added.push(queue.add(NewJob { priority, due, group, ..job(name) }).await);
    }
    let numbered = |number: usize| added[number - 1].clone();
    let request = Claim { wants: vec![want("mail", 5), want("report", 5)], ..claim("mail", 5) };

    let claims = queue.store.claim(request.clone()).await.unwrap();
    assert_eq!(ids(&claims.jobs), [5, 1, 2, 4].map(numbered));
    assert_eq!(next_in(&claims, "mail"), Ok(Some(HOUR / 2)));
    assert_eq!(next_in(&claims, "report"), Ok(None));

    queue.store.complete(receipt(&claims.jobs[2]), "done".into(), vec![]).await.unwrap();
    assert_eq!(ids(&queue.store.claim(request).await.unwrap().jobs), [numbered(3)]);
}

#[test]
async fn a_claimed_job_is_running_under_a_lease() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let id = queue.add(NewJob { max_attempts: Some(4), timeout: Some(DAY), ..job("work") }).await;
    let start = Timestamp::now();
    let claimed = queue.claim(5).await.remove(0);
    assert_eq!((&claimed.id, claimed.job_type.as_str(), claimed.attempt), (&id, "work", 1));
    assert_eq!(claimed.payload.as_deref(), Ok(r#"{"to":"ada"}"#));
    assert_eq!((claimed.max_attempts, claimed.timeout), (Some(4), Some(DAY)));
    let stored = queue.job(&id).await;
    assert_eq!((stored.status, stored.lease, stored.attempts), (Status::Running, claimed.lease.token, 0));
    assert_eq!(claimed.lease.token, claimed.claimed_at.as_millis());
    assert!(is_since(stored.started_at.unwrap(), start));
    assert_eq!(stored.lease_until, Some(stored.started_at.unwrap().after(HOUR)));
    assert_eq!((stored.worker.as_deref(), stored.completed_at), (Some("tester"), None));
    assert!(queue.claim(5).await.is_empty());
    watch.are_unchanged(&queue).await;
}

#[test]
async fn a_claim_keeps_the_last_error_and_resets_the_progress() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    queue
        .store
        .save_progress(WriteContext::local(), vec![super::progress::progress(&claimed, 40, "half")])
        .await
        .unwrap();
    queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    let again = queue.claim(1).await.remove(0);
    assert!(again.lease.token > claimed.lease.token && again.attempt == 2);
    let stored = queue.job(&again.id).await;
    assert_eq!((stored.error.as_deref(), stored.progress), (Some("no luck"), None));
}

#[test]
async fn jobs_come_by_priority_then_time_then_insertion() {
    let queue = Queue::fresh();
    let jobs = [(0, 5), (9, 1), (0, 7), (-3, 99), (9, 1), (0, 5), (9, 2)];
    let mut added = Vec::new();
    for (priority, minutes) in jobs {
        added.push(queue.add(NewJob { priority, due: before(minutes), ..job("work") }).await);
    }
    let order = [6, 1, 4, 2, 0, 5, 3].map(|index: usize| added[index].clone());
    let mut taken = Vec::new();
    for limit in [1, 2, 9] {
        taken.extend(ids(&queue.claim(limit).await));
    }
    assert_eq!(taken, order);
}

#[test]
async fn many_jobs_due_at_the_same_time_keep_their_order() {
    let queue = Queue::fresh();
    let jobs: Vec<NewJob> =
        (0..500).map(|n| NewJob { priority: n % 3, due: before(i64::from(n % 7)), ..job("work") }).collect();
    let mut expected: Vec<(i16, Timestamp, usize, Id)> = Vec::new();
    for (index, job) in jobs.iter().enumerate() {
        let Due::At(at) = job.due else { unreachable!() };
        expected.push((-job.priority, at, index, job.id.clone()));
    }
    expected.sort();
    queue.store.enqueue(WriteContext::local(), jobs).await.unwrap();
    let mut taken = Vec::new();
    for limit in [1, 7, 64, 100, 500] {
        taken.extend(ids(&queue.claim(limit).await));
    }
    assert_eq!(taken, expected.into_iter().map(|(.., id)| id).collect::<Vec<_>>());
}

#[test]
async fn the_order_holds_across_types_within_the_limit_of_each() {
    let queue = Queue::fresh();
    let mut added = Vec::new();
    for (name, priority, minutes) in
        [("mail", 0, 1), ("report", 5, 1), ("mail", 5, 2), ("mail", 5, 3), ("report", 0, 2), ("other", 99, 9)]
    {
        added.push(queue.add(NewJob { priority, due: before(minutes), ..job(name) }).await);
    }
    let wants = vec![want("mail", 2), want("report", 9), want("absent", 9), want("other", 0)];
    let claims = queue.store.claim(Claim { wants, slots: 9, ..claim("work", 1) }).await.unwrap();
    assert_eq!(ids(&claims.jobs), [3, 2, 1, 4].map(|index: usize| added[index].clone()));
}

#[test]
async fn the_limit_holds_over_all_types() {
    let queue = Queue::fresh();
    for name in ["a", "b", "a", "b"] {
        queue.add(job(name)).await;
    }
    let wants = vec![want("a", 9), want("b", 9)];
    let claims = queue.store.claim(Claim { wants, slots: 3, ..claim("work", 1) }).await.unwrap();
    assert_eq!(claims.jobs.len(), 3);
    let nothing = queue.store.claim(claim("a", 0)).await.unwrap();
    assert!(nothing.jobs.is_empty());
}

/// Names each job by its type and its position in `added`, such as `s2`.
fn names(jobs: &[Claimed], added: &[(&str, Id)]) -> Vec<String> {
    let name = |id: &Id| added.iter().position(|(_, known)| known == id).map(|at| format!("{}{at}", added[at].0));
    jobs.iter().map(|job| name(&job.id).unwrap()).collect()
}

#[test]
async fn free_slots_are_shared_and_only_types_that_may_are_claimed_ahead() {
    for (slots, short, long, expected) in [
        // The columns are the free slots, `(slots, ahead)` for the short type `s` and for the long type `l`, and the
        // jobs to be claimed. The jobs are due in the order l0, l1, s2, s3, s4.
        (0, (9, 2), (9, 0), vec!["s2", "s3"]),
        (1, (9, 2), (9, 0), vec!["l0", "s2", "s3"]),
        (2, (9, 2), (9, 0), vec!["l0", "l1", "s2", "s3"]),
        (3, (9, 0), (1, 0), vec!["l0", "s2", "s3"]),
        (3, (9, 9), (1, 1), vec!["l0", "l1", "s2", "s3", "s4"]),
        (1, (0, 1), (0, 0), vec!["s2"]),
        (9, (0, 0), (0, 2), vec!["l0", "l1"]),
        (0, (9, 0), (9, 0), vec![]),
    ] {
        let queue = Queue::fresh();
        let mut added = Vec::new();
        for (name, minutes) in [("l", 9), ("l", 8), ("s", 7), ("s", 6), ("s", 5)] {
            added.push((name, queue.add(NewJob { due: before(minutes), ..job(name) }).await));
        }
        let want = |name, (slots, ahead)| Want { slots, ahead, ..want(name, 0) };
        let wants = vec![want("s", short), want("l", long)];
        let claims = queue.store.claim(Claim { wants, slots, ..claim("s", 1) }).await.unwrap();
        assert_eq!(names(&claims.jobs, &added), expected, "{slots} {short:?} {long:?}");
    }
}

#[test]
async fn a_claim_reports_which_types_are_exhausted_and_until_when() {
    let queue = Queue::fresh();
    for name in ["a", "a", "b"] {
        queue.add(job(name)).await;
    }
    queue.add(NewJob { due: Due::In(HOUR), ..job("a") }).await;
    let exhausted = async |a: usize, b: usize, slots: usize| {
        let wants = vec![want("a", a), want("b", b), want("none", 9)];
        let claims = queue.store.claim(Claim { wants, slots, ..claim("a", 1) }).await.unwrap();
        for claimed in &claims.jobs {
            queue.store.unclaim(vec![claimed.lease.clone()]).await.unwrap();
        }
        let hours = |due: Duration| due.as_secs().div_ceil(3600);
        ["a", "b", "none"].map(|name| next_in(&claims, name).map(|next_in| next_in.map(hours)))
    };
    assert_eq!(exhausted(9, 9, 9).await, [Ok(Some(1)), Ok(None), Ok(None)]);
    assert_eq!(exhausted(1, 9, 9).await, [Err(MayHaveMore), Ok(None), Ok(None)], "more of `a` are due");
    assert_eq!(exhausted(9, 9, 2).await, [Ok(Some(1)), Err(MayHaveMore), Ok(None)], "`a` takes both slots");
    assert_eq!(exhausted(9, 0, 9).await, [Ok(Some(1)), Err(MayHaveMore), Ok(None)], "`b` was not looked at");
}

#[test]
async fn a_type_named_twice_is_claimed_once() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let wants = vec![want("work", 9), want("work", 9)];
    let claims = queue.store.claim(Claim { wants, slots: 9, ..claim("work", 1) }).await.unwrap();
    assert_eq!(ids(&claims.jobs), [id]);
}

#[test]
async fn a_job_is_never_claimed_before_its_time() {
    let queue = Queue::fresh();
    let later = queue.add(NewJob { priority: 9, ..due_in(HOUR) }).await;
    let soon = queue.add(job("work")).await;
    let claims = queue.store.claim(claim("work", 9)).await.unwrap();
    assert_eq!(ids(&claims.jobs), [soon]);
    let due = next_in(&claims, "work").unwrap().unwrap();
    assert!(due <= HOUR && due > HOUR / 2, "{due:?}");
    assert_eq!(queue.job(&later).await.status, Status::Pending);
}

#[test]
async fn a_job_that_comes_due_is_claimed_in_order() {
    let queue = Queue::fresh();
    let low = queue.add(NewJob { priority: -1, ..job("work") }).await;
    let soon = Duration::from_millis(30);
    let high = queue.add(NewJob { priority: 9, ..due_in(soon) }).await;
    let middle = queue.add(NewJob { priority: 5, ..due_in(soon) }).await;
    let due = queue.job(&middle).await.scheduled_at;
    while Timestamp::now() < due {
        tokio::task::yield_now().await;
    }
    assert_eq!(ids(&queue.claim(2).await), [high, middle]);
    assert_eq!(ids(&queue.claim(2).await), [low]);
}

#[test]
async fn the_next_job_of_a_type_is_its_earliest_of_all_priorities() {
    let queue = Queue::fresh();
    for (name, priority, hours) in [("a", 5, 9), ("a", -5, 3), ("b", 0, 2), ("b", 7, 5), ("c", 0, 1)] {
        queue.add(NewJob { priority, due: Due::In(HOUR * hours), ..job(name) }).await;
    }
    let wants = vec![want("a", 1), want("b", 1)];
    let claims = queue.store.claim(Claim { wants, slots: 9, ..claim("work", 1) }).await.unwrap();
    for (name, hours) in [("a", 3), ("b", 2)] {
        let due = next_in(&claims, name).unwrap().unwrap();
        assert!(due <= HOUR * hours && due > HOUR * (hours - 1), "{name} {due:?}");
    }
}

#[test]
async fn a_failed_job_waits_until_it_is_due() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Retry(DAY))).await.unwrap();
    let claims = queue.store.claim(claim("work", 9)).await.unwrap();
    assert!(claims.jobs.is_empty() && next_in(&claims, "work").unwrap().unwrap() > HOUR);
}

#[test]
async fn concurrent_workers_claim_each_job_once() {
    let queue = Queue::fresh();
    queue.store.enqueue(WriteContext::local(), (0..200).map(|_| job("work")).collect()).await.unwrap();
    let workers: Vec<_> = (0..20)
        .map(|_| {
            let store = queue.store.clone();
            tokio::spawn(async move { store.claim(claim("work", 20)).await.unwrap().jobs })
        })
        .collect();
    let mut taken = Vec::new();
    for worker in workers {
        taken.extend(ids(&worker.await.unwrap()));
    }
    taken.sort();
    taken.dedup();
    assert_eq!(taken.len(), 200);
}
