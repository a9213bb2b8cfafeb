//! Plugin versions. Attempts are counted during a version's trial, and refunded if the version is quarantined.

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_queue::{
    AfterTrip, AttemptFailure, CancelledBy, Claimed, Dependency, Digest, DropSteps, Id, NewJob, Next, OnDuplicate,
    Outcome, Receipt, Recipient, Refund, Signal, Status, Timestamp, TrialAttempt, TrialRules, VersionRecord,
    VersionState,
};

use super::{HOUR, Queue, claim, job, job_type, keyed, policies, receipt};

pub(super) const BAD: Digest = Digest([7; 32]);
const RETRY: Next = Next::Retry(Duration::ZERO);

/// The receipt of an attempt whose version is on trial.
pub(super) fn counted(claimed: &Claimed, rules: TrialRules) -> Receipt {
    let trial = TrialAttempt {
        job_type: claimed.job_type.clone(),
        digest: BAD,
        scheduled_at: claimed.scheduled_at,
        rules,
        dead_on: BTreeSet::from([Outcome::OutOfMemory]),
    };
    Receipt { trial: Some(Box::new(trial)), ..receipt(claimed) }
}

pub(super) fn rules() -> TrialRules {
    TrialRules { trip: 3, ..TrialRules::default() }
}

impl Queue {
    pub(super) async fn version(&self) -> VersionRecord {
        let versions = self.store.versions().await.unwrap();
        versions.into_iter().find(|version| version.digest == BAD).unwrap()
    }

    /// Fails an attempt on the version that is on trial, with `outcome`.
    async fn crash(&self, claimed: &Claimed, outcome: Outcome, next: Next) {
        let failure = AttemptFailure { outcome, error: format!("crash of {}", claimed.id), next };
        self.store.fail(counted(claimed, rules()), failure).await.unwrap();
    }

    async fn refund_attempts(&self) -> Refund {
        self.store.refund_attempts(job_type("work"), BAD).await.unwrap()
    }

    /// Activates the version `BAD`, and crashes three jobs on it, which quarantines it. `next` is what happens to each
    /// job after its crash.
    pub(super) async fn quarantined(&self, next: Next) -> Vec<Claimed> {
        self.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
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
async fn a_version_is_good_after_one_completed_attempt_and_costs_nothing_then() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    let claimed = queue.running().await;
    queue.store.complete(counted(&claimed, rules()), "done".into(), vec![]).await.unwrap();
    let good = queue.version().await;
    assert_eq!(good.state, VersionState::Good);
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
        (version.state, version.trial.bad_attempts, version.has_pending_refund),
        (VersionState::Quarantined, 3, true)
    );
    let first = version.trial.first_bad.unwrap();
    assert_eq!((first.outcome, first.error), (Outcome::Trapped, format!("crash of {}", claimed[0].id)));
}

#[test]
async fn failed_and_dead_jobs_run_again_at_their_old_position() {
    for next in [Next::Retry(Duration::from_secs(3600)), Next::Dead] {
        let queue = Queue::fresh();
        let watch = queue.other_jobs().await;
        let jobs = queue.quarantined(next).await;
        let revived = if next == Next::Dead { 3 } else { 0 };
        assert_eq!(queue.refund_attempts().await, Refund { attempts: 3, revived, still_dead: 0 });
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
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 1, revived: 1, still_dead: 0 });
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
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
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
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    queue.crash(&held, Outcome::Trapped, Next::Dead).await;
    for _ in 0..2 {
        let other = queue.running().await;
        queue.crash(&other, Outcome::Trapped, Next::Dead).await;
    }
    queue.add(keyed("k")).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 2, revived: 2, still_dead: 1 });
    assert_eq!(queue.attempts_of(&held.id).await, (Status::Dead, 1));
}

#[test]
async fn a_dead_job_whose_key_a_completed_job_holds_stays_dead() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    let dead = queue.added(keyed("k")).await;
    queue.crash(&dead, Outcome::Trapped, Next::Dead).await;
    let holder = queue.added(NewJob { unique_for: Some(HOUR), ..keyed("k") }).await;
    queue.store.complete(receipt(&holder), String::new(), vec![]).await.unwrap();
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 0, revived: 0, still_dead: 1 });
}

fn after(parent: &Id, any_end: bool) -> NewJob {
    NewJob { after: vec![Dependency { parent: parent.clone(), any_end }], ..job("work") }
}

#[test]
async fn a_dead_job_stays_dead_once_its_clean_up_has_started() {
    for (is_indirect, is_deleted) in [(false, false), (false, true), (true, false), (true, true)] {
        let queue = Queue::fresh();
        let jobs = queue.quarantined(Next::Dead).await;
        let mut last = jobs[0].id.clone();
        if is_indirect {
            last = queue.add(after(&last, false)).await;
        }
        let clean_up = queue.added(after(&last, true)).await;
        if is_deleted {
            queue.store.complete(receipt(&clean_up), String::new(), vec![]).await.unwrap();
            queue.store.delete_many(vec![clean_up.lease.job], vec![Status::Completed]).await.unwrap();
        }
        // This clean-up hasn't started, so it waits for its parent again.
        queue.add(after(&jobs[1].id, true)).await;

        assert_eq!(queue.refund_attempts().await, Refund { attempts: 2, revived: 2, still_dead: 1 });
        let claimed: Vec<Id> = queue.claim(9).await.into_iter().map(|job| job.id).collect();
        assert_eq!(claimed, [jobs[1].id.clone(), jobs[2].id.clone()]);
    }
}

#[test]
async fn a_retried_parent_revives_no_job_whose_clean_up_has_started() {
    let queue = Queue::fresh();
    let parent = queue.in_state(Status::Dead).await;
    let child = queue.add(after(&parent.id, false)).await;
    let sibling = queue.add(after(&parent.id, false)).await;
    queue.added(after(&child, true)).await;

    queue.store.retry(&parent.id, policies(), DropSteps::None).await.unwrap();
    queue.claim(9).await;
    assert_eq!(queue.job(&sibling).await.status, Status::Pending);
    assert_eq!(queue.job(&child).await.cancelled_by, Some(CancelledBy::Queue));
    queue.store.retry(&child, policies(), DropSteps::None).await.unwrap();
    assert_eq!(queue.job(&child).await.status, Status::Pending);
}

#[test]
async fn a_refund_ignores_keys_of_other_types_and_lets_no_schedule_overlap() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    let nightly = || NewJob { exclusive_schedule: Some("nightly".into()), ..job("work") };
    for job in [keyed("k"), nightly(), nightly()] {
        let claimed = queue.added(job).await;
        queue.crash(&claimed, Outcome::Trapped, Next::Dead).await;
    }
    queue.add(NewJob { job_type: job_type("pay"), ..keyed("k") }).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 2, revived: 2, still_dead: 1 });
}

#[test]
async fn a_job_that_was_retried_manually_meanwhile_keeps_its_time() {
    let queue = Queue::fresh();
    let jobs = queue.quarantined(Next::Dead).await;
    queue.store.retry(&jobs[0].id, policies(), DropSteps::None).await.unwrap();
    let retried = queue.job(&jobs[0].id).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 3, revived: 2, still_dead: 0 });
    let job = queue.job(&jobs[0].id).await;
    assert_eq!((job.status, job.attempts, job.scheduled_at), (Status::Pending, 0, retried.scheduled_at));
}

#[test]
async fn a_report_counts_and_refunds_nothing() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    let rules = TrialRules { then: AfterTrip::Report, ..rules() };
    for _ in 0..5 {
        let claimed = queue.running().await;
        let failure = AttemptFailure { outcome: Outcome::Trapped, error: "crash".into(), next: Next::Dead };
        queue.store.fail(counted(&claimed, rules.clone()), failure).await.unwrap();
    }
    let version = queue.version().await;
    assert_eq!((version.state, version.trial.bad_attempts), (VersionState::Trial, 5));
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
    assert_eq!((version.state, version.trial.bad_attempts), (VersionState::Trial, 0));
    queue.store.activate_versions(vec![(work, BAD)]).await.unwrap();
    assert_eq!(queue.version().await.state, VersionState::Trial);
}

#[test]
async fn the_latest_20_versions_of_a_type_are_kept() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("other"), BAD)]).await.unwrap();
    for number in 0..25 {
        queue.store.activate_versions(vec![(job_type("work"), Digest([number; 32]))]).await.unwrap();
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
async fn the_versions_of_some_types_are_read_without_the_others() {
    let queue = Queue::fresh();
    queue.quarantined(RETRY).await;
    let newest = ["work", "mail", "other"].map(|name| (job_type(name), Digest([1; 32])));
    queue.store.activate_versions(newest.into()).await.unwrap();

    let mut expected = queue.store.versions().await.unwrap();
    expected.retain(|version| version.job_type != "other");
    assert_eq!(expected.len(), 3);
    let types = ["mail", "unknown", "work"].map(job_type);
    assert_eq!(queue.store.versions_of(types.into()).await.unwrap(), expected);
    assert_eq!(queue.store.versions_of(Vec::new()).await.unwrap(), []);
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

#[test]
async fn a_job_that_completes_after_the_quarantine_lifts_it() {
    let queue = Queue::fresh();
    let slow = queue.running().await;
    queue.quarantined(Next::Dead).await;
    queue.store.complete(counted(&slow, rules()), "done".into(), vec![]).await.unwrap();
    assert_eq!(queue.version().await.state, VersionState::Good);
    assert_eq!(queue.refund_attempts().await, Refund::default());
}

fn replacing(key: &str, is_untrusted: bool) -> NewJob {
    NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, is_untrusted, ..keyed(key) }
}

impl Queue {
    async fn signal_untrusted(&self, id: &Id) {
        let mut signal = Signal::new("go".to_owned(), "1".to_owned()).unwrap();
        signal.is_untrusted = true;
        self.store.signal(Recipient::Id(id.clone()), signal).await.unwrap();
    }

    /// Returns running jobs that have become untrusted, each in a different way.
    async fn untrusted_jobs(&self) -> Vec<Claimed> {
        let mut jobs = vec![self.added(NewJob { is_untrusted: true, ..job("work") }).await];

        for (key, is_first_untrusted) in [("overwritten by", false), ("overwritten after", true)] {
            self.add(replacing(key, is_first_untrusted)).await;
            self.store.enqueue(vec![replacing(key, !is_first_untrusted)]).await.unwrap();
            jobs.extend(self.claim(1).await);
        }

        let signalled = self.running().await;
        self.signal_untrusted(&signalled.id).await;
        jobs.push(signalled);

        // A job that supersedes another inherits its signals.
        let superseded = self.added(keyed("superseded")).await;
        self.signal_untrusted(&superseded.id).await;
        let failure = AttemptFailure { outcome: Outcome::Failed, error: "no".into(), next: RETRY };
        self.store.fail(receipt(&superseded), failure).await.unwrap();
        jobs.push(self.added(replacing("superseded", false)).await);
        jobs
    }
}

#[test]
async fn untrusted_jobs_fail_no_trial_and_stay_dead_after_a_quarantine() {
    let queue = Queue::fresh();
    queue.store.activate_versions(vec![(job_type("work"), BAD)]).await.unwrap();
    let untrusted = queue.untrusted_jobs().await;
    for claimed in &untrusted {
        queue.crash(claimed, Outcome::Trapped, Next::Dead).await;
    }
    let version = queue.version().await;
    assert_eq!((version.state, version.trial.bad_attempts, version.trial.bad_untrusted), (VersionState::Trial, 0, 5));

    queue.quarantined(Next::Dead).await;
    assert_eq!(queue.refund_attempts().await, Refund { attempts: 3, revived: 3, still_dead: 0 });
    for claimed in &untrusted {
        assert_eq!(queue.attempts_of(&claimed.id).await, (Status::Dead, 1));
    }
}
