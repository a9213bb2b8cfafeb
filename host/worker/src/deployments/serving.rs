//! A loaded version of a deployed type, and the check that it is still the newest.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Instant;

use jobq_queue::{DeployedVersion, Digest, JobType, Store, StoreError, Tenant};
use tokio::sync::Mutex;

use crate::handlers::Plugin;
use crate::{Handler, JobTypeOptions, JobTypes, LoadedDeployment};

/// The code, the settings and the secrets of one version. An attempt takes all of them from here, so it can't see a
/// mixture of versions.
pub(crate) struct Serving {
    pub(crate) job_type: JobType,
    pub(crate) digest: Digest,
    pub(crate) handler: Arc<dyn Handler>,
    /// The pool's options, with those of this version for its type.
    pub(crate) job_types: Arc<JobTypes>,
    pub(crate) basis: Basis,
    pub(crate) attempts: AtomicU64,
    last_check: Mutex<Check>,
}

/// The inputs from which a type was loaded. If one changes, the type must be loaded again.
#[derive(Clone)]
pub(crate) struct Basis {
    /// The digest of the type's newest version, or `None` if it isn't deployed.
    pub(super) newest: Option<Digest>,
    /// The pool's options, which hold the ceiling.
    pub(super) job_types: Arc<JobTypes>,
    /// The tenant that owns the type.
    pub(super) tenant: Option<Arc<Tenant>>,
}

impl Basis {
    /// Returns whether the pool's options, which are now `job_types`, and the tenant of `job_type` are still the same.
    pub(crate) fn is_current(&self, job_types: &Arc<JobTypes>, job_type: &JobType) -> bool {
        Arc::ptr_eq(&self.job_types, job_types) && self.tenant == job_types.resolve(job_type.as_str()).tenant()
    }
}

#[derive(Default)]
struct Check {
    /// When the latest read of the stored versions began.
    began: Option<Instant>,
    /// Whether that read found this version to be the newest.
    is_newest: bool,
}

impl Serving {
    pub(super) fn new(version: &DeployedVersion, loaded: LoadedDeployment, basis: Basis) -> Self {
        let DeployedVersion { job_type, digest, .. } = version.clone();
        let mut job_types = JobTypes::clone(&basis.job_types);
        job_types.set_deployment(job_type.clone(), loaded.options);
        let job_types = Arc::new(job_types);
        let handler = Arc::new(Plugin { sandbox: loaded.sandbox, version: loaded.version, digest });
        Self { job_type, digest, handler, job_types, basis, attempts: AtomicU64::new(0), last_check: Mutex::default() }
    }

    pub(crate) fn options(&self) -> &Arc<JobTypeOptions> {
        self.job_types.resolve(self.job_type.as_str()).options
    }

    /// Returns whether this is still the type's newest version.
    ///
    /// The stored versions are read after `claimed_at`. So a job that is enqueued after a deployment has returned never
    /// runs on an older version, whichever daemon claims it. The jobs of a claim share one read.
    pub(crate) async fn is_newest(&self, store: &dyn Store, claimed_at: Instant) -> Result<bool, StoreError> {
        let mut check = self.last_check.lock().await;
        if check.began.is_none_or(|began| began < claimed_at) {
            let began = Instant::now();
            let versions = store.deployed_versions(self.job_type.clone()).await?;
            let is_newest = versions.first().is_some_and(|newest| newest.digest == self.digest);
            *check = Check { began: Some(began), is_newest };
        }
        Ok(check.is_newest)
    }
}
