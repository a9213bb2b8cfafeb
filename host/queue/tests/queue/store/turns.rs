//! Tenants take turns in a claim, and the types of each share its limits.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::policy::limits::Gate;
use jobq_queue::{Claim, Claims, Due, NewJob, Quota, Turn, Turns, TypeLimits, WriteContext};

use super::limits::{max_running, rate};
use super::tenants::name;
use super::{DAY, HOUR, Queue, claim, job, job_type, next_in, receipt, want};

fn turn(served: u64, quota: Quota) -> Turn {
    Turn { served, slots: usize::MAX, quota, max_priority: 0 }
}

impl Queue {
    async fn add_copies(&self, job: impl Fn() -> NewJob, count: usize) {
        self.store.enqueue(WriteContext::local(), (0..count).map(|_| job()).collect()).await.unwrap();
    }

    async fn claim_by_turns(&self, types: &[&str], slots: usize, tenants: &[(&str, Turn)]) -> Claims {
        let wants = types.iter().map(|name| want(name, slots)).collect();
        let tenants = BTreeMap::from_iter(tenants.iter().map(|(tenant, turn)| (name(tenant), *turn)));
        let turns = Turns { tenants, operator_served: 2 };
        self.store.claim(Claim { wants, turns, ..claim("work", slots) }).await.unwrap()
    }
}

fn types(claims: &Claims) -> Vec<&str> {
    claims.jobs.iter().map(|job| job.job_type.as_str()).collect()
}

#[test]
async fn slots_go_to_whoever_was_served_longest_ago_whatever_the_due_times() {
    let queue = Queue::fresh();
    let long_ago = Due::At(queue.store.now().before(DAY));
    queue.add_copies(|| NewJob { due: long_ago, ..job("acme.a") }, 9).await;
    queue.add_copies(|| NewJob { due: long_ago, ..job("acme.b") }, 9).await;
    queue.add_copies(|| job("work"), 9).await;
    queue.add_copies(|| job("zeta.a"), 9).await;
    queue.add(NewJob { priority: 1, ..job("urgent") }).await;

    let acme = Turn { slots: 2, ..turn(3, Quota::default()) };
    let tenants = [("acme", acme), ("zeta", turn(1, Quota::default()))];
    let claims = queue.claim_by_turns(&["acme.a", "acme.b", "urgent", "work", "zeta.a"], 9, &tenants).await;
    let expected = ["urgent", "zeta.a", "acme.a", "work", "zeta.a", "acme.a", "work", "zeta.a", "work"];
    assert_eq!(types(&claims), expected);
}

#[test]
async fn a_priority_above_its_plan_only_orders_a_tenants_own_jobs() {
    let queue = Queue::fresh();
    queue.add(job("acme.a")).await;
    queue.add_copies(|| NewJob { priority: 9, ..job("acme.b") }, 2).await;
    queue.add_copies(|| job("zeta.a"), 2).await;
    let tenants = [("acme", turn(1, Quota::default())), ("zeta", turn(0, Quota::default()))];
    let claims = queue.claim_by_turns(&["acme.a", "acme.b", "zeta.a"], 9, &tenants).await;
    assert_eq!(types(&claims), ["zeta.a", "acme.b", "zeta.a", "acme.b", "acme.a"]);
}

#[test]
async fn the_types_of_a_tenant_share_a_rate_that_their_own_limits_cannot_refill() {
    let (queue, clock) = Queue::with_clock();
    let both = ["acme.a", "acme.b"];
    queue.add_copies(|| job("acme.a"), 2).await;
    queue.add_copies(|| job("acme.b"), 9).await;
    let plan = rate(3, 3 * HOUR, 3);
    let free = [("acme", turn(0, plan))];
    assert_eq!(types(&queue.claim_by_turns(&both, 9, &free).await), ["acme.a", "acme.a", "acme.b"]);

    for total in [rate(3, 3 * HOUR, 1), plan, Quota::default()] {
        let limits = TypeLimits { total, per_group: Quota::default() };
        queue.store.set_limits(WriteContext::local(), vec![(job_type("acme.b"), limits)]).await.unwrap();
        let claims = queue.claim_by_turns(&both, 9, &free).await;
        assert_eq!((claims.jobs.len(), next_in(&claims, "acme.b")), (0, Ok(Some(HOUR))));
    }
    let reopens = clock.now().after(HOUR);
    let gates = queue.store.tenant_gates([(name("acme"), plan), (name("zeta"), plan)].into()).await.unwrap();
    assert_eq!(gates, [(name("acme"), Gate::Closed(Some(reopens))), (name("zeta"), Gate::Open)].into());

    // A faster plan doesn't wait for what was used under the slower one.
    let second = Duration::from_secs(1);
    let paid = [("acme", turn(0, rate(1, second, 1)))];
    let gates = queue.store.tenant_gates([(name("acme"), paid[0].1.quota)].into()).await.unwrap();
    assert_eq!(gates[&name("acme")], Gate::Open);
    assert_eq!(next_in(&queue.claim_by_turns(&both, 9, &paid).await, "acme.b"), Ok(Some(second)));
    clock.set(clock.now().after(second));
    assert_eq!(types(&queue.claim_by_turns(&both, 9, &paid).await), ["acme.b"]);
}

#[test]
async fn the_types_of_a_tenant_share_max_running() {
    let queue = Queue::fresh();
    let all = ["acme.a", "acme.b", "zeta.a"];
    for name in all {
        queue.add_copies(|| job(name), 2).await;
    }
    let tenants = [("acme", turn(0, max_running(3))), ("zeta", turn(1, max_running(1)))];
    let claims = queue.claim_by_turns(&all, 9, &tenants).await;
    assert_eq!(types(&claims), ["acme.a", "zeta.a", "acme.a", "acme.b"]);
    assert!(queue.claim_by_turns(&all, 9, &tenants).await.jobs.is_empty());

    queue.store.complete(receipt(&claims.jobs[0]), "done".into(), vec![]).await.unwrap();
    assert_eq!(types(&queue.claim_by_turns(&all, 9, &tenants).await), ["acme.b"]);
}
