//! Checks pauses and limits in the claim's transaction, so that they are exact across daemons.

use super::backend::Survey;
use super::running::Running;
use super::tenant_limits::TenantLimits;
use super::{rates, types};
use crate::policy::limits::{Gate, Usage};
use crate::sql::{Result, Tx};
use crate::{Claim, Exhausted, JobType, Quota, Timestamp, TypeLimits, TypeStates, Want};

/// The types that a claim asks for, divided into those that may take a job and those that may not.
#[derive(Default)]
pub(crate) struct Admission {
    /// The types that may take a job, with their limits if they have any. Each `Want` has been reduced to the number of
    /// jobs that those limits allow.
    pub(crate) open: Vec<(Want, Option<Limited>)>,
    /// The types that are paused, or whose tenant has reached its limits.
    pub(crate) closed: Vec<Exhausted>,
    /// The types that have reached their limits. The time is when the rate allows another start, or `None` if a running
    /// job has to end first.
    pub(crate) throttled: Vec<(JobType, Option<Timestamp>)>,
    /// All types that have limits and aren't paused.
    pub(crate) limited: Vec<JobType>,
    pub(crate) tenants: TenantLimits,
}

impl Admission {
    /// Checks each of the claim's types against its pause and limits. Usually no type has either, and then this runs no
    /// query.
    pub(crate) async fn read(tx: &dyn Tx, claim: &Claim, survey: Survey) -> Result<Self> {
        let wanted = claim.wants.iter().map(|want| &want.job_type);
        let states = if survey.has_type_states { types::states_of(tx, wanted).await? } else { TypeStates::default() };
        let mut running = Running::default();
        let tenants = TenantLimits::of_claim(tx, claim, &mut running).await?;
        let mut admission = Self { tenants, ..Self::default() };
        for want in claim.wants.iter().filter(|want| want.is_open(claim.slots)) {
            let job_type = &want.job_type;
            let limits = states.by_type.get(job_type.as_str()).map(|state| state.limits).unwrap_or_default();
            if let Some(pause) = states.pause_of(job_type.as_str()) {
                admission.closed.push(Exhausted::until(job_type, pause.until, tx.now(), false));
            } else if let Gate::Closed(until) = admission.tenants.gate(job_type, tx.now()) {
                // A worker wants a tenant's type only if it has had due jobs, so this doesn't look for one.
                admission.closed.push(Exhausted::until(job_type, until, tx.now(), until.is_some()));
            } else if limits.is_unlimited() {
                admission.open.push((want.clone(), None));
            } else {
                let limited = Limited::read(tx, job_type, limits, &mut running).await?;
                admission.add_limited(want, limited, claim.slots, tx.now());
            }
        }
        Ok(admission)
    }

    /// Adds a type that has limits to `open` or `throttled`, depending on how many jobs the limits allow. The type's
    /// jobs are never prefetched, because a job that is waiting for a slot would use up the limit without running.
    fn add_limited(&mut self, want: &Want, limited: Limited, free: usize, now: Timestamp) {
        self.limited.push(want.job_type.clone());
        let capacity = limited.limits.total.capacity(limited.usage, now);
        let want = Want { slots: want.slots.min(capacity), ahead: 0, ..want.clone() };
        if want.is_open(free) {
            self.open.push((want, Some(limited)));
        } else if let Gate::Closed(until) = limited.gate(now) {
            self.throttled.push((want.job_type, until));
        }
    }
}

/// A type's limits and their current usage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limited {
    pub(crate) limits: TypeLimits,
    usage: Usage,
    /// The value of [`Usage::arrival`] in the database, kept so that an unchanged value isn't written again. The
    /// arrival time is all that a rate limit stores: when the next job would start if starts were evenly spaced.
    stored_arrival: Option<i64>,
}

impl Limited {
    pub(super) async fn read(
        tx: &dyn Tx,
        job_type: &JobType,
        limits: TypeLimits,
        running: &mut Running,
    ) -> Result<Self> {
        let running = if limits.total.max_running.is_some() { running.of(tx, &job_type.into()).await? } else { 0 };
        let arrival = if limits.total.rate.is_some() { rates::of_type(tx, job_type).await? } else { None };
        Ok(Self { limits, usage: Usage { running, arrival, held_until: None }, stored_arrival: arrival })
    }

    pub(crate) fn gate(&self, now: Timestamp) -> Gate {
        self.limits.total.gate(self.usage, now)
    }

    /// Counts a newly leased job against the type's limits, in memory only.
    pub(crate) fn start(&mut self, now: Timestamp) {
        self.limits.total.start(&mut self.usage, now);
    }

    /// Stores the usage of the type's rate limit, if it has changed.
    pub(crate) async fn store(&self, tx: &dyn Tx, job_type: &JobType) -> Result<()> {
        if self.usage.arrival == self.stored_arrival {
            return Ok(());
        }
        rates::set(tx, job_type.as_str(), None, self.usage.arrival, self.stored_arrival.is_none()).await
    }
}

/// Returns the pauses and limits of all types, with their current usage.
pub(crate) async fn states(tx: &dyn Tx) -> Result<TypeStates> {
    let mut states = types::states(tx).await?;
    let mut running = Running::default();
    for (name, state) in &mut states.by_type {
        let Ok(job_type) = JobType::parse(name) else { continue };
        let Limited { usage, .. } = Limited::read(tx, &job_type, state.limits, &mut running).await?;
        let rate_only = Quota { max_running: None, ..state.limits.total };
        state.running = usage.running;
        if rate_only.rate.is_some() {
            state.starts_left = Some(rate_only.capacity(usage, tx.now()));
        }
    }
    Ok(states)
}
