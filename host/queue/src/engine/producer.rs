//! [`Producer`] for both databases.

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::lifecycle::{enqueue, holders, requests, signals};
use crate::{
    Delivery, Enqueued, Id, JobType, KeyedResponse, Lease, NewJob, Producer, Recipient, RequestKey, Signal, StoreError,
    WriteContext,
};

#[async_trait]
impl<E: Engine> Producer for E {
    async fn enqueue(&self, context: &WriteContext, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
        if context.required_tenants.is_empty() {
            return self.insert_jobs(context.lock_deadline, jobs).await;
        }
        let order = self.order_to_enqueue(jobs.len());
        self.write_for(context, order, async move |tx| enqueue::enqueue(tx, &jobs).await).await
    }

    async fn enqueue_once(
        &self,
        context: &WriteContext,
        request: RequestKey,
        jobs: Vec<NewJob>,
    ) -> Result<KeyedResponse, StoreError> {
        let order = self.order_to_enqueue(jobs.len());
        self.write_for(context, order, async move |tx| requests::enqueue(tx, request, &jobs).await).await
    }

    async fn replay(&self, request: RequestKey) -> Result<Option<KeyedResponse>, StoreError> {
        self.read(async move |tx| requests::find(tx, request).await).await
    }

    async fn signal(
        &self,
        context: &WriteContext,
        recipient: Recipient,
        signal: Signal,
    ) -> Result<Option<(Id, Delivery)>, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| signals::send(tx, &recipient, &signal).await).await
    }

    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError> {
        let job_type = job_type.clone();
        let key = key.to_owned();
        self.read(async move |tx| holders::of_key(tx, &job_type, &key, except.as_ref()).await).await
    }
}
