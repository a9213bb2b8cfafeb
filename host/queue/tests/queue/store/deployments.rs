//! Handlers that are stored in the queue, and their versions.

use std::sync::Arc;

use jobq_queue::{
    CodeOwner, DeployedVersion, Deployment, DeploymentSpec, Digest, JobType, Lifetime, NewDeployment, NewRelease,
    PatternQuota, PauseScope, Quota, ReleaseContents, ReleaseRefusal, Store, TenantName, TypeChange, TypeLimits,
    VersionId, WriteContext,
};
use tokio::task::JoinSet;

use super::limits::max_running;
use super::type_patterns::{pattern, quota};
use super::{HOUR, Queue, job, job_type};

/// A release of one type.
#[derive(Clone)]
pub(crate) struct Single {
    pub(crate) job_type: JobType,
    pub(crate) spec: DeploymentSpec,
    pub(crate) code: Vec<u8>,
    pub(crate) replaces: Option<VersionId>,
    pub(crate) quota: PatternQuota,
}

impl Single {
    /// Returns the release. The types of `acme` belong to that tenant.
    pub(crate) fn release(self) -> NewRelease {
        let Self { job_type, spec, code, replaces, quota } = self;
        let is_tenants = job_type.as_str().starts_with("acme.");
        let number = replaces.as_ref().map_or(1, |replaced| replaced.number + 1);
        let after = Some(VersionId { number, digest: spec.digest.to_string() });
        let change = TypeChange { name: job_type.to_string(), before: replaces, after, changes: vec!["code".into()] };
        let code_len = code.len() as u64;
        NewRelease {
            owner: if is_tenants { acme() } else { CodeOwner::Operator },
            pattern: quota.pattern.clone(),
            undoes: None,
            contents: ReleaseContents { types: vec![change], schedules: Vec::new() },
            code: [(spec.code_digest, code.into())].into(),
            versions: vec![NewDeployment { job_type, spec, code_len, limits: TypeLimits::default(), quota }],
            schedules: Vec::new(),
            types: None,
        }
    }

    pub(crate) async fn store(self, store: &dyn Store) -> Result<u64, ReleaseRefusal> {
        store.release(WriteContext::local(), self.release()).await.unwrap()
    }
}

pub(crate) fn acme() -> CodeOwner {
    CodeOwner::Tenant(TenantName::parse("acme").unwrap())
}

/// Returns the first deployment of a type. Its digest is filled with `byte`, and its code contains it.
pub(crate) fn deployment(name: &str, byte: u8) -> Single {
    let code = vec![0, 1, 255, byte, b'\\', b'\n', 0];
    let spec = DeploymentSpec {
        digest: Digest([byte; 32]),
        extension: "wasm".into(),
        code_digest: Digest::of(&code),
        settings: "{}".into(),
        secret_names: Vec::new(),
        sealed_secrets: Vec::new(),
    };
    Single { job_type: job_type(name), spec, code, replaces: None, quota: quota("*", u64::MAX) }
}

/// Like [`deployment`], with secrets and with settings that a database could be tempted to normalize.
pub(crate) fn with_secrets(name: &str, byte: u8) -> Single {
    let mut deployment = deployment(name, byte);
    deployment.spec.settings = "{\"b\":  1.0,\n\t\"a\": \"\\u0000 é \u{fdd0}\"}".into();
    deployment.spec.secret_names = vec!["API_KEY".into(), "TOKEN".into()];
    deployment.spec.sealed_secrets = (0..=255).collect();
    deployment
}

/// Returns the deployment that replaces the version with the number and the digest `old`.
pub(super) fn replacing(name: &str, old: u8, new: u8) -> Single {
    let replaces = Some(VersionId { number: old.into(), digest: Digest([old; 32]).to_string() });
    Single { replaces, ..deployment(name, new) }
}

impl Queue {
    /// Deploys the next version of a type.
    pub(crate) async fn deploy(&self, name: &str, byte: u8) {
        let replaces = self.deployed(name).await.first().map(VersionId::from);
        Single { replaces, ..deployment(name, byte) }.store(&*self.store).await.unwrap();
    }

    async fn deployed(&self, name: &str) -> Vec<DeployedVersion> {
        self.store.deployed_versions(job_type(name)).await.unwrap()
    }

    pub(super) async fn numbers(&self, name: &str) -> Vec<u64> {
        self.deployed(name).await.iter().map(|version| version.number).collect()
    }

    pub(super) async fn code(&self, name: &str, byte: u8) -> Option<Vec<u8>> {
        self.store.deployed_code(job_type(name), Digest([byte; 32])).await.unwrap()
    }
}

#[test]
async fn a_deployment_is_kept_byte_for_byte() {
    let (queue, clock) = Queue::with_clock();
    let large = Single { code: (0..=255).cycle().take(1 << 20).collect(), ..with_secrets("large", 1) };
    let empty = Single { code: Vec::new(), ..deployment("empty", 3) };
    for new in [large, empty] {
        let context = WriteContext { author: "ana".into(), ..WriteContext::local().clone() };
        queue.store.release(&context, new.clone().release()).await.unwrap().unwrap();

        let digest = new.spec.digest;
        let version = DeployedVersion { job_type: new.job_type.clone(), number: 1, digest };
        let expected = Deployment {
            version: version.clone(),
            spec: new.spec,
            code_len: new.code.len() as u64,
            deployed_at: clock.now(),
            deployed_by: "ana".into(),
        };
        let name = new.job_type.as_str();
        assert_eq!(queue.store.deployments(job_type(name)).await.unwrap(), [expected]);
        assert_eq!(queue.deployed(name).await, [version]);
        assert!(queue.code(name, digest.0[0]).await == Some(new.code), "{name}");
    }
    assert_eq!(queue.code("large", 2).await, None);
    assert_eq!(queue.code("other", 1).await, None);
    assert_eq!(queue.store.deployments(job_type("other")).await.unwrap(), []);
}

#[test]
async fn a_deployment_replaces_only_the_version_that_it_expects() {
    let queue = Queue::fresh();
    assert_eq!(replacing("work", 1, 9).store(&*queue.store).await, Err(ReleaseRefusal::Outdated));
    queue.deploy("work", 1).await;
    queue.deploy("work", 2).await;
    let versions = queue.store.versions().await.unwrap();

    for outdated in [deployment("work", 9), replacing("work", 1, 9), replacing("work", 9, 9)] {
        assert_eq!(outdated.store(&*queue.store).await, Err(ReleaseRefusal::Outdated));
    }
    assert_eq!(queue.numbers("work").await, [2, 1]);
    assert_eq!(queue.store.versions().await.unwrap(), versions);
}

#[test]
async fn the_quota_counts_types_and_not_their_versions() {
    let queue = Queue::fresh();
    let deploy = async |new| Single { quota: quota("acme.*", 2), ..new }.store(&*queue.store).await;
    deploy(deployment("acme.a", 1)).await.unwrap();
    deploy(replacing("acme.a", 1, 2)).await.unwrap();
    deploy(deployment("acme.b", 1)).await.unwrap();
    assert_eq!(deploy(deployment("acme.c", 1)).await, Err(ReleaseRefusal::OverQuota(job_type("acme.c"))));
    assert_eq!(queue.deployed("acme.c").await, []);
    deploy(replacing("acme.b", 1, 2)).await.unwrap();

    assert!(queue.store.undeploy(WriteContext::local(), job_type("acme.a"), Digest([2; 32])).await.unwrap());
    deploy(deployment("acme.c", 1)).await.unwrap();
}

/// Stores the deployments concurrently, spread over `stores`. Returns those that weren't refused.
async fn race(stores: &[Arc<dyn Store>], deployments: impl Iterator<Item = Single>) -> Vec<Single> {
    let mut calls = JoinSet::new();
    for (new, store) in deployments.zip(stores.iter().cloned().cycle()) {
        calls.spawn(async move { new.clone().store(&*store).await.map(|_| new) });
    }
    calls.join_all().await.into_iter().flatten().collect()
}

/// Checks that concurrent deployments neither replace the same version nor exceed a quota. `stores` share one queue.
pub(crate) async fn check_concurrent_deployments(stores: &[Arc<dyn Store>]) {
    let mut replaces = None;
    for round in 1..=5 {
        let rivals =
            (0..8).map(|rival| Single { replaces: replaces.clone(), ..deployment("work", 10 * round + rival) });
        let winners = race(stores, rivals).await;
        assert_eq!(winners.len(), 1);
        let newest = stores[0].deployments(job_type("work")).await.unwrap().remove(0);
        assert_eq!(newest.spec, winners[0].spec);
        assert_eq!(newest.version.number, u64::from(round));
        replaces = Some(VersionId::from(&newest.version));
    }

    for max in 1..=5 {
        let rival = |rival| Single { quota: quota("acme.*", max), ..deployment(&format!("acme.{max}.{rival}"), 1) };
        assert_eq!(race(stores, (0..8).map(rival)).await.len(), 1);
    }
    assert_eq!(stores[0].deployed_types(pattern("acme.*")).await.unwrap().len(), 5);
}

#[test]
async fn concurrent_deployments_take_turns() {
    let queue = Queue::fresh();
    check_concurrent_deployments(std::slice::from_ref(&queue.store)).await;
}

#[test]
async fn the_latest_ten_versions_of_a_type_are_kept() {
    let queue = Queue::fresh();
    queue.deploy("other", 1).await;
    for byte in 1..=12 {
        queue.deploy("work", byte).await;
    }
    assert_eq!(queue.numbers("work").await, [12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
    assert_eq!(queue.code("work", 2).await, None);
    assert_eq!(queue.code("work", 3).await, Some(deployment("work", 3).code));

    let newest = [queue.deployed("other").await.remove(0), queue.deployed("work").await.remove(0)];
    assert_eq!(queue.store.deployed_types(pattern("*")).await.unwrap(), newest);
}

#[test]
async fn undeploying_needs_the_digest_of_the_newest_version() {
    let queue = Queue::fresh();
    let undeploy =
        async |byte| queue.store.undeploy(WriteContext::local(), job_type("work"), Digest([byte; 32])).await.unwrap();
    assert!(!undeploy(1).await);
    queue.deploy("work", 1).await;
    queue.deploy("work", 2).await;
    assert!(!undeploy(1).await);
    assert_eq!(queue.numbers("work").await, [2, 1]);

    assert!(undeploy(2).await);
    assert_eq!(queue.code("work", 1).await, None);
    queue.deploy("work", 3).await;
    assert_eq!(queue.numbers("work").await, [1]);
}

#[test]
async fn undeploying_deletes_versions_and_limits_but_keeps_jobs_and_pauses() {
    let queue = Queue::fresh();
    let limits = TypeLimits { total: max_running(9), per_group: Quota::default() };
    for name in ["other", "work"] {
        queue.deploy(name, 7).await;
        queue.store.set_limits(WriteContext::local(), vec![(job_type(name), limits)]).await.unwrap();
    }
    queue.add(job("work")).await;
    queue.store.pause(WriteContext::local(), PauseScope::Type(job_type("work")), None, None).await.unwrap();
    let jobs = queue.all().await;

    assert!(queue.store.undeploy(WriteContext::local(), job_type("work"), Digest([7; 32])).await.unwrap());
    assert_eq!(queue.all().await, jobs);
    assert_eq!(queue.store.deployed_types(pattern("*")).await.unwrap(), queue.deployed("other").await);
    let [version] = queue.store.versions().await.unwrap().try_into().unwrap();
    assert_eq!(version.job_type, "other");
    let states = queue.store.types().await.unwrap().by_type;
    assert_eq!(states["work"].limits, TypeLimits::default());
    assert!(states["work"].pause.is_some());
    assert_eq!(states["other"].limits, limits);
}

#[test]
async fn the_newest_secrets_are_those_of_the_last_version_that_has_any() {
    let (queue, clock) = Queue::with_clock();
    assert_eq!(queue.store.newest_secrets().await.unwrap(), None);
    for deployment in [with_secrets("b", 1), with_secrets("a", 2), deployment("c", 3)] {
        clock.set(clock.now().after(HOUR));
        deployment.store(&*queue.store).await.unwrap();
    }
    let expected = (job_type("a"), with_secrets("a", 2).spec.sealed_secrets);
    assert_eq!(queue.store.newest_secrets().await.unwrap(), Some(expected));
}

#[test]
async fn a_deployment_ends_the_lifetime_that_its_type_had_as_a_file() {
    let queue = Queue::fresh();
    let lifetime = |types| (pattern(types), Lifetime::default());
    queue.store.set_lifetimes(["*", "a", "b"].map(lifetime).into()).await.unwrap();
    deployment("a", 1).store(&*queue.store).await.unwrap();
    assert_eq!(queue.store.lifetimes().await.unwrap(), ["*", "b"].map(lifetime).into());
}

#[test]
async fn a_deployment_keeps_the_lifetime_of_its_types_deployments() {
    let queue = Queue::fresh();
    let lifetimes = [(pattern("a"), Lifetime { is_deployed: true, ..Lifetime::default() })];
    queue.store.set_lifetimes(lifetimes.clone().into()).await.unwrap();
    deployment("a", 1).store(&*queue.store).await.unwrap();
    assert_eq!(queue.store.lifetimes().await.unwrap(), lifetimes.into());
}
