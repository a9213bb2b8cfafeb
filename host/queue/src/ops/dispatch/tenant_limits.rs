//! The concurrency and rate limits that all of a tenant's types share.
//!
//! The limits are those of the tenant's plan, and come with the claim. The usage of the rate is stored under the
//! tenant's pattern, so nothing that happens to one of its types resets it.

use std::collections::BTreeMap;

use super::rates;
use super::running::Running;
use crate::policy::limits::{Gate, Usage};
use crate::sql::{Result, Tx};
use crate::{Claim, Claimed, JobType, Quota, TenantName, Timestamp, Turns};

/// The tenants that have limits, among those of a claim.
#[derive(Default)]
pub(crate) struct TenantLimits(BTreeMap<TenantName, Limited>);

struct Limited {
    quota: Quota,
    usage: Usage,
    stored_arrival: Option<i64>,
}

impl TenantLimits {
    /// Reads the usage of the tenants whose types `claim` wants.
    pub(super) async fn of_claim(tx: &dyn Tx, claim: &Claim, running: &mut Running) -> Result<Self> {
        let mut quotas = BTreeMap::new();
        for want in &claim.wants {
            if let Some((name, turn)) = claim.turns.of(want.job_type.as_str())
                && turn.quota != Quota::default()
            {
                quotas.insert(name.clone(), turn.quota);
            }
        }
        Self::read(tx, quotas, running).await
    }

    async fn read(tx: &dyn Tx, quotas: BTreeMap<TenantName, Quota>, running: &mut Running) -> Result<Self> {
        let mut limits = Self::default();
        if quotas.is_empty() {
            return Ok(limits);
        }
        let patterns: Vec<String> = quotas.keys().map(|name| name.types().to_string()).collect();
        let arrivals = rates::of_each(tx, &patterns).await?;
        for (name, quota) in quotas {
            let types = name.types();
            let running = if quota.max_running.is_some() { running.of(tx, &types).await? } else { 0 };
            let stored_arrival = arrivals.get(types.as_str()).copied();
            // After a change to a faster plan, the stored time may be too far ahead for the new rate.
            let latest = quota.rate.map_or(i64::MAX, |rate| rate.latest_arrival(tx.now()));
            let usage = Usage { running, arrival: stored_arrival.map(|arrival| arrival.min(latest)), held_until: None };
            limits.0.insert(name, Limited { quota, usage, stored_arrival });
        }
        Ok(limits)
    }

    /// Returns `turns`, with no more slots for each tenant than its limits allow.
    pub(super) fn restrict(&self, mut turns: Turns, now: Timestamp) -> Turns {
        for (name, turn) in &mut turns.tenants {
            if let Some(Limited { quota, usage, .. }) = self.0.get(name) {
                turn.slots = turn.slots.min(quota.capacity(*usage, now));
            }
        }
        turns
    }

    /// Returns whether the limits of the tenant that owns `job_type`, if any does, let another job start.
    pub(super) fn gate(&self, job_type: &JobType, now: Timestamp) -> Gate {
        let limited = TenantName::owner_of(job_type.as_str()).and_then(|name| self.0.get(name));
        limited.map_or(Gate::Open, |limited| limited.quota.gate(limited.usage, now))
    }

    /// Returns whether [`record_starts`](Self::record_starts) has something to write even if no job is leased.
    pub(super) fn has_unstored_usage(&self) -> bool {
        self.0.values().any(|limited| limited.usage.arrival != limited.stored_arrival)
    }

    /// Counts the `leased` jobs against the limits of their tenants.
    pub(super) async fn record_starts(&mut self, tx: &dyn Tx, leased: &[Claimed]) -> Result<()> {
        for job in leased {
            if let Some(limited) = TenantName::owner_of(job.job_type.as_str()).and_then(|name| self.0.get_mut(name)) {
                limited.quota.start(&mut limited.usage, tx.now());
            }
        }
        for (name, Limited { usage, stored_arrival, .. }) in &self.0 {
            if usage.arrival != *stored_arrival {
                rates::set(tx, name.types().as_str(), None, usage.arrival, stored_arrival.is_none()).await?;
            }
        }
        Ok(())
    }
}

/// Returns whether the `quotas` let another job of each tenant start.
pub(crate) async fn gates(tx: &dyn Tx, quotas: BTreeMap<TenantName, Quota>) -> Result<BTreeMap<TenantName, Gate>> {
    let TenantLimits(limits) = TenantLimits::read(tx, quotas, &mut Running::default()).await?;
    let mut gates = BTreeMap::new();
    for (name, Limited { quota, usage, stored_arrival }) in limits {
        // The wait under a faster plan begins only once a claim has stored it, so nothing may keep that claim away.
        let gate = if usage.arrival == stored_arrival { quota.gate(usage, tx.now()) } else { Gate::Open };
        gates.insert(name, gate);
    }
    Ok(gates)
}
