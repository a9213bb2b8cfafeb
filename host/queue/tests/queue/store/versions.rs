//! Plugin versions. Attempts are counted during a version's trial, and refunded if the version is quarantined.

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_harness::eventually;
use jobq_queue::{
    AfterTrip, AttemptFailure, Claimed, Dependency, Digest, DropSteps, Id, NewJob, Next, Outcome, Receipt, Refund,
    Status, Timestamp, TrialAttempt, TrialRules, VersionRecord, VersionState,
};

use super::{Queue, claim, job, job_type, keyed, policies, receipt};

const BAD: Digest = Digest([7; 32]);
const OLD: Digest = Digest([6; 32]);
const RETRY: Next = Next::Retry(Duration::ZERO);

/// The receipt of an attempt whose version is on trial.
fn counted(claimed: &Claimed, rules: TrialRules) -> Receipt {
    let trial = TrialAttempt {
        job_type: claimed.job_type.clone(),
        digest: BAD,
        scheduled_at: claimed.scheduled_at,
        rules,
        dead_on: BTreeSet::from([Outcome::OutOfMemory]),
    };
    Receipt { trial: Some(Box::new(trial)), ..receipt(claimed) }
}

fn rules() -> TrialRules {
    TrialRules { attempts: 2, trip: 3, ..TrialRules::default() }
}

impl Queue {
    async fn version(&self) -> VersionRecord {
        let versions = self.store.versions().await.unwrap();
        versions.into_iter().find(|version| version.digest == BAD).unwrap()
    }

    /// Fails an attempt on the version that is on trial, with `outcome`.
    async fn crash(&self, claimed: &Claimed, outcome: Outcome, next: Next) {
        let failure = AttemptFailure { outcome, error: format!("crash of {}", claimed.id), next };
        self.store.fail(counted(claimed, rules()), failure).await.unwrap();
    }

    /// Activates the version `OLD`, and lets it pass its trial.
    async fn proven_version_before(&self) {
        self.store.activate_version(job_type("work"), OLD).await.unwrap();
        for _ in 0..2 {
            let claimed = self.running().await;
            let mut receipt = counted(&claimed, rules());
            receipt.trial.as_mut().unwrap().digest = OLD;
            self.store.complete(receipt, "done".into(), vec![]).await.unwrap();
        }
        let versions = self.store.versions().await.unwrap();
        assert_eq!((versions[0].digest, versions[0].state), (OLD, VersionState::Good));
    }

    async fn refund_attempts(&self) -> Refund {
        self.store.refund_attempts(job_type("work"), BAD).await.unwrap()
    }

    /// Activates the version `BAD`, and crashes three jobs on it, which quarantines it. `next` is what happens to each
    /// job after its crash.
    async fn quarantined(&self, next: Next) -> Vec<Claimed> {
        self.store.activate_version(job_type("work"), BAD).await.unwrap();
        self.store.enqueue(vec![job("work"), job("work"), job("work")]).await.unwrap();
        let claimed = self.claim(3).await;
        for claimed in &claimed {
            assert_eq!(self.version().await.state, VersionState::Trial);
            self.crash(claimed, Outcome::Trapped, next).await;
        }
        claimed
    }

    async fn added(&self, new: NewJob) -> Claimed {
        self.add(new).await;
        self.claim(1).await.remove(0)
    }

    async fn attempts_of(&self, id: &Id) -> (Status, u32) {
        let job = self.job(id).await;
        (job.status, job.attempts)
    }
}

#[test]
async fn a_version_is_good_after_enough_completed_attempts_and_costs_nothing_then() {
    let queue = Queue::fresh();
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    for state in [VersionState::Trial, VersionState::Good] {
        let claimed = queue.running().await;
        queue.store.complete(counted(&claimed, rules()), "done".into(), vec![]).await.unwrap();
        assert_eq!(queue.version().await.state, state);
    }
    let good = queue.version().await;
    for _ in 0..4 {
        let claimed = queue.running().await;
        queue.crash(&claimed, Outcome::Trapped, Next::Dead).await;
    }
    assert_eq!(queue.version().await, good);
}

#[test]
async fn a_quarantined_version_names_its_first_error() {
    let queue = Queue::fresh();
    let claimed = queue.quarantined(RETRY).await;
    let version = queue.version().await;
    assert_eq!(
        (version.state, version.trial.bad_in_a_row, version.has_pending_refund),
        (VersionState::Quarantined, 3, true)
    );
    let first = version.trial.first_bad.unwrap();
    assert_eq!((first.outcome, first.error), (Outcome::Trapped, format!("crash of {}", claimed[0].id)));
}

#[test]
async fn a_version_that_crashes_on_every_second_job_is_compared_with_the_one_before() {
    for has_one_before in [true, false] {
        let queue = Queue::fresh();
        if has_one_before {
            queue.proven_version_before().await;
        }
        queue.store.activate_version(job_type("work"), BAD).await.unwrap();
        let rules = TrialRules { attempts: 9, ..rules() };
        for number in 1..=6 {
            assert_eq!(queue.version().await.state, VersionState::Trial, "{number}");
            let sound = queue.running().await;
            queue.store.complete(counted(&sound, rules.clone()), "done".into(), vec![]).await.unwrap();
            let claimed = queue.running().await;
            let failure = AttemptFailure { outcome: Outcome::Trapped, error: "crash".into(), next: Next::Dead };
            queue.store.fail(counted(&claimed, rules.clone()), failure).await.unwrap();
        }
        let version = queue.version().await;
        let expected = if has_one_before { VersionState::Quarantined } else { VersionState::Trial };
        assert_eq!((version.state, version.trial.all_bad_jobs(), version.trial.returned), (expected, 6, 6));
    }
}

#[test]
async fn jobs_that_have_crashed_the_version_before_are_no_evidence() {
    let queue = Queue::fresh();
    queue.proven_version_before().await;
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    queue.store.enqueue((0..4).map(|_| job("work")).collect()).await.unwrap();
    for claimed in queue.claim(4).await {
        let failure = AttemptFailure { outcome: Outcome::Trapped, error: "crash".into(), next: RETRY };
        queue.store.fail(Receipt { digest: Some(OLD), ..receipt(&claimed) }, failure).await.unwrap();
    }
    for claimed in queue.claim(4).await {
        queue.crash(&claimed, Outcome::Trapped, Next::Dead).await;
    }
    let version = queue.version().await;
    assert_eq!((version.state, version.trial.bad_in_a_row), (VersionState::Trial, 0));
}

#[test]
async fn failed_and_dead_jobs_run_again_at_their_old_position() {
    for next in [Next::Retry(Duration::from_secs(3600)), Next::Dead] {
        let queue = Queue::fresh();
        let watch = queue.other_jobs().await;
        let jobs = queue.quarantined(next).await;
        let revived = if next == Next::Dead { 3 } else { 0 };
        assert_eq!(queue.refund_attempts().await, Refund { attempts: 3, revived, key_taken: 0 });
        for claimed in &jobs {
            let job = queue.job(&claimed.id).await;
            assert_eq!((job.status, job.attempts, job.completed_at), (Status::Pending, 0, None));
            assert_eq!(job.scheduled_at, claimed.scheduled_at);
            assert_eq!(queue.outcomes(&claimed.id).await, [Outcome::Trapped], "the ledger keeps what happened");
        }
        assert_eq!(queue.refund_attempts().await, Refund::default(), "only once");
        assert!(!queue.version().await.has_pending_refund);
        assert_eq!(queue.claim(9).await.len(), 3);
        watch.are_unchanged(&queue).await;
    }
}

#[test]
async fn attempts_that_end_after_the_quarantine_are_refunded_too() {
    let queue = Queue::fresh();
    let late = queue.running().await;
    queue.quarantined(RETRY).await;
    queue.refund_attempts().await;
    queue.crash(&late, Outcome::Trapped, Next::Dead).await;
    assert!(queue.version().await.has_pending_refund);
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 1, revived: 1, key_taken: 0 });
    assert_eq!(queue.attempts_of(&late.id).await, (Status::Pending, 0));
}

#[test]
async fn the_attempts_of_a_running_job_are_refunded_when_it_has_ended() {
    let queue = Queue::fresh();
    let first = queue.quarantined(RETRY).await.remove(0);
    let again = queue.claim(1).await.remove(0);
    assert_eq!((&again.id, again.attempt), (&first.id, 2));
    assert_eq!(queue.refund_attempts().await.attempts, 2, "of the two others");
    // This attempt fails on a different version.
    let failure = AttemptFailure { outcome: Outcome::Failed, error: "no".into(), next: RETRY };
    queue.store.fail(receipt(&again), failure).await.unwrap();
    assert!(queue.version().await.has_pending_refund);
    assert_eq!(queue.refund_attempts().await.attempts, 1);
    assert_eq!(queue.attempts_of(&first.id).await, (Status::Failed, 1), "the attempt on the other version counts");
}

#[test]
async fn jobs_that_have_ended_for_another_reason_are_left_alone() {
    let queue = Queue::fresh();
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    let final_crash = queue.running().await;
    queue.crash(&final_crash, Outcome::OutOfMemory, Next::Dead).await;
    let mut ended = Vec::new();
    for next in [Status::Completed, Status::Dead, Status::Cancelled] {
        let crashed = queue.running().await;
        queue.crash(&crashed, Outcome::Trapped, RETRY).await;
        let again = queue.claim(1).await.remove(0);
        match next {
            Status::Completed => _ = queue.store.complete(receipt(&again), "done".into(), vec![]).await.unwrap(),
            Status::Dead => {
                let fatal = AttemptFailure { outcome: Outcome::Failed, error: "fatal".into(), next: Next::Dead };
                _ = queue.store.fail(receipt(&again), fatal).await.unwrap();
            }
            _ => _ = queue.store.cancel(&again.id).await.unwrap(),
        }
        ended.push(queue.job(&again.id).await);
    }
    assert_eq!(queue.version().await.state, VersionState::Quarantined);
    assert_eq!(queue.refund_attempts().await, Refund::default());
    for before in ended {
        assert_eq!(queue.job(&before.id).await, before);
    }
    assert_eq!(queue.attempts_of(&final_crash.id).await, (Status::Dead, 1), "`dead_on` names its outcome");
}

#[test]
async fn a_dead_job_whose_key_is_taken_stays_dead() {
    let queue = Queue::fresh();
    let held = queue.added(keyed("k")).await;
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    queue.crash(&held, Outcome::Trapped, Next::Dead).await;
    for _ in 0..2 {
        let other = queue.running().await;
        queue.crash(&other, Outcome::Trapped, Next::Dead).await;
    }
    queue.add(keyed("k")).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 2, revived: 2, key_taken: 1 });
    assert_eq!(queue.attempts_of(&held.id).await, (Status::Dead, 1));
}

#[test]
async fn a_refund_ignores_keys_of_other_types_and_lets_no_schedule_overlap() {
    let queue = Queue::fresh();
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    let nightly = || NewJob { exclusive_schedule: Some("nightly".into()), ..job("work") };
    for job in [keyed("k"), nightly(), nightly()] {
        let claimed = queue.added(job).await;
        queue.crash(&claimed, Outcome::Trapped, Next::Dead).await;
    }
    queue.add(NewJob { job_type: job_type("pay"), ..keyed("k") }).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 2, revived: 2, key_taken: 1 });
}

#[test]
async fn a_job_that_was_retried_manually_meanwhile_keeps_its_time() {
    let queue = Queue::fresh();
    let jobs = queue.quarantined(Next::Dead).await;
    queue.store.retry(&jobs[0].id, policies(), DropSteps::None).await.unwrap();
    let retried = queue.job(&jobs[0].id).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 3, revived: 2, key_taken: 0 });
    let job = queue.job(&jobs[0].id).await;
    assert_eq!((job.status, job.attempts, job.scheduled_at), (Status::Pending, 0, retried.scheduled_at));
}

#[test]
async fn a_report_counts_and_refunds_nothing() {
    let queue = Queue::fresh();
    queue.store.activate_version(job_type("work"), BAD).await.unwrap();
    let rules = TrialRules { then: AfterTrip::Report, ..rules() };
    for _ in 0..5 {
        let claimed = queue.running().await;
        let failure = AttemptFailure { outcome: Outcome::Trapped, error: "crash".into(), next: Next::Dead };
        queue.store.fail(counted(&claimed, rules.clone()), failure).await.unwrap();
    }
    let version = queue.version().await;
    assert_eq!((version.state, version.trial.bad_in_a_row), (VersionState::Trial, 5));
    assert_eq!(queue.refund_attempts().await, Refund::default());
}

#[test]
async fn a_released_version_is_on_trial_from_the_start() {
    let queue = Queue::fresh();
    let work = job_type("work");
    assert_eq!(queue.store.release_version(work.clone()).await.unwrap(), None);
    queue.quarantined(RETRY).await;
    assert_eq!(queue.store.release_version(job_type("other")).await.unwrap(), None);
    assert_eq!(queue.store.release_version(work.clone()).await.unwrap(), Some(BAD));
    let version = queue.version().await;
    assert_eq!((version.state, version.trial.bad_in_a_row), (VersionState::Trial, 0));
    queue.store.activate_version(work, BAD).await.unwrap();
    assert_eq!(queue.version().await.state, VersionState::Trial);
}

#[test]
async fn the_latest_20_versions_of_a_type_are_kept() {
    let queue = Queue::fresh();
    queue.store.activate_version(job_type("other"), BAD).await.unwrap();
    for number in 0..25 {
        queue.store.activate_version(job_type("work"), Digest([number; 32])).await.unwrap();
        let written = Timestamp::now();
        while Timestamp::now() == written {
            tokio::task::yield_now().await;
        }
    }
    let versions = queue.store.versions().await.unwrap();
    let kept: Vec<u8> = versions.iter().filter(|it| it.job_type == "work").map(|it| it.digest.0[0]).collect();
    assert_eq!(kept, (5..25).collect::<Vec<u8>>());
    assert_eq!(versions.len(), 21);
}

#[test]
async fn jobs_that_wait_for_a_revived_job_are_revived_too() {
    let queue = Queue::fresh();
    let parent = queue.quarantined(Next::Dead).await.remove(0);
    let after = vec![Dependency { parent: parent.id.clone(), any_end: false }];
    let child = queue.add(NewJob { after, ..job("child") }).await;
    queue.store.claim(claim("child", 1)).await.unwrap();
    assert_eq!(queue.job(&child).await.status, Status::Cancelled);
    queue.refund_attempts().await;
    queue.store.claim(claim("child", 1)).await.unwrap();
    assert_eq!(queue.job(&child).await.status, Status::Pending);
}

impl Queue {
    /// Ends an attempt on the version `digest`, with a receipt that counts towards that version's trial.
    async fn end_on(&self, digest: Digest, claimed: &Claimed, outcome: Outcome) {
        let mut receipt = Receipt { digest: Some(digest), ..counted(claimed, TrialRules { attempts: 3, ..rules() }) };
        receipt.trial.as_mut().unwrap().digest = digest;
        match outcome {
            Outcome::Completed => self.store.complete(receipt, "done".into(), vec![]).await.unwrap(),
            _ => {
                self.store.fail(receipt, AttemptFailure { outcome, error: "crash".into(), next: RETRY }).await.unwrap()
            }
        };
    }

    async fn deploy(&self, digest: Digest, completed: usize) {
        let deployed = Timestamp::now();
        eventually("the next millisecond", || (Timestamp::now() > deployed).then_some(()));
        self.store.activate_version(job_type("work"), digest).await.unwrap();
        for _ in 0..completed {
            self.end_on(digest, &self.running().await, Outcome::Completed).await;
        }
    }

    /// Runs all waiting jobs on the version `digest`, with `outcome`. Returns the states of the old and the new
    /// version.
    async fn run_all_on(&self, digest: Digest, outcome: Outcome) -> Vec<VersionState> {
        for claimed in self.claim(9).await {
            self.end_on(digest, &claimed, outcome).await;
        }
        self.store.versions().await.unwrap().into_iter().map(|version| version.state).collect()
    }

    async fn add_three(&self) {
        self.store.enqueue((0..3).map(|_| job("work")).collect()).await.unwrap();
    }
}

#[test]
async fn the_only_version_stays_in_service_once_it_has_completed_a_job() {
    for (completed, expected) in [(0, VersionState::Quarantined), (1, VersionState::Trial)] {
        let queue = Queue::fresh();
        queue.deploy(BAD, completed).await;
        let slow = queue.running().await;
        queue.add_three().await;
        assert_eq!(queue.run_all_on(BAD, Outcome::Trapped).await, [expected]);
        queue.end_on(BAD, &slow, Outcome::Completed).await;
        assert_eq!(queue.version().await.state, VersionState::Trial);
    }
}

#[test]
async fn a_quarantine_is_lifted_if_the_same_jobs_crash_the_version_before() {
    use VersionState::{Good, Quarantined, Trial};
    for (completed, old) in [(1, Trial), (3, Good)] {
        let queue = Queue::fresh();
        queue.deploy(OLD, completed).await;
        queue.deploy(BAD, 0).await;
        queue.add_three().await;
        assert_eq!(queue.run_all_on(BAD, Outcome::Trapped).await, [old, Quarantined]);
        queue.refund_attempts().await;
        assert_eq!(queue.run_all_on(OLD, Outcome::Trapped).await, [old, Trial]);
        for _ in 0..3 {
            assert_eq!(queue.run_all_on(BAD, Outcome::Trapped).await, [old, Trial], "they are no evidence any more");
        }
        assert!(!queue.version().await.has_pending_refund);
    }
}

#[test]
async fn a_version_that_never_worked_clears_no_other() {
    use VersionState::{Quarantined, Trial};
    for (completed, expected) in [(0, [Quarantined, Quarantined]), (1, [Quarantined, Trial])] {
        let queue = Queue::fresh();
        queue.deploy(OLD, 0).await;
        queue.deploy(BAD, completed).await;
        queue.add_three().await;
        assert_eq!(queue.run_all_on(BAD, Outcome::Trapped).await, [Trial, Quarantined]);
        assert_eq!(queue.run_all_on(OLD, Outcome::Trapped).await, expected);
    }
}
