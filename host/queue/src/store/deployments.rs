//! The operations on handlers that are stored in the queue.

use async_trait::async_trait;

use crate::{
    Deployed, DeployedVersion, Deployment, Digest, JobType, NewDeployment, StoreError, TypePattern, WriteContext,
};

/// Stores the latest [`Deployment::KEPT`] versions of each deployed job type.
#[async_trait]
pub trait Deployments: Send + Sync + 'static {
    /// Stores a new version of a type, and deletes its oldest one if there are too many.
    async fn deploy(&self, context: &WriteContext, deployment: NewDeployment) -> Result<Deployed, StoreError>;

    /// Deletes all versions of a type, and the type's limits. Its jobs are kept. Returns `false`, and
    /// changes nothing, unless the type's newest version has the digest `newest`.
    async fn undeploy(&self, context: &WriteContext, job_type: JobType, newest: Digest) -> Result<bool, StoreError>;

    /// Returns the versions of a type, newest first.
    async fn deployments(&self, job_type: JobType) -> Result<Vec<Deployment>, StoreError>;

    /// Like [`deployments`](Self::deployments), but only returns what identifies each version. Cheap to call.
    async fn deployed_versions(&self, job_type: JobType) -> Result<Vec<DeployedVersion>, StoreError>;

    /// Returns the newest version of each deployed type that matches `pattern`, sorted by type.
    async fn deployed_types(&self, pattern: TypePattern) -> Result<Vec<DeployedVersion>, StoreError>;

    /// Returns the [sealed secrets](crate::DeploymentSpec::sealed_secrets) that were stored last, with their type.
    async fn newest_secrets(&self) -> Result<Option<(JobType, Vec<u8>)>, StoreError>;

    /// Returns the code of a version, or `None` if the version is no longer stored.
    async fn deployed_code(&self, job_type: JobType, digest: Digest) -> Result<Option<Vec<u8>>, StoreError>;
}
