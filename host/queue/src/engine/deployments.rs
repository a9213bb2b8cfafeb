//! [`Deployments`] for both databases.

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::fleet::{deployments, releases};
use crate::{
    CodeOwner, DeployedVersion, Deployment, Deployments, Digest, JobType, NewRelease, Release, ReleaseRefusal,
    StoreError, TypePattern, WriteContext,
};

#[async_trait]
impl<E: Engine> Deployments for E {
    async fn release(
        &self,
        context: &WriteContext,
        release: NewRelease,
    ) -> Result<Result<u64, ReleaseRefusal>, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| releases::store(tx, &release).await).await
    }

    async fn check_release(&self, release: NewRelease) -> Result<Result<(), ReleaseRefusal>, StoreError> {
        self.read(async move |tx| releases::check(tx, &release).await).await
    }

    async fn releases(&self, owner: CodeOwner, before: u64) -> Result<Vec<Release>, StoreError> {
        self.read(async move |tx| releases::page(tx, &owner, before).await).await
    }

    async fn versions_with_code(&self, owner: CodeOwner, code: Digest) -> Result<Vec<DeployedVersion>, StoreError> {
        self.read(async move |tx| deployments::with_code(tx, &owner, code).await).await
    }

    async fn undeploy(&self, context: &WriteContext, job_type: JobType, newest: Digest) -> Result<bool, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| deployments::undeploy(tx, &job_type, newest).await)
            .await
    }

    async fn deployments(&self, job_type: JobType) -> Result<Vec<Deployment>, StoreError> {
        self.read(async move |tx| deployments::of_type(tx, &job_type).await).await
    }

    async fn deployed_versions(&self, job_type: JobType) -> Result<Vec<DeployedVersion>, StoreError> {
        self.read(async move |tx| deployments::versions_of(tx, &job_type).await).await
    }

    async fn deployed_types(&self, pattern: TypePattern) -> Result<Vec<DeployedVersion>, StoreError> {
        self.read(async move |tx| deployments::newest(tx, &pattern).await).await
    }

    async fn newest_secrets(&self) -> Result<Option<(JobType, Vec<u8>)>, StoreError> {
        self.read(deployments::newest_secrets).await
    }

    async fn deployed_code(&self, job_type: JobType, digest: Digest) -> Result<Option<Vec<u8>>, StoreError> {
        self.read(async move |tx| deployments::code(tx, &job_type, digest).await).await
    }
}
