//! Rescue: workers that stopped renewing or are proved dead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{
    AttemptWrite, Backoff, Claim, Claimed, DropSteps, Id, NewJob, Next, Outcome, OutcomePolicy, Rescued, RetryPolicy,
    Status, Timestamp, TypeRules, WorkerName, WriteContext,
};

use super::{DAY, EXPIRED, Queue, VOID_LEASE, claim, claim_under, failure, is_since, job, receipt, tester};

impl Queue {
    /// Enqueues a job and claims it with a lease that counts as expired.
    async fn abandoned(&self, job: NewJob) -> Claimed {
        let claim = Claim { lease: VOID_LEASE, ..claim(job.job_type.as_str(), 1) };
        self.add(job).await;
        self.store.claim(claim).await.unwrap().jobs.remove(0)
    }

    async fn rescue(&self, limit: usize) -> Vec<Rescued> {
        self.store.rescue(EXPIRED, limit).await.unwrap()
    }
}

#[test]
async fn a_lost_attempt_counts_and_is_retried() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let lost = queue.abandoned(job("work")).await;
    let start = Timestamp::now();
    let expected = Rescued {
        id: lost.id.clone(),
        job_type: "work".into(),
        worker: Some("tester".into()),
        status: Status::Failed,
        crash_error: None,
    };
    assert_eq!(queue.rescue(9).await, [expected]);
    let stored = queue.job(&lost.id).await;
    assert_eq!((stored.status, stored.attempts, stored.lease_until), (Status::Failed, 1, None));
    assert!(stored.error.unwrap().contains("lost"));
    assert!(is_since(stored.scheduled_at, start));
    assert_eq!(queue.outcomes(&lost.id).await, [Outcome::Lost]);
    assert_eq!(queue.store.complete(receipt(&lost), "late".into(), vec![]).await.unwrap(), AttemptWrite::LeaseLost);
    assert_eq!(queue.rescue(9).await, []);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn a_lease_is_rescued_only_after_it_has_ended() {
    let (queue, clock) = Queue::with_clock();
    let id = queue.add(job("work")).await;
    queue.store.claim(Claim { lease: DAY / 2, ..claim("work", 1) }).await.unwrap();
    assert_eq!(queue.rescue(9).await, []);
    clock.set(clock.now().after(DAY));
    assert_eq!(queue.rescue(9).await.remove(0).id, id);
}

#[test]
async fn a_valid_lease_is_never_touched() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    let before = queue.job(&claimed.id).await;
    assert_eq!(queue.rescue(9).await, []);
    assert_eq!(queue.job(&claimed.id).await, before);
}

#[test]
async fn a_lease_from_before_the_clock_was_set_back_is_judged_by_its_own_length() {
    let (queue, clock) = Queue::with_clock();
    let short = queue.running().await.id;
    queue.add(job("work")).await;
    queue.store.claim(Claim { lease: 30 * DAY, ..claim("work", 1) }).await.unwrap();
    assert_eq!(queue.rescue(9).await, []);
    clock.set(clock.now().before(DAY));
    let rescued = queue.rescue(9).await;
    assert_eq!(rescued.iter().map(|job| (&job.id, job.status)).collect::<Vec<_>>(), [(&short, Status::Failed)]);
    assert_eq!(queue.outcomes(&short).await, [Outcome::Lost]);
}

#[test]
async fn a_lease_that_expires_after_a_rescue_was_asked_for_may_still_be_renewed() {
    let (queue, clock) = Queue::with_clock();
    queue.running().await;
    let asked = queue.store.now();
    clock.set(asked.after(DAY));
    assert_eq!(queue.store.rescue(Some(asked), 9).await.unwrap(), []);
    assert_eq!(queue.store.rescue(Some(queue.store.now()), 9).await.unwrap().len(), 1);
}

#[test]
async fn a_job_that_keeps_killing_its_worker_is_dead_in_the_end() {
    let queue = Queue::fresh();
    let mut lost = queue.abandoned(job("work")).await;
    for round in 1..=3 {
        let status = queue.rescue(9).await.remove(0).status;
        assert_eq!(status, if round == 3 { Status::Dead } else { Status::Failed });
        if round < 3 {
            let claim = Claim { lease: VOID_LEASE, ..claim("work", 1) };
            lost = queue.store.claim(claim).await.unwrap().jobs.remove(0);
        }
    }
    let stored = queue.job(&lost.id).await;
    assert_eq!((stored.status, stored.attempts), (Status::Dead, 3));
    assert!(stored.completed_at.is_some());
    assert_eq!(queue.outcomes(&lost.id).await, [Outcome::Lost; 3]);
}

#[test]
async fn the_jobs_own_limit_and_dead_on_decide() {
    let queue = Queue::fresh();
    let dead_on = RetryPolicy { dead_on: BTreeSet::from([Outcome::Lost]), ..RetryPolicy::default() };
    queue.abandoned(NewJob { max_attempts: Some(1), ..job("once") }).await;
    queue.add(job("fragile")).await;
    let rules = TypeRules { retry: dead_on, ..TypeRules::default() };
    queue.store.claim(Claim { lease: VOID_LEASE, ..claim_under("fragile", 1, rules) }).await.unwrap();
    queue.abandoned(job("work")).await;
    let rescued = queue.rescue(9).await;
    let ends: BTreeMap<&str, Status> = rescued.iter().map(|job| (job.job_type.as_str(), job.status)).collect();
    assert_eq!(ends, BTreeMap::from([("once", Status::Dead), ("fragile", Status::Dead), ("work", Status::Failed)]));
}

#[test]
async fn the_policy_for_lost_attempts_counts_only_those() {
    let queue = Queue::fresh();
    let lost_once =
        OutcomePolicy { max_attempts: Some(2), backoff: Some(Backoff { base: DAY, max: DAY, jitter: 0.0 }) };
    let retry = RetryPolicy {
        by_outcome: BTreeMap::from([(Outcome::Lost, lost_once)]),
        max_attempts: 9,
        ..RetryPolicy::default()
    };
    let rules = TypeRules { retry, ..TypeRules::default() };
    let id = queue.in_state(Status::Failed).await.id;
    for (status, waits) in [(Status::Failed, true), (Status::Dead, false)] {
        queue.store.claim(Claim { lease: VOID_LEASE, ..claim_under("work", 1, rules.clone()) }).await.unwrap();
        let before = Timestamp::now();
        assert_eq!(queue.rescue(9).await[0].status, status);
        assert_eq!(queue.job(&id).await.scheduled_at >= before.after(DAY), waits);
        queue.store.retry(WriteContext::local(), &id, DropSteps::None).await.unwrap();
    }
    assert_eq!(queue.outcomes(&id).await, [Outcome::Failed, Outcome::Lost, Outcome::Lost]);
}

#[test]
async fn leases_that_expired_first_are_rescued_first() {
    let queue = Queue::fresh();
    let names = ["a", "b", "c"];
    for name in names {
        queue.add(job(name)).await;
    }
    let mut expected: Vec<Id> = Vec::new();
    for name in ["b", "c", "a"] {
        let claim = Claim { lease: VOID_LEASE, ..claim(name, 1) };
        expected.push(queue.store.claim(claim).await.unwrap().jobs.remove(0).id);
        let claimed_at = Timestamp::now();
        while Timestamp::now() == claimed_at {
            tokio::task::yield_now().await;
        }
    }
    let mut rescued = Vec::new();
    for _ in names {
        rescued.extend(queue.rescue(1).await.into_iter().map(|job| job.id));
    }
    assert_eq!(rescued, expected, "whatever the order of insertion");
}

#[test]
async fn an_attempt_that_never_started_does_not_count_and_its_job_keeps_its_position() {
    let queue = Queue::fresh();
    queue.store.register(&tester()).await.unwrap();
    let watch = queue.other_jobs().await;
    let ran = queue.abandoned(last_attempt("work")).await;
    let waited = queue.abandoned(last_attempt("mail")).await;
    let before = queue.job(&waited.id).await;
    queue.store.started(&ran.lease);
    let ends: BTreeMap<Id, Status> = queue.rescue(9).await.into_iter().map(|job| (job.id, job.status)).collect();
    assert_eq!(ends, BTreeMap::from([(ran.id.clone(), Status::Dead), (waited.id.clone(), Status::Pending)]));
    assert_eq!(queue.outcomes(&ran.id).await, [Outcome::Lost]);
    let stored = queue.job(&waited.id).await;
    assert_eq!((stored.status, stored.attempts, stored.error), (Status::Pending, 0, None));
    assert_eq!((stored.scheduled_at, stored.lease), (before.scheduled_at, before.lease));
    assert_eq!((stored.lease_until, stored.worker, stored.started_at), (None, None, None));
    assert_eq!(queue.outcomes(&waited.id).await, []);
    assert_eq!(queue.store.complete(receipt(&waited), "late".into(), vec![]).await.unwrap(), AttemptWrite::LeaseLost);
    watch.are_unchanged(&queue).await;
}

#[test]
async fn a_start_note_does_not_apply_to_the_next_attempt() {
    let queue = Queue::fresh();
    queue.store.register(&tester()).await.unwrap();
    let first = queue.running().await;
    queue.store.started(&first.lease);
    let again = failure(Next::Retry(Duration::ZERO));
    assert_eq!(queue.store.fail(WriteContext::local(), receipt(&first), again).await.unwrap(), AttemptWrite::Done);
    queue.store.ended(&first.lease);
    let claim = Claim { lease: VOID_LEASE, ..claim("work", 1) };
    queue.store.claim(claim).await.unwrap();
    assert_eq!(queue.rescue(9).await[0].status, Status::Pending);
    let stored = queue.job(&first.id).await;
    assert_eq!((stored.attempts, stored.error.as_deref()), (1, Some("no luck")), "as the first attempt left it");
    assert_eq!(queue.outcomes(&first.id).await, [Outcome::Failed]);
}

#[test]
async fn an_unregistered_worker_counts_as_having_started() {
    let queue = Queue::fresh();
    let lost = queue.abandoned(job("work")).await;
    queue.store.register(&WorkerName::new("somebody else")).await.unwrap();
    assert_eq!(queue.rescue(9).await[0].status, Status::Failed);
    assert_eq!(queue.outcomes(&lost.id).await, [Outcome::Lost]);
}

fn last_attempt(name: &str) -> NewJob {
    NewJob { max_attempts: Some(1), ..job(name) }
}
