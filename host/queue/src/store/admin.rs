//! What operators call to intervene.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::{
    BulkResult, Cancelled, Deleted, DropSteps, Edit, Edited, Id, JobRef, Pause, PauseScope, Payload, Retried,
    RetryPolicies, Status, StoreError,
};

/// Changes jobs and job types on an operator's request.
#[async_trait]
pub trait Admin: Send + Sync + 'static {
    /// pending, failed or running → cancelled. Ends a running attempt; its lease is stale from then on. The verb that ends its
    /// guest later adds to the attempt what the guest has used and logged.
    async fn cancel(&self, id: &Id) -> Result<Cancelled, StoreError>;

    /// failed, dead or cancelled → pending, due now, with at least one more attempt. `policies` have the limit for
    /// jobs without one of their own. Deletes `steps` in the same transaction.
    async fn retry(&self, id: &Id, policies: Arc<RetryPolicies>, steps: DropSteps) -> Result<Retried, StoreError>;

    /// [`retry`](Self::retry) with another payload, in one transaction.
    async fn retry_with(
        &self,
        id: &Id,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError>;

    /// Gives a pending or failed job new values.
    async fn edit(&self, id: &Id, edit: Edit) -> Result<Edited, StoreError>;

    /// [`cancel`](Self::cancel) for every job of `jobs` that is still in one of the states `from`, in one transaction.
    async fn cancel_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<BulkResult, StoreError>;

    /// [`retry`](Self::retry) for every job of `jobs` that is still in one of the states `from`, in one transaction.
    async fn retry_many(
        &self,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        policies: Arc<RetryPolicies>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError>;

    /// Deletes every job of `jobs` that is in one of the states `from`, with its attempts, logs and steps, in one transaction. Running
    /// jobs are never deleted. Their text may remain in the files of the database until [`erase_deleted`](Self::erase_deleted).
    async fn delete_many(&self, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<Deleted, StoreError>;

    /// Erases the text of deleted jobs where it may remain beside the table. Gives up after a second if other programs read.
    async fn erase_deleted(&self);

    /// Pauses a type or all types, for `length` or until [`resume`](Self::resume): no job of them is claimed, by whatever
    /// worker. Running attempts go on. Replaces an earlier pause.
    async fn pause(
        &self,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError>;

    /// Ends a pause, and returns it; `None` if there is none.
    async fn resume(&self, scope: PauseScope) -> Result<Option<Pause>, StoreError>;
}
