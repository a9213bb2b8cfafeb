//! [`Producer`] for both databases.

use async_trait::async_trait;

use super::backend::Engine;
use crate::ops::lifecycle::holders;
use crate::{Enqueued, Id, JobType, Lease, NewJob, Producer, StoreError};

#[async_trait]
impl<E: Engine> Producer for E {
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        self.insert_jobs(jobs).await
    }

    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError> {
        let (job_type, key) = (job_type.clone(), key.to_owned());
        self.read(async move |tx| holders::of_key(tx, &job_type, &key, except.as_ref()).await).await
    }
}
