//! [`Deployments`] for both databases.

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::fleet::deployments;
use crate::{
    Deployed, DeployedVersion, Deployment, Deployments, Digest, JobType, NewDeployment, StoreError, TypePattern,
    WriteContext,
};

#[async_trait]
impl<E: Engine> Deployments for E {
    async fn deploy(&self, context: &WriteContext, deployment: NewDeployment) -> Result<Deployed, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| deployments::deploy(tx, &deployment).await).await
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
