//! The operations on tenants.

use std::collections::BTreeMap;

use async_trait::async_trait;

use crate::policy::limits::Gate;
use crate::{NewTenant, Quota, StoreError, Tenant, TenantChanges, TenantCreation, TenantName, TenantUpdate};

/// Stores the [`Tenant`]s of a queue.
#[async_trait]
pub trait Tenants: Send + Sync + 'static {
    /// Adds a tenant, unless its name or its prefix is taken.
    async fn create_tenant(&self, tenant: NewTenant) -> Result<TenantCreation, StoreError>;

    /// Changes a tenant, and returns it, or `None` if there is no such tenant. A tenant that is being erased is
    /// returned unchanged.
    async fn update_tenant(&self, name: TenantName, update: TenantUpdate) -> Result<Option<Tenant>, StoreError>;

    /// Returns what has changed after `revision`. The revision 0 is before the first tenant.
    async fn tenant_changes(&self, revision: u64) -> Result<TenantChanges, StoreError>;

    /// Returns whether another job of each tenant may start, given the `quotas` of their plans.
    async fn tenant_gates(&self, quotas: BTreeMap<TenantName, Quota>)
    -> Result<BTreeMap<TenantName, Gate>, StoreError>;

    /// Deletes everything that belongs to a tenant whose [erasure has begun](TenantUpdate::begins_erasure), and then
    /// the tenant. Only its usage and activity counts remain. Does nothing to any other tenant.
    ///
    /// This takes many short transactions. It can be called again after an error or a crash, and by several processes
    /// at once. Each call ends with [`erase_deleted`](crate::Admin::erase_deleted), even if another got there first.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if an application's foreign key or trigger protects one of the jobs.
    async fn finish_erasure(&self, name: TenantName) -> Result<(), StoreError>;
}
