//! Looking up whether a lease is still held, or how it ended.

use jobq_queue::{AttemptRules, HeldJob, JobType, Lease, LeaseState, NewJob, Outcome, Progress, Status, WriteContext};

use super::{HOUR, Queue, claim, job, line, receipt, tester};

#[test]
async fn a_lease_that_holds_names_its_job_and_attempt() {
    let queue = Queue::fresh();
    let id = queue.add(NewJob { timeout: Some(HOUR), max_attempts: Some(7), ..job("work") }).await;
    let claimed = queue.claim(1).await.remove(0);
    let lines = vec![line("short"), line("twenty bytes with é")];
    queue
        .store
        .save_progress(WriteContext::local(), vec![Progress { lease: claimed.lease.clone(), lines, progress: None }])
        .await
        .unwrap();
    let stored = queue.job(&id).await;
    let expected = HeldJob {
        id,
        job_type: JobType::parse("work").unwrap(),
        attempt: 1,
        resumed: jobq_queue::Resumed::default(),
        max_attempts: Some(7),
        timeout: Some(HOUR),
        scheduled_at: claimed.scheduled_at,
        started_at: stored.started_at.unwrap(),
        rules: AttemptRules { lease: HOUR, of_type: claim("work", 1).rules[&claimed.job_type].clone() },
        has_steps: false,
        group: None,
        tags: stored.tags,
        trace_parent: None,
        logged: HeldJob::MIN_LINE + 20,
    };
    let states = queue.store.lease_states(vec![claimed.lease]).await.unwrap();
    assert_eq!(states, [LeaseState::Held(Box::new(expected))]);
}

#[test]
async fn a_lease_that_is_over_reports_how_its_attempt_ended() {
    for (status, outcome) in [
        (Status::Pending, Outcome::Requeued),
        (Status::Completed, Outcome::Completed),
        (Status::Failed, Outcome::Failed),
        (Status::Dead, Outcome::Failed),
        (Status::Cancelled, Outcome::Cancelled),
    ] {
        let queue = Queue::fresh();
        let lease = queue.in_state(status).await.lease;
        assert_eq!(queue.store.lease_states(vec![lease]).await.unwrap(), [LeaseState::Ended(outcome)], "{status}");
    }
}

#[test]
async fn the_lease_of_an_earlier_attempt_keeps_its_end() {
    let queue = Queue::fresh();
    let first = queue.in_state(Status::Pending).await.lease;
    let second = queue.claim(1).await.remove(0);
    queue.store.complete(receipt(&second), "1".into(), Vec::new()).await.unwrap();
    let unknown = Lease { job: queue.no_job().await, token: 1, worker: tester() };
    let states = queue.store.lease_states(vec![second.lease, unknown, first]).await.unwrap();
    let ended = LeaseState::Ended;
    assert_eq!(states, [ended(Outcome::Completed), LeaseState::Unknown, ended(Outcome::Requeued)]);
}

#[test]
async fn a_lease_with_another_workers_name_does_not_hold() {
    let queue = Queue::fresh();
    queue.add(job("work")).await;
    let mut lease = queue.store.claim(claim("work", 1)).await.unwrap().jobs.remove(0).lease;
    lease.worker = jobq_queue::WorkerName::new("somebody");
    assert_eq!(queue.store.lease_states(vec![lease]).await.unwrap(), [LeaseState::Unknown]);
}
