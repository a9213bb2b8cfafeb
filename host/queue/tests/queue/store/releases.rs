//! Releases of several types and schedules, and the code that their versions share.

use jobq_queue::{
    CodeOwner, Digest, NewRelease, NewSchedule, Quota, Release, ReleaseContents, ReleaseRefusal, ScheduleChange,
    ScheduleRefusal, ScheduleSpec, TypeChange, TypeLimits, WriteContext,
};

use super::deployments::{Single, acme, deployment, replacing};
use super::limits::max_running;
use super::put_schedule::new_schedule;
use super::type_patterns::{pattern, quota};
use super::{Queue, job_type};

fn together(types: impl IntoIterator<Item = Single>) -> NewRelease {
    let mut releases = types.into_iter().map(Single::release);
    let mut whole = releases.next().unwrap();
    for part in releases {
        whole.contents.types.extend(part.contents.types);
        whole.versions.extend(part.versions);
        whole.code.extend(part.code);
    }
    whole
}

fn with_schedule(mut release: NewRelease, before: Option<ScheduleSpec>, new: NewSchedule) -> NewRelease {
    release.contents.schedules.push(ScheduleChange {
        name: new.spec.name.clone(),
        before,
        after: Some(new.spec.clone()),
        deployed_with_before: None,
        deployed_with_after: Some(new.spec.job_type.clone()),
        is_paused: false,
    });
    release.schedules.push(new);
    release
}

/// Returns the release that removes what the release `number` has added.
fn undoing(number: u64, added: &NewRelease) -> NewRelease {
    let ReleaseContents { types, schedules } = added.contents.clone();
    let types = types.into_iter().map(|it| TypeChange { before: it.after, after: None, ..it }).collect();
    let schedules = schedules.into_iter().map(|it| ScheduleChange { before: it.after, after: None, ..it }).collect();
    let contents = ReleaseContents { types, schedules };
    NewRelease { undoes: Some(number), contents, versions: Vec::new(), schedules: Vec::new(), ..added.clone() }
}

impl Queue {
    /// Stores a release, and checks that a dry run predicts the outcome.
    async fn release(&self, release: NewRelease) -> Result<u64, ReleaseRefusal> {
        let predicted = self.store.check_release(release.clone()).await.unwrap();
        let stored = self.store.release(WriteContext::local(), release).await.unwrap();
        assert_eq!(predicted, stored.clone().map(drop));
        stored
    }

    /// Returns whether the new type `name` could be deployed without sending the code of `byte`.
    pub(super) async fn has_code(&self, name: &str, byte: u8) -> bool {
        let mut release = deployment(name, byte).release();
        release.code.clear();
        self.store.check_release(release).await.unwrap().is_ok()
    }

    async fn history(&self, owner: CodeOwner) -> Vec<Release> {
        self.store.releases(owner, u64::MAX).await.unwrap()
    }

    async fn is_untouched(&self) -> bool {
        self.store.deployed_types(pattern("*")).await.unwrap().is_empty()
            && self.store.schedules().await.unwrap().all.is_empty()
            && !self.has_code("new", 1).await
    }
}

#[test]
async fn a_release_stores_types_limits_and_schedules_and_a_rollback_removes_them() {
    let queue = Queue::fresh();
    let limits = TypeLimits { total: max_running(9), per_group: Quota::default() };
    let mut release =
        with_schedule(together([deployment("a", 1), deployment("b", 2)]), None, new_schedule("nightly", "a"));
    release.versions[1].limits = limits;
    assert_eq!(queue.release(release.clone()).await, Ok(1));
    assert_eq!([queue.numbers("a").await, queue.numbers("b").await], [[1], [1]]);
    assert_eq!(queue.store.types().await.unwrap().by_type["b"].limits, limits);
    assert!(queue.store.schedule("nightly").await.unwrap().is_some());

    assert_eq!(queue.release(undoing(1, &release)).await, Ok(2));
    assert!(queue.is_untouched().await);
    let [rollback, undone] = queue.history(CodeOwner::Operator).await.try_into().unwrap();
    assert_eq!((rollback.undoes, undone.undone_by, undone.contents), (Some(1), Some(2), release.contents.clone()));

    queue.release(release.clone()).await.unwrap();
    assert_eq!(queue.release(undoing(1, &release)).await, Err(ReleaseRefusal::Outdated));
}

#[test]
async fn a_release_with_one_refused_part_stores_nothing() {
    let queue = Queue::fresh();
    let limited = |name| Single { quota: quota("*", 1), ..deployment(name, 1) };
    let schedule = |name| NewSchedule { quota: Some(quota("*", 1)), ..new_schedule(name, "a") };
    let valid = || with_schedule(together([deployment("a", 1)]), None, schedule("first"));
    let refused = [
        (together([deployment("a", 1), replacing("b", 1, 2)]), ReleaseRefusal::Outdated),
        (together([limited("a"), limited("b")]), ReleaseRefusal::OverQuota(job_type("b"))),
        (with_schedule(valid(), Some(schedule("gone").spec), schedule("gone")), ReleaseRefusal::Outdated),
        (
            with_schedule(valid(), None, schedule("second")),
            ReleaseRefusal::Schedule("second".into(), ScheduleRefusal::OverQuota),
        ),
    ];
    for (release, refusal) in refused {
        assert_eq!(queue.release(release).await, Err(refusal));
        assert!(queue.is_untouched().await);
        assert_eq!(queue.history(CodeOwner::Operator).await, []);
    }
}

#[test]
async fn code_is_shared_within_one_owner_until_its_last_version_is_gone() {
    let queue = Queue::fresh();
    queue.deploy("a", 1).await;
    assert!(!queue.has_code("acme.a", 1).await);
    let code = deployment("a", 1).spec.code_digest;
    assert_eq!(queue.store.versions_with_code(acme(), code).await.unwrap(), []);

    let mut sharing = deployment("b", 1).release();
    sharing.code.clear();
    queue.release(sharing).await.unwrap();
    assert_eq!(queue.store.versions_with_code(CodeOwner::Operator, code).await.unwrap().len(), 2);
    queue.deploy("acme.a", 1).await;

    assert!(queue.store.undeploy(WriteContext::local(), job_type("a"), Digest([1; 32])).await.unwrap());
    assert_eq!(queue.code("b", 1).await, Some(deployment("b", 1).code));
    for byte in 2..=11 {
        assert!(queue.has_code("new", 1).await);
        queue.deploy("b", byte).await;
    }
    assert!(!queue.has_code("new", 1).await);
    assert_eq!(queue.code("acme.a", 1).await, Some(deployment("b", 1).code));
}

#[test]
async fn each_owner_counts_its_releases_and_each_pattern_keeps_its_latest() {
    let queue = Queue::fresh();
    queue.release(Single { quota: quota("rare.*", 9), ..deployment("rare.a", 1) }.release()).await.unwrap();
    for byte in 1..=25 {
        queue.deploy("work", byte).await;
    }
    assert_eq!(queue.release(deployment("acme.a", 1).release()).await, Ok(1));

    let numbers = |releases: Vec<Release>| Vec::from_iter(releases.iter().map(|release| release.number));
    assert_eq!(numbers(queue.history(CodeOwner::Operator).await), Vec::from_iter((7..=26).rev()));
    assert_eq!(numbers(queue.store.releases(CodeOwner::Operator, 7).await.unwrap()), [1]);
}
