//! Decides whether a type that matches a pattern may get more jobs.

use std::sync::Arc;

use jobq_queue::{JobType, Retention, StoreError};
use thiserror::Error;

use crate::authorization::{Denial, DiskSpace};
use crate::backlog::Room;
use crate::state::PoolState;

/// A pool's view of the deployed types, for code that enqueues or deploys. Cheap to clone.
#[derive(Clone)]
pub struct DeploymentGate(pub(crate) Arc<PoolState>);

/// Why jobs weren't admitted.
#[derive(Debug, Error)]
pub enum GateError {
    /// The type isn't deployed, or its pattern has too many waiting jobs.
    #[error(transparent)]
    Denied(#[from] Denial),
    /// The queue couldn't be read.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl DeploymentGate {
    /// Returns a recent measurement of the database's disk, if the backend can measure it.
    pub async fn disk(&self) -> Option<DiskSpace> {
        let reserve = self.0.job_types.load().defaults().limits.disk_reserve;
        self.0.follow_ups.disk(&*self.0.store, reserve).await
    }

    /// Returns the retention that the queue applies to `job_type`, or `None` while the pool is starting.
    pub fn retention(&self, job_type: &JobType) -> Option<Retention> {
        self.0.shared.written.borrow().as_ref().map(|written| written.retention.of(job_type.as_str()))
    }

    /// Returns whether `job_type` exists: it has a table in the settings, a plugin file or a deployment.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn is_known(&self, job_type: &JobType) -> Result<bool, StoreError> {
        let pool = &self.0;
        let handler = pool.job_types.load().resolve(job_type.as_str()).handler(&*pool.handlers);
        if handler.is_declared() || pool.deployed.serving(job_type.as_str()).is_some() {
            return Ok(true);
        }
        Ok(!pool.store.deployed_versions(job_type.clone()).await?.is_empty())
    }

    /// Checks that a type which matches a pattern has a handler. This keeps a customer from filling the queue's indexes
    /// and statistics with made-up names.
    ///
    /// # Errors
    ///
    /// Returns [`Denial::NotDeployed`], or the store's error.
    pub async fn require_handler(&self, job_type: &JobType) -> Result<(), GateError> {
        let has_ceiling = self.0.job_types.load().resolve(job_type.as_str()).ceiling().is_some();
        if has_ceiling && !self.is_known(job_type).await? {
            return Err(Denial::NotDeployed(job_type.clone()).into());
        }
        Ok(())
    }

    /// Reserves room for `jobs` new jobs under the `max_pending` of their ceiling, if they have one. `name` is their
    /// type, or a pattern that they all match.
    ///
    /// # Errors
    ///
    /// Returns [`Denial::PatternFull`], or the store's error.
    pub async fn reserve(&self, name: &str, jobs: u64) -> Result<Option<Room>, GateError> {
        let pool = &self.0;
        let job_types = pool.job_types.load_full();
        let Some((pattern, ceiling)) = job_types.resolve(name).ceiling() else { return Ok(None) };
        match pool.backlogs.of(&pattern).reserve(&*pool.store, jobs, ceiling.max_pending).await? {
            Some(room) => Ok(Some(room)),
            None => Err(Denial::PatternFull { pattern, max: ceiling.max_pending }.into()),
        }
    }

    /// Tells the pool that a type has been deployed or deleted. The pool would also notice that by itself, before the
    /// type's next attempt.
    pub fn changed(&self, job_type: &JobType) {
        self.0.deployed.outdate(job_type);
    }
}
