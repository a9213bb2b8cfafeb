//! Tenants, their limits and their erasure.

use std::collections::BTreeMap;

use jobq_queue::policy::limits::{Gate, Usage};
use jobq_queue::{
    Cascade, Claim, CodeOwner, JobRef, NewTenant, Quota, Status, StoreError, Tenant, TenantChanges, TenantCreation,
    TenantName, TenantUpdate, Timestamp, Turns, WriteContext,
};

use crate::table::Table;

/// The tenants, each with the revision of its latest change.
#[derive(Clone, Debug, Default)]
pub(crate) struct TenantRows {
    rows: BTreeMap<TenantName, (Tenant, u64)>,
    revision: u64,
    /// The revision of the latest removal.
    removed: u64,
}

impl TenantRows {
    pub(crate) fn owner(&self, job_type: &str) -> Option<&TenantName> {
        self.rows.get_key_value(TenantName::owner_of(job_type)?).map(|(name, _)| name)
    }

    pub(crate) fn update(&mut self, name: &TenantName, update: TenantUpdate) -> Option<Tenant> {
        let (tenant, revision) = self.rows.get_mut(name)?;
        if !tenant.is_erasing {
            self.revision += 1;
            *revision = self.revision;
            tenant.plan = update.plan.unwrap_or_else(|| tenant.plan.clone());
            tenant.token = update.token.unwrap_or(tenant.token);
            tenant.is_suspended = update.is_suspended.unwrap_or(tenant.is_suspended);
            tenant.is_erasing = update.begins_erasure;
        }
        Some(tenant.clone())
    }

    pub(crate) fn changes(&self, since: u64) -> TenantChanges {
        let is_complete = self.revision < since || self.removed > since;
        let mut changed: Vec<_> = self.rows.values().filter(|(_, revision)| is_complete || *revision > since).collect();
        changed.sort_by_key(|(_, revision)| *revision);
        let tenants = changed.into_iter().map(|(tenant, _)| tenant.clone()).collect();
        TenantChanges { revision: self.revision, tenants, is_complete }
    }

    /// Fails unless `tenants` exist, and aren't being erased.
    pub(crate) fn require(&self, tenants: &[TenantName]) -> Result<(), StoreError> {
        for name in tenants {
            if self.rows.get(name).is_none_or(|(tenant, _)| tenant.is_erasing) {
                return Err(StoreError::Refused(format!("the tenant `{name}` has been erased")));
            }
        }
        Ok(())
    }
}

impl Table {
    pub(crate) fn create_tenant(&mut self, new: NewTenant, now: Timestamp) -> TenantCreation {
        let NewTenant { name, plan, token, is_suspended } = new;
        if self.tenants.rows.contains_key(&name) {
            return TenantCreation::Exists;
        }
        let types = name.types();
        if self.lifetimes.keys().any(|served| types.matches(served.as_str()))
            || !self.deployed_types(&types).is_empty()
            || self.schedules.values().any(|schedule| types.matches(&schedule.spec.job_type))
            || self.jobs().any(|job| job.status.is_waiting() && types.matches(&job.job_type))
        {
            return TenantCreation::Overlaps;
        }

        let tenant = Tenant { name: name.clone(), plan, token, is_suspended, is_erasing: false, created_at: now };
        self.tenants.revision += 1;
        self.tenants.rows.insert(name, (tenant.clone(), self.tenants.revision));
        TenantCreation::Created(tenant)
    }

    pub(crate) fn finish_erasure(&mut self, name: &TenantName, now: Timestamp) {
        if !self.tenants.rows.get(name).is_some_and(|(tenant, _)| tenant.is_erasing) {
            return;
        }
        let types = name.types();
        let jobs: Vec<JobRef> =
            self.jobs().filter(|job| types.matches(&job.job_type)).map(|job| job.reference).collect();
        self.cancel_many(&jobs, &[Status::Running], Cascade::Awaited, &WriteContext::local().author, now);
        for job in jobs {
            self.delete(job);
        }

        self.schedules.retain(|_, schedule| !types.matches(&schedule.spec.job_type));
        self.releases.retain(|owner, _| !matches!(owner, CodeOwner::Tenant(tenant) if tenant.types() == types));
        self.deployed.retain(|job_type, _| !types.matches(job_type.as_str()));
        self.versions.retain(|job_type, _| !types.matches(job_type.as_str()));
        self.pauses.retain(|job_type, _| !types.matches(job_type));
        self.limits.retain(|job_type, _| !types.matches(job_type));
        self.lifetimes.retain(|job_type, _| !types.matches(job_type.as_str()));
        self.arrivals.retain(|(job_type, _), _| !types.matches(job_type));
        self.holds.retain(|(job_type, _), _| !types.matches(job_type));
        self.incidents.all.retain(|incident| !types.matches(&incident.job_type));

        self.tenants.rows.remove(name);
        self.tenants.revision += 1;
        self.tenants.removed = self.tenants.revision;
    }

    pub(crate) fn tenant_gate(&self, name: &TenantName, quota: Quota, now: Timestamp) -> Gate {
        let usage = self.tenant_usage(name);
        let is_of_slower_plan = quota.rate.is_some_and(|rate| usage.arrival > Some(rate.latest_arrival(now)));
        if is_of_slower_plan { Gate::Open } else { quota.gate(usage, now) }
    }

    /// Returns the turns of `claim`, with no more slots for each tenant than its limits allow.
    pub(crate) fn restricted_turns(&mut self, claim: &Claim, now: Timestamp) -> Turns {
        let mut turns = claim.turns.clone();
        for (name, turn) in &mut turns.tenants {
            if let Some(rate) = turn.quota.rate
                && let Some(stored) = self.arrivals.get_mut(&(name.types().to_string(), None))
                && stored.0 > rate.latest_arrival(now)
            {
                *stored = (rate.latest_arrival(now), now);
            }
            turn.slots = turn.slots.min(turn.quota.capacity(self.tenant_usage(name), now));
        }
        turns
    }

    /// Counts a newly leased job against the rate limit of its tenant.
    pub(crate) fn count_tenant_start(&mut self, name: &TenantName, quota: Quota, now: Timestamp) {
        let mut usage = self.tenant_usage(name);
        quota.start(&mut usage, now);
        if let Some(arrival) = usage.arrival {
            self.arrivals.insert((name.types().to_string(), None), (arrival, now));
        }
    }

    fn tenant_usage(&self, name: &TenantName) -> Usage {
        let types = name.types();
        let running = self.running().filter(|job| types.matches(&job.job_type)).count();
        Usage { running, ..self.usage(types.as_str(), None) }
    }
}
