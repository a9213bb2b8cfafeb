//! Tenants: their rows, their incidents and their erasure.

use std::collections::BTreeMap;

use jobq_queue::{
    Dependency, Digest, HookState, Incident, Lifetime, NewJob, NewTenant, Next, PauseScope, Quota, RequestKey, Status,
    StoreError, Tenant, TenantCreation, TenantName, TenantUpdate, TypeLimits, WriteContext,
};

use super::awaited::{jobs, spawn, suspend, wait};
use super::deployments::{acme, deployment};
use super::limits::max_running;
use super::put_schedule::new_schedule;
use super::type_patterns::pattern;
use super::{Queue, claim, failure, job, job_type, receipt};

pub(super) fn name(text: &str) -> TenantName {
    TenantName::parse(text).unwrap()
}

impl Queue {
    async fn try_sign_up(&self, tenant: &str) -> TenantCreation {
        let token = Digest::of(tenant.as_bytes());
        let new = NewTenant { name: name(tenant), plan: "free".to_owned(), token, is_suspended: false };
        self.store.create_tenant(new).await.unwrap()
    }

    async fn sign_up(&self, tenant: &str) -> Tenant {
        let created = self.try_sign_up(tenant).await;
        let TenantCreation::Created(tenant) = created else { panic!("{created:?}") };
        tenant
    }

    async fn begin_erasure(&self, tenant: &str) {
        let update = TenantUpdate { begins_erasure: true, ..TenantUpdate::default() };
        self.store.update_tenant(name(tenant), update).await.unwrap().unwrap();
    }

    async fn erase(&self, tenant: &str) {
        self.begin_erasure(tenant).await;
        self.store.finish_erasure(name(tenant)).await.unwrap();
    }

    async fn kill_one(&self, job_type: &str) {
        self.add(job(job_type)).await;
        self.end(job_type, Next::Dead).await;
    }
}

#[test]
async fn a_reader_gets_only_what_has_changed_unless_a_tenant_is_gone() {
    let queue = Queue::fresh();
    let acme = queue.sign_up("acme").await;
    let zeta = queue.sign_up("zeta").await;
    assert_eq!(queue.try_sign_up("acme").await, TenantCreation::Exists);
    let first = queue.store.tenant_changes(0).await.unwrap();
    assert_eq!(first.tenants, [acme.clone(), zeta]);
    assert_eq!(queue.store.tenant_changes(first.revision).await.unwrap().tenants, []);

    let suspend = TenantUpdate { is_suspended: Some(true), ..TenantUpdate::default() };
    let suspended = Tenant { is_suspended: true, ..acme };
    assert_eq!(queue.store.update_tenant(name("acme"), suspend.clone()).await.unwrap(), Some(suspended.clone()));
    assert_eq!(queue.store.update_tenant(name("nobody"), suspend).await.unwrap(), None);
    let second = queue.store.tenant_changes(first.revision).await.unwrap();
    assert_eq!((&second.tenants[..], second.is_complete), (std::slice::from_ref(&suspended), false));

    queue.erase("zeta").await;
    let late = queue.sign_up("late").await;
    let third = queue.store.tenant_changes(second.revision).await.unwrap();
    assert_eq!((third.tenants, third.is_complete), (vec![suspended, late], true));
}

#[test]
async fn a_prefix_that_the_queue_has_used_is_not_a_free_name() {
    let queue = Queue::fresh();
    queue.add(job("waiting.a")).await;
    queue.deploy("deployed.a", 1).await;
    queue.store.put_schedule(WriteContext::local(), new_schedule("nightly", "scheduled.a")).await.unwrap().unwrap();
    queue.store.set_lifetimes(BTreeMap::from([(pattern("served.eu.*"), Lifetime::default())])).await.unwrap();
    for taken in ["waiting", "deployed", "scheduled", "served"] {
        assert_eq!(queue.try_sign_up(taken).await, TenantCreation::Overlaps, "{taken}");
    }
    queue.sign_up("wait").await;
}

#[test]
async fn an_erasure_leaves_only_usage_and_spares_everyone_else() {
    let queue = Queue::fresh();
    let limits = TypeLimits { total: max_running(9), per_group: Quota::default() };
    queue.sign_up("acme").await;
    queue.sign_up("acme2").await;
    for name in ["acme.a", "acme2.a"] {
        for version in 1..=9 {
            queue.deploy(name, version).await;
        }
        queue.store.put_schedule(WriteContext::local(), new_schedule(name, name)).await.unwrap().unwrap();
        queue.store.set_limits(WriteContext::local(), vec![(job_type(name), limits)]).await.unwrap();
    }
    let others = queue.other_jobs().await;
    let mut running = None;
    for status in Status::ALL {
        let claimed = queue.in_state_of_type(&format!("acme.{status}"), status).await;
        if status == Status::Running {
            running = Some(claimed);
        }
    }
    let parent = queue.add(job("acme.a")).await;
    queue.store.enqueue(WriteContext::local(), (0..250).map(|_| job("acme.a")).collect()).await.unwrap();
    let child = queue.add(NewJob { after: vec![Dependency { parent, any_end: false }], ..job("work") }).await;

    queue.store.finish_erasure(name("acme")).await.unwrap();
    assert_eq!(queue.store.deployed_types(pattern("acme.*")).await.unwrap().len(), 1, "the erasure hasn't begun");
    queue.erase("acme").await;
    queue.store.fail(WriteContext::local(), receipt(&running.unwrap()), failure(Next::Dead)).await.unwrap();

    assert!(queue.all().await.iter().all(|job| !job.job_type.starts_with("acme.")));
    assert_eq!(queue.store.deployed_types(pattern("*")).await.unwrap().len(), 1);
    assert_eq!(queue.store.releases(acme(), u64::MAX).await.unwrap(), []);
    assert!(!queue.has_code("acme.new", 9).await && queue.has_code("new", 9).await);
    assert_eq!(queue.store.schedules().await.unwrap().all.len(), 1);
    assert_eq!(Vec::from_iter(queue.store.types().await.unwrap().by_type.into_keys()), ["acme2.a"]);
    others.are_unchanged(&queue).await;
    assert!(queue.claim(1).await.is_empty());
    assert_eq!(queue.job(&child).await.status, Status::Cancelled);

    let usage = queue.store.usage(queue.store.now(), pattern("acme.running")).await.unwrap();
    assert_eq!((usage[0].attempts, usage[0].fuel), (1, 1_000));
    queue.sign_up("acme").await;
}

#[test]
async fn a_write_that_arrives_after_the_erasure_has_begun_is_refused() {
    let queue = Queue::fresh();
    let store = &queue.store;
    queue.sign_up("acme").await;
    let request = RequestKey { key: Digest([1; 32]), body: Digest([2; 32]) };
    let limits = TypeLimits { total: max_running(1), per_group: Quota::default() };
    let context = &WriteContext::local().requiring(vec![name("acme")]);
    let writes = async || {
        [
            store.enqueue(context, vec![job("acme.a")]).await.err(),
            store.enqueue_once(context, request, vec![job("acme.a")]).await.err(),
            store.release(context, deployment("acme.a", 1).release()).await.err(),
            store.put_schedule(context, new_schedule("acme.a", "acme.a")).await.err(),
            store.pause(context, PauseScope::Type(job_type("acme.a")), None, None).await.err(),
            store.set_limits(context, vec![(job_type("acme.a"), limits)]).await.err(),
        ]
    };
    let are_refused = async || {
        let errors = writes().await;
        errors.iter().all(|error| matches!(error, Some(StoreError::Refused(_))))
    };

    queue.begin_erasure("acme").await;
    assert!(are_refused().await);
    store.finish_erasure(name("acme")).await.unwrap();
    assert!(are_refused().await);
    queue.sign_up("acme").await;
    assert!(writes().await.iter().all(Option::is_none));
}

#[test]
async fn a_tenant_evicts_only_its_own_incidents_which_have_no_error_text() {
    let queue = Queue::fresh();
    queue.sign_up("acme").await;
    queue.sign_up("zeta").await;
    queue.advance_hook(None, HookState::default()).await;
    queue.kill_one("mail.send").await;
    queue.kill_one("zeta.a").await;
    let flood = Incident::KEPT_PER_TENANT as usize + 5;
    queue.store.enqueue(WriteContext::local(), (0..flood).map(|_| job("acme.a")).collect()).await.unwrap();
    for claimed in queue.store.claim(claim("acme.a", flood)).await.unwrap().jobs {
        queue.store.fail(WriteContext::local(), receipt(&claimed), failure(Next::Dead)).await.unwrap();
    }

    let incidents = queue.pending_events().await.incidents;
    assert_eq!(incidents.len() as i64, 2 + Incident::KEPT_PER_TENANT);
    assert_eq!((incidents[0].job_type.as_str(), incidents[0].error.is_some()), ("mail.send", true));
    assert_eq!(incidents[1].job_type, "zeta.a");
    assert!(incidents[1..].iter().all(|incident| incident.error.is_none()));
}

#[test]
async fn a_hook_misses_no_death_after_the_newest_incidents_were_erased() {
    let queue = Queue::fresh();
    queue.sign_up("acme").await;
    queue.advance_hook(None, HookState::default()).await;
    queue.kill_one("acme.a").await;
    queue.kill_one("acme.a").await;
    let reported = HookState { watermark: queue.pending_events().await.newest, ..HookState::default() };
    queue.advance_hook(Some(HookState::default()), reported).await;

    queue.erase("acme").await;
    queue.kill_one("work").await;
    let incidents = queue.pending_events().await.incidents;
    assert_eq!(Vec::from_iter(incidents.iter().map(|incident| incident.job_type.as_str())), ["work"]);
}

#[test]
async fn a_wait_reports_an_erased_child_as_cancelled() {
    let queue = Queue::fresh();
    queue.sign_up("acme").await;
    let parent = queue.running().await;
    let ids = spawn(&queue, &parent, vec![job("acme.mail")]).await;
    suspend(&queue, &parent, &ids).await;

    queue.erase("acme").await;
    let woken = queue.claim(1).await.remove(0);
    assert_eq!(jobs(wait(&queue, &woken, &ids).await)[0]["status"], "cancelled");
}
