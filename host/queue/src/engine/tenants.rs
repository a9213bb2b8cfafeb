//! [`Tenants`] for both databases.

use std::collections::BTreeMap;

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::dispatch::tenant_limits;
use crate::ops::query::select;
use crate::ops::tenants::{erase, rows};
use crate::policy::limits::Gate;
use crate::{
    Filter, JobRef, NewTenant, Quota, StoreError, Tenant, TenantChanges, TenantCreation, TenantName, TenantUpdate,
    Tenants,
};

/// The most jobs that one transaction of an erasure deletes.
const ERASED_JOBS: usize = 100;

#[async_trait]
impl<E: Engine> Tenants for E {
    async fn create_tenant(&self, tenant: NewTenant) -> Result<TenantCreation, StoreError> {
        self.write(BatchOrder::First, async move |tx| rows::create(tx, &tenant).await).await
    }

    async fn update_tenant(&self, name: TenantName, update: TenantUpdate) -> Result<Option<Tenant>, StoreError> {
        // The update waits for any transaction that is enqueuing the tenant's jobs.
        self.write(BatchOrder::Alone, async move |tx| rows::update(tx, &name, &update).await).await
    }

    async fn tenant_changes(&self, revision: u64) -> Result<TenantChanges, StoreError> {
        self.read(async move |tx| rows::changes(tx, revision).await).await
    }

    async fn tenant_gates(
        &self,
        quotas: BTreeMap<TenantName, Quota>,
    ) -> Result<BTreeMap<TenantName, Gate>, StoreError> {
        self.read(async move |tx| tenant_limits::gates(tx, quotas.clone()).await).await
    }

    async fn finish_erasure(&self, name: TenantName) -> Result<(), StoreError> {
        while erase_sources(self, name.clone()).await? {}
        // A running attempt can add follow-up jobs until its own job is deleted, so look again until none is left.
        loop {
            let filter = Filter { job_type: Some(name.types().to_string()), limit: usize::MAX, ..Filter::default() };
            let jobs = self.read(async move |tx| select::select(tx, &filter).await).await?.jobs;
            if jobs.is_empty() {
                break;
            }
            for batch in jobs.chunks(ERASED_JOBS) {
                if !erase_jobs(self, &name, batch.to_vec()).await? {
                    self.erase_deleted().await;
                    return Ok(());
                }
            }
        }
        self.write(BatchOrder::Alone, async move |tx| erase::rest(tx, &name).await).await?;
        self.erase_deleted().await;
        Ok(())
    }
}

async fn erase_sources(engine: &impl Engine, name: TenantName) -> Result<bool, StoreError> {
    let has_more = engine.write(BatchOrder::Alone, async move |tx| erase::sources(tx, &name).await).await?;
    engine.return_needed_room().await;
    Ok(has_more)
}

/// Deletes `jobs`, in as many transactions as they need. Returns `false` if the tenant isn't being erased.
async fn erase_jobs(engine: &impl Engine, name: &TenantName, mut jobs: Vec<JobRef>) -> Result<bool, StoreError> {
    while !jobs.is_empty() {
        let name = name.clone();
        let erased = engine.write(BatchOrder::Alone, async move |tx| erase::jobs(tx, &name, &jobs).await).await?;
        let Some(postponed) = erased else { return Ok(false) };
        jobs = postponed;
        engine.return_needed_room().await;
    }
    Ok(true)
}
