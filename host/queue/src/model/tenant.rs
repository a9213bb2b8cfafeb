//! Tenants: customers that each own the job types under one prefix.

use crate::{Digest, TenantName, Timestamp};

/// A customer, with its own job types and its own token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tenant {
    /// Its name, which is the prefix of its job types.
    pub name: TenantName,
    /// The name of its plan in the daemons' settings. The queue doesn't interpret it.
    pub plan: String,
    /// The SHA-256 of its token.
    pub token: Digest,
    /// Whether an operator has suspended it.
    pub is_suspended: bool,
    /// Whether its erasure has begun. It then can't be changed, and any daemon may finish the erasure.
    pub is_erasing: bool,
    /// When it was created.
    pub created_at: Timestamp,
}

/// A request to create a tenant. The fields are those of [`Tenant`].
#[derive(Clone, Debug)]
pub struct NewTenant {
    /// Its name.
    pub name: TenantName,
    /// The name of its plan.
    pub plan: String,
    /// The SHA-256 of its token.
    pub token: Digest,
    /// Whether it starts out suspended.
    pub is_suspended: bool,
}

/// The result of creating a tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TenantCreation {
    /// The tenant was added.
    Created(Tenant),
    /// Another tenant has the name. Nothing was written.
    Exists,
    /// The prefix is in use: a daemon has served a type or a pattern under it, or such a type has a deployment, a
    /// schedule or a waiting job. Nothing was written.
    Overlaps,
}

/// A change to a tenant. A field that is `None` keeps its value.
#[derive(Clone, Debug, Default)]
pub struct TenantUpdate {
    /// The name of its new plan.
    pub plan: Option<String>,
    /// The SHA-256 of its new token.
    pub token: Option<Digest>,
    /// Whether it is suspended.
    pub is_suspended: Option<bool>,
    /// Whether its erasure begins, which can't be undone.
    pub begins_erasure: bool,
}

/// The tenants that have changed since some revision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TenantChanges {
    /// The revision of the latest change, to pass to the next call.
    pub revision: u64,
    /// The tenants that were created or updated, or all of them if `is_complete` is set.
    pub tenants: Vec<Tenant>,
    /// Whether a tenant has been removed. Any tenant that isn't listed then no longer exists.
    pub is_complete: bool,
}
