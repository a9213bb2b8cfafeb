//! [`Admin`] for both databases.

use std::time::Duration;

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::dispatch::types;
use crate::ops::lifecycle::{cancel, edit, retry};
use crate::sql::Tx;
use crate::{
    Admin, BulkResult, Cancelled, Cascade, Deleted, DropSteps, Edit, Edited, Id, JobRef, Pause, PauseScope, Payload,
    Retried, Status, StoreError, WriteContext,
};

#[async_trait]
impl<E: Engine> Admin for E {
    async fn cancel_with(&self, context: &WriteContext, id: &Id, cascade: Cascade) -> Result<Cancelled, StoreError> {
        let id = id.clone();
        self.write_for(context, BatchOrder::First, async move |tx| cancel::one(tx, &id, cascade).await).await
    }

    async fn retry(&self, context: &WriteContext, id: &Id, steps: DropSteps) -> Result<Retried, StoreError> {
        let id = id.clone();
        self.write_for(context, BatchOrder::First, async move |tx| retry::one(tx, &id, &steps).await).await
    }

    async fn retry_each(
        &self,
        context: &WriteContext,
        ids: Vec<Id>,
        steps: DropSteps,
    ) -> Result<Vec<Retried>, StoreError> {
        let order = BatchOrder::to_change(ids.len());
        self.write_for(context, order, async move |tx| retry::each(tx, &ids, &steps).await).await
    }

    async fn retry_with(
        &self,
        context: &WriteContext,
        id: &Id,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError> {
        let id = id.clone();
        self.write_for(context, BatchOrder::First, async move |tx| retry::with_payload(tx, &id, &steps, &payload).await)
            .await
    }

    async fn edit(&self, context: &WriteContext, id: &Id, edit: Edit) -> Result<Edited, StoreError> {
        let id = id.clone();
        self.write_for(context, BatchOrder::First, async move |tx| edit::edit(tx, &id, &edit).await).await
    }

    async fn cancel_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        cascade: Cascade,
    ) -> Result<BulkResult, StoreError> {
        let mut sum = BulkResult::default();
        for jobs in self.batches_to_change(jobs).await? {
            let order = BatchOrder::to_change(jobs.len());
            let from = from.clone();
            sum +=
                self.write_for(context, order, async move |tx| cancel::many(tx, &jobs, &from, cascade).await).await?;
        }
        Ok(sum)
    }

    async fn retry_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError> {
        let mut sum = BulkResult::default();
        for jobs in self.batches_to_change(jobs).await? {
            let order = BatchOrder::to_change(jobs.len());
            let from = from.clone();
            let steps = steps.clone();
            sum += self.write_for(context, order, async move |tx| retry::many(tx, &jobs, &from, &steps).await).await?;
        }
        Ok(sum)
    }

    async fn delete_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError> {
        self.delete_jobs(context, jobs, from).await
    }

    async fn erase_deleted(&self) {
        Engine::erase_deleted(self).await;
    }

    async fn pause(
        &self,
        context: &WriteContext,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError> {
        let pause = async move |tx: &dyn Tx| types::pause(tx, &scope, length, reason.as_deref()).await;
        self.write_for(context, BatchOrder::First, pause).await
    }

    async fn resume(&self, context: &WriteContext, scope: PauseScope) -> Result<Option<Pause>, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| types::resume(tx, &scope).await).await
    }
}
