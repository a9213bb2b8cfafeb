//! Signs up, changes and erases tenants. `docs/design/tenants.md` explains the design.

use std::sync::Arc;

use jobq_config::{Settings, shown};
use jobq_queue::{NewTenant, Store, StoreError, Tenant, TenantCreation, TenantName, TenantUpdate};
use jobq_sandbox::plugins::Registry;
use jobq_worker::Suspension;
use thiserror::Error;

/// The operator's access to the tenants of a queue. A change is in effect in this daemon when its method returns.
pub struct TenantAdmin<'a> {
    /// The store for writes.
    pub store: &'a dyn Store,
    /// The store for reads, which may be the same.
    pub reads: &'a dyn Store,
    /// The settings in effect, which hold the plans and the daemon's copy of the tenants.
    pub settings: Arc<Settings>,
    /// The operator's plugin files.
    pub plugins: &'a Registry,
}

/// Why a tenant wasn't created, changed or erased.
#[derive(Debug, Error)]
pub enum TenantError {
    /// There is no tenant with this name.
    #[error("there is no tenant `{0}`")]
    NotFound(TenantName),
    /// The settings don't have the plan.
    #[error("there is no plan `{}`", shown(plan))]
    NoPlan {
        /// The plan that was asked for.
        plan: String,
        /// The plans that the settings have.
        plans: Vec<String>,
    },
    /// The name of a new tenant is a prefix of the operator's job types. The text says of which.
    #[error("{0}")]
    NameTaken(String),
    /// The erasure would take the operator's own jobs with it. The text says which.
    #[error("{0}")]
    HasOperatorTypes(String),
    /// The tenant's erasure has begun.
    #[error("{}", Suspension::Erasing(.0.clone()))]
    Erasing(TenantName),
    /// A constraint or a trigger of the application keeps one of the tenant's jobs, for this reason.
    #[error("the database refuses to delete a job of the tenant `{0}`: {1}")]
    Undeletable(TenantName, String),
    /// The queue failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl TenantAdmin<'_> {
    /// Reads the changes to the tenants that were made before this call, through any daemon.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn refresh(&self) -> Result<(), StoreError> {
        self.settings.worker.job_types.tenants.refresh(self.reads).await
    }

    /// Returns the tenant `name` as it is now.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn find(&self, name: &TenantName) -> Result<Option<Arc<Tenant>>, StoreError> {
        self.refresh().await?;
        Ok(self.settings.worker.job_types.tenants.get(name.as_str()))
    }

    /// Creates a tenant, or returns `None` if it exists.
    ///
    /// # Errors
    ///
    /// Fails if its plan is unknown, or its name overlaps the operator's job types.
    pub async fn sign_up(&self, new: NewTenant) -> Result<Option<Tenant>, TenantError> {
        let name = new.name.clone();
        self.require_plan(&new.plan)?;
        if self.find(&name).await?.is_some() {
            return Ok(None);
        }
        if let Some(overlap) = self.overlap(&name) {
            return Err(TenantError::NameTaken(overlap));
        }

        match self.store.create_tenant(new).await? {
            TenantCreation::Created(tenant) => {
                self.publish().await;
                tracing::info!("the tenant `{name}` has signed up, with the plan `{}`", tenant.plan);
                Ok(Some(tenant))
            }
            TenantCreation::Exists => Ok(None),
            TenantCreation::Overlaps => {
                let cause = format!("the queue has used `{}`", name.types());
                Err(TenantError::NameTaken(describe_overlap(&name, &cause)))
            }
        }
    }

    /// Changes a tenant's plan, suspension or token, and returns the tenant.
    ///
    /// # Errors
    ///
    /// Fails if the tenant or the plan is unknown, or the tenant is being erased.
    pub async fn change(&self, name: &TenantName, change: TenantUpdate) -> Result<Tenant, TenantError> {
        if let Some(plan) = &change.plan {
            self.require_plan(plan)?;
        }
        let tenant = self.update(name, change).await?;
        if tenant.is_erasing {
            return Err(TenantError::Erasing(tenant.name));
        }
        Ok(tenant)
    }

    /// Erases a tenant, and returns once nothing but its usage is left. An erasure that fails after it has begun
    /// continues in the background.
    ///
    /// # Errors
    ///
    /// Fails if the tenant is unknown, the operator has a type under its name, or a job can't be deleted.
    pub async fn erase(&self, name: &TenantName) -> Result<(), TenantError> {
        if let Some(overlap) = self.overlap(name) {
            return Err(TenantError::HasOperatorTypes(overlap));
        }
        self.update(name, TenantUpdate { begins_erasure: true, ..TenantUpdate::default() }).await?;

        match self.store.finish_erasure(name.clone()).await {
            Err(StoreError::Refused(reason)) => return Err(TenantError::Undeletable(name.clone(), reason)),
            finished => finished?,
        }
        self.refresh().await?;
        tracing::info!("the tenant `{name}` has been erased");
        Ok(())
    }

    /// Describes what in this daemon's settings or plugin directory keeps `tenant` from working.
    pub fn problem(&self, tenant: &Tenant) -> Option<String> {
        match self.settings.worker.job_types.suspension(tenant) {
            Some(no_plan @ Suspension::NoPlan(..)) => Some(no_plan.with_remedy()),
            _ => self.overlap(&tenant.name),
        }
    }

    /// Describes a table or a plugin file that the operator has under the prefix of the tenant `name`.
    pub fn overlap(&self, name: &TenantName) -> Option<String> {
        let cause = match self.settings.worker.job_types.table_under(name) {
            Some(table) => format!("jobq.toml has a table for `{table}`"),
            None => format!("a plugin file serves `{}`", self.plugins.type_with_file_under(&format!("{name}."))?),
        };
        Some(describe_overlap(name, &cause))
    }

    async fn update(&self, name: &TenantName, update: TenantUpdate) -> Result<Tenant, TenantError> {
        let Some(tenant) = self.store.update_tenant(name.clone(), update).await? else {
            return Err(TenantError::NotFound(name.clone()));
        };
        self.publish().await;
        Ok(tenant)
    }

    /// Puts a stored change into effect in this daemon before the client hears of it. If that fails, the client must
    /// still get its token, and the daemon catches up like any other.
    async fn publish(&self) {
        _ = self.refresh().await;
    }

    fn require_plan(&self, plan: &str) -> Result<(), TenantError> {
        let plans: Vec<String> = self.settings.worker.job_types.plans().map(|(name, _)| name.to_owned()).collect();
        if plans.iter().any(|name| name == plan) {
            return Ok(());
        }
        Err(TenantError::NoPlan { plan: plan.to_owned(), plans })
    }
}

fn describe_overlap(name: &TenantName, cause: &str) -> String {
    format!("the name `{name}` overlaps the operator's job types: {cause}")
}
