//! Rescue after a crash: which jobs become suspects, and which are blamed (I6).

use std::time::Duration;

use jobq_queue::{
    Claim, Crash, Crashes, Digest, DropSteps, Id, NewJob, Next, Outcome, Status, Suspect, TypeRules, WorkerName,
    WriteContext,
};

use super::{DAY, EXPIRED, Queue, claim_under, failure, job, receipt, without_backoff};

const VERSION: Digest = Digest([3; 32]);

/// How a worker dies.
#[derive(Clone, Copy, PartialEq)]
enum Death {
    Killed,
    /// The worker crashes while running all the jobs that it has claimed.
    Crash,
    /// The worker crashes after starting only the first of its jobs.
    CrashAlone,
}

/// Lets a new worker claim all due jobs and die, and then rescues the jobs.
async fn die_under(queue: &Queue, death: Death, rules: TypeRules) {
    let worker = WorkerName::new(Id::generate().as_str());
    queue.store.register(&worker).await.unwrap();
    let record = queue.store.crash_recorder(&worker).unwrap();
    let jobs =
        queue.store.claim(Claim { worker, lease: Duration::ZERO, ..claim_under("work", 9, rules) }).await.unwrap().jobs;
    let is_alone = death == Death::CrashAlone;
    jobs.iter().take(if is_alone { 1 } else { jobs.len() }).for_each(|job| queue.store.started(&job.lease));
    if death != Death::Killed {
        let first = Suspect { job: jobs[0].lease.job, token: jobs[0].lease.token, digest: Some(VERSION) };
        record(Crash { signal: 6, alone: is_alone.then_some(first) });
    }
    // Rescue one job per call, because the verdict must not depend on which jobs are still marked as running.
    let mut rescued = 0;
    while rescued < jobs.len() {
        rescued += queue.store.rescue(EXPIRED, 1).await.unwrap().len();
    }
}

async fn die(queue: &Queue, deaths: &[Death]) {
    for death in deaths {
        let rules = without_backoff();
        die_under(queue, *death, rules).await;
    }
}

fn with_attempts(max_attempts: u32) -> NewJob {
    NewJob { max_attempts: Some(max_attempts), ..job("work") }
}

#[test]
async fn jobs_that_crash_together_keep_their_attempts_and_positions() {
    let queue = Queue::fresh();
    let others = queue.other_jobs().await;
    let ids = [queue.add(with_attempts(2)).await, queue.add(with_attempts(2)).await];
    let due = queue.job(&ids[0]).await.scheduled_at;
    die(&queue, &[Death::Crash; 4]).await;
    for id in &ids {
        let job = queue.job(id).await;
        assert_eq!((job.status, job.attempts, job.crashes), (Status::Pending, 0, Crashes(4)));
        assert_eq!(queue.outcomes(id).await, [Outcome::Requeued; 4]);
        let error = queue.store.attempts(id).await.unwrap().remove(0).error.unwrap();
        assert!(error.starts_with("the daemon crashed (SIGABRT)"), "{error}");
    }
    let next = queue.claim(1).await.remove(0);
    assert_eq!((next.scheduled_at, next.attempt, next.crashes), (due, 1, Crashes(4)));
    others.are_unchanged(&queue).await;
}

#[test]
async fn only_a_suspect_that_crashes_alone_is_dead() {
    let queue = Queue::fresh();
    let guilty = queue.add(with_attempts(9)).await;
    let unstarted = queue.add(with_attempts(1)).await;
    die(&queue, &[Death::CrashAlone; 3]).await;
    assert_eq!(queue.outcomes(&guilty).await, [Outcome::Requeued, Outcome::Requeued, Outcome::Trapped]);
    let job = queue.job(&guilty).await;
    assert_eq!((job.status, job.attempts), (Status::Dead, 1));
    assert!(job.error.unwrap().starts_with("this job crashed the daemon (SIGABRT)"));
    assert_eq!(queue.store.attempts(&guilty).await.unwrap()[2].digest, Some(VERSION));
    assert_eq!((queue.job(&unstarted).await.crashes, queue.outcomes(&unstarted).await), (Crashes(0), vec![]));

    queue.store.cancel(WriteContext::local(), &unstarted).await.unwrap();
    queue.store.retry(WriteContext::local(), &guilty, DropSteps::None).await.unwrap();
    die(&queue, &[Death::CrashAlone]).await;
    assert_eq!(queue.job(&guilty).await.status, Status::Dead, "a retried job is still a suspect");
}

#[test]
async fn a_kill_neither_makes_nor_clears_a_suspect() {
    let queue = Queue::fresh();
    let id = queue.add(with_attempts(9)).await;
    die(&queue, &[Death::Killed; 3]).await;
    assert_eq!(queue.job(&id).await.crashes, Crashes(0));
    die(&queue, &[Death::Crash, Death::Crash, Death::Killed]).await;
    let job = queue.job(&id).await;
    assert_eq!((job.status, job.attempts, job.crashes), (Status::Failed, 4, Crashes(2)));
}

#[test]
async fn an_attempt_that_ends_on_its_own_clears_a_suspect() {
    let queue = Queue::fresh();
    queue.store.enqueue(WriteContext::local(), vec![job("work"), job("work"), job("work")]).await.unwrap();
    die(&queue, &[Death::Crash; 2]).await;
    let jobs = queue.claim(3).await;
    queue.store.fail(WriteContext::local(), receipt(&jobs[0]), failure(Next::Retry(DAY))).await.unwrap();
    queue.store.snooze(WriteContext::local(), receipt(&jobs[1]), DAY).await.unwrap();
    queue.store.requeue(receipt(&jobs[2])).await.unwrap();
    for (job, crashes) in jobs.iter().zip([0, 0, 2]) {
        assert_eq!(queue.job(&job.id).await.crashes, Crashes(crashes));
    }
}

#[test]
async fn dead_on_lost_still_forbids_a_second_run() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let mut rules = TypeRules::default();
    rules.retry.dead_on.insert(Outcome::Lost);
    die_under(&queue, Death::Crash, rules).await;
    assert_eq!((queue.job(&id).await.status, queue.outcomes(&id).await), (Status::Dead, vec![Outcome::Lost]));
}
