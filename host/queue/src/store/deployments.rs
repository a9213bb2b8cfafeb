//! The operations on handlers that are stored in the queue.

use async_trait::async_trait;

use crate::{
    CodeOwner, DeployedVersion, Deployment, Digest, JobType, NewRelease, Release, ReleaseRefusal, StoreError,
    TypePattern, WriteContext,
};

/// Stores the latest [`Deployment::KEPT`] versions of each deployed job type.
#[async_trait]
pub trait Deployments: Send + Sync + 'static {
    /// Stores a release in one transaction, and returns its number. Versions and releases beyond those that are kept
    /// are deleted, and so is code that no version uses any more. If the release is refused, nothing is written.
    async fn release(
        &self,
        context: &WriteContext,
        release: NewRelease,
    ) -> Result<Result<u64, ReleaseRefusal>, StoreError>;

    /// Returns whether [`release`](Self::release) would be refused now.
    async fn check_release(&self, release: NewRelease) -> Result<Result<(), ReleaseRefusal>, StoreError>;

    /// Returns up to [`Release::KEPT`](crate::Release::KEPT) of the owner's releases whose number is below `before`,
    /// newest first.
    async fn releases(&self, owner: CodeOwner, before: u64) -> Result<Vec<Release>, StoreError>;

    /// Returns the stored versions of the owner's types whose code has the SHA-256 `code`.
    async fn versions_with_code(&self, owner: CodeOwner, code: Digest) -> Result<Vec<DeployedVersion>, StoreError>;

    /// Deletes all versions of a type, its limits, and the code that no other type uses. Its jobs are kept. Returns
    /// `false`, and changes nothing, unless the type's newest version has the digest `newest`.
    async fn undeploy(&self, context: &WriteContext, job_type: JobType, newest: Digest) -> Result<bool, StoreError>;

    /// Returns the versions of a type, newest first.
    async fn deployments(&self, job_type: JobType) -> Result<Vec<Deployment>, StoreError>;

    /// Like [`deployments`](Self::deployments), but only returns what identifies each version. Cheap to call.
    async fn deployed_versions(&self, job_type: JobType) -> Result<Vec<DeployedVersion>, StoreError>;

    /// Returns the newest version of each deployed type that matches `pattern`, sorted by type.
    async fn deployed_types(&self, pattern: TypePattern) -> Result<Vec<DeployedVersion>, StoreError>;

    /// Returns the [sealed secrets](crate::DeploymentSpec::sealed_secrets) that were stored last, with their type.
    async fn newest_secrets(&self) -> Result<Option<(JobType, Vec<u8>)>, StoreError>;

    /// Returns the code of a version, or `None` if the version has none or is no longer stored.
    async fn deployed_code(&self, job_type: JobType, digest: Digest) -> Result<Option<Vec<u8>>, StoreError>;
}
