//! Which tenant owns a job type, and whether that tenant is in service under a pool's settings.

use std::ops::Bound;
use std::sync::Arc;

use jobq_queue::{Tenant, TenantName};
use thiserror::Error;

use crate::JobTypes;

/// Why a tenant's jobs don't start, and why it gets no new jobs, schedules or deployments.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Suspension {
    /// An operator has suspended it.
    #[error("the tenant `{0}` is suspended")]
    Requested(TenantName),
    /// Its erasure has begun.
    #[error("the tenant `{0}` is being erased")]
    Erasing(TenantName),
    /// The settings don't have its plan, which is named.
    #[error("the tenant `{0}` is suspended, because the settings have no plan `{1}`")]
    NoPlan(TenantName, String),
    /// The operator has added a table under its prefix, whose grants the tenant must not be able to use.
    #[error("the tenant `{0}` is suspended, because the settings have a table for one of its job types")]
    Overlap(TenantName),
}

impl Suspension {
    /// Returns the message, followed by what the operator can do.
    pub fn with_remedy(&self) -> String {
        match self {
            Self::Requested(name) => {
                format!("{self}; `PUT /v1/tenants/{name}` with `{{\"suspended\": false}}` resumes it")
            }
            Self::Erasing(_) => self.to_string(),
            Self::NoPlan(..) => format!("{self}; add that plan, or give the tenant another"),
            Self::Overlap(_) => format!("{self}; move that table to another prefix"),
        }
    }
}

impl JobTypes {
    /// Returns the tenant that owns `job_type`, which may be a pattern. A type with options of its own has none.
    pub fn tenant_of(&self, job_type: &str) -> Option<Arc<Tenant>> {
        let tenant = self.tenants.get(TenantName::owner_of(job_type)?)?;
        if self.by_type.contains_key(job_type) { None } else { Some(tenant) }
    }

    /// Returns why the tenant that owns `job_type` is suspended, if there is one and it is.
    pub fn suspension_of(&self, job_type: &str) -> Option<Suspension> {
        self.suspension(&*self.tenant_of(job_type)?)
    }

    /// Returns why `tenant` is suspended, if it is.
    pub fn suspension(&self, tenant: &Tenant) -> Option<Suspension> {
        let name = tenant.name.clone();
        if tenant.is_erasing {
            Some(Suspension::Erasing(name))
        } else if tenant.is_suspended {
            Some(Suspension::Requested(name))
        } else if !self.plans.contains_key(&tenant.plan) {
            Some(Suspension::NoPlan(name, tenant.plan.clone()))
        } else if self.table_under(&name).is_some() {
            Some(Suspension::Overlap(name))
        } else {
            None
        }
    }

    /// Returns a type or a pattern that has options of its own, and is under the prefix of the tenant `name`.
    pub fn table_under(&self, name: &TenantName) -> Option<&str> {
        let prefix = format!("{name}.");
        let from_prefix = (Bound::Included(prefix.as_str()), Bound::Unbounded);
        let job_type = self.by_type.range::<str, _>(from_prefix).map(|(name, _)| name.as_str()).next();
        let pattern = self.ceilings.range::<str, _>(from_prefix).map(|(name, _)| name.as_str()).next();
        job_type.into_iter().chain(pattern).find(|table| table.starts_with(&prefix))
    }
}
