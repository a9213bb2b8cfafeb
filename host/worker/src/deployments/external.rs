//! The options of the deployed types that external workers run.
//!
//! As in the sandbox, a claim uses the version that was loaded last, and then checks with the queue that it is
//! still the newest.

use crate::Handlers;
use jobq_queue::Store;
use std::collections::HashMap;
use std::sync::Arc;

use jobq_queue::{Claimed, Digest, JobType, StoreError, WriteContext};
use parking_lot::Mutex;

use crate::{HandlerSource, JobTypeOptions, JobTypes};

/// The external types that workers have asked for.
#[derive(Default)]
pub(crate) struct ExternalDeployments(Mutex<HashMap<JobType, Arc<ExternalVersion>>>);

/// One version of a deployed type that has no code.
pub struct ExternalVersion {
    pub(crate) job_type: JobType,
    digest: Digest,
    pub(crate) options: JobTypeOptions,
    /// The pool's options, which hold the ceiling.
    job_types: Arc<JobTypes>,
}

/// What a type is deployed as.
pub enum DeployedAs {
    /// External workers run its jobs.
    External(Arc<ExternalVersion>),
    /// It is external, but the current ceiling doesn't allow its settings, for this reason.
    Unusable(String),
    /// It has code, which the daemons run.
    Sandboxed,
    /// The type isn't deployed, or a file or a table overrides its deployment.
    Nothing,
}

impl ExternalDeployments {
    /// Looks up a type. If it is external, its limits are in the queue when this returns.
    pub(crate) async fn find(
        &self,
        store: &dyn Store,
        handlers: &dyn Handlers,
        job_types: Arc<JobTypes>,
        job_type: &JobType,
    ) -> Result<DeployedAs, StoreError> {
        let handler = job_types.resolve(job_type.as_str()).handler(handlers);
        let loader = if handler == HandlerSource::Deployment { handlers.deployment_loader() } else { None };
        let Some(loader) = loader else { return Ok(DeployedAs::Nothing) };
        if let Some(loaded) = self.0.lock().get(job_type).filter(|loaded| Arc::ptr_eq(&loaded.job_types, &job_types)) {
            return Ok(DeployedAs::External(loaded.clone()));
        }

        let deployments = store.deployments(job_type.clone()).await?;
        let Some(newest) = deployments.first() else { return Ok(DeployedAs::Nothing) };
        if newest.spec.has_code() {
            return Ok(DeployedAs::Sandboxed);
        }
        let options = match loader.external_options(newest) {
            Ok(options) => options,
            Err(reason) => return Ok(DeployedAs::Unusable(reason)),
        };
        // The release has stored the limits, but the ceiling may have changed since.
        if store.types().await?.by_type.get(job_type.as_str()).map(|state| state.limits).unwrap_or_default()
            != options.queue_limits
        {
            store.set_limits(WriteContext::local(), vec![(job_type.clone(), options.queue_limits)]).await?;
        }
        let digest = newest.spec.digest;
        let loaded = Arc::new(ExternalVersion { job_type: job_type.clone(), digest, options, job_types });
        self.0.lock().insert(job_type.clone(), loaded.clone());
        Ok(DeployedAs::External(loaded))
    }

    /// Returns the types of `claimed` jobs whose version among `used` has been replaced, and forgets those versions.
    pub(crate) async fn replaced(
        &self,
        store: &dyn Store,
        used: &[Arc<ExternalVersion>],
        claimed: &[Claimed],
    ) -> Result<Vec<JobType>, StoreError> {
        let mut replaced = Vec::new();
        for version in used.iter().filter(|version| claimed.iter().any(|job| job.job_type == version.job_type)) {
            let stored = store.deployed_versions(version.job_type.clone()).await?;
            if stored.first().is_none_or(|newest| newest.digest != version.digest) {
                self.forget(&version.job_type);
                replaced.push(version.job_type.clone());
            }
        }
        Ok(replaced)
    }

    pub(crate) fn forget(&self, job_type: &JobType) {
        self.0.lock().remove(job_type);
    }
}
