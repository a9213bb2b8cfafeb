//! The operations that operators use to change jobs and pause job types.

use std::time::Duration;

use async_trait::async_trait;

use crate::{
    BulkResult, Cancelled, Deleted, DropSteps, Edit, Edited, Id, JobRef, Pause, PauseScope, Payload, Retried, Status,
    StoreError, WriteContext,
};

/// The jobs that are cancelled together with a job. The same applies to each of them in turn. A job that another
/// unfinished job is waiting for is never among them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cascade {
    /// The unfinished jobs that the cancelled job's handler is waiting for, provided that the job that enqueued them
    /// was cancelled while it was waiting for them too.
    #[default]
    Awaited,
    /// The awaited jobs, and all unfinished jobs that the cancelled job's handler has enqueued.
    Children,
}

impl Cascade {
    /// Returns [`Children`](Self::Children) if `includes_children` is true.
    pub const fn of(includes_children: bool) -> Self {
        if includes_children { Self::Children } else { Self::Awaited }
    }
}

/// Changes jobs and job types on an operator's request.
#[async_trait]
pub trait Admin: Send + Sync + 'static {
    /// Cancels a pending, failed or running job.
    ///
    /// A running attempt ends and its lease becomes stale. The worker's final write still adds the guest's resource
    /// usage and logs to that attempt.
    ///
    /// The jobs that its handler is waiting for are cancelled too.
    async fn cancel(&self, context: &WriteContext, id: &Id) -> Result<Cancelled, StoreError> {
        self.cancel_with(context, id, Cascade::Awaited).await
    }

    /// Like [`cancel`](Self::cancel), but `cascade` says which other jobs are cancelled too.
    async fn cancel_with(&self, context: &WriteContext, id: &Id, cascade: Cascade) -> Result<Cancelled, StoreError>;

    /// Makes a failed, dead or cancelled job pending and due now, with at least one attempt left.
    ///
    /// `steps` are deleted in the same transaction.
    /// A failed step, or a wait that found a job dead or cancelled, may be
    /// [reopened](crate::policy::rerun::reopened).
    async fn retry(&self, context: &WriteContext, id: &Id, steps: DropSteps) -> Result<Retried, StoreError>;

    /// Like [`retry`](Self::retry), for several jobs in one transaction. If `ids` has both a parent and its child, the
    /// child therefore can't start before the parent has been retried.
    ///
    /// Returns the results in the order of `ids`.
    async fn retry_each(
        &self,
        context: &WriteContext,
        ids: Vec<Id>,
        steps: DropSteps,
    ) -> Result<Vec<Retried>, StoreError>;

    /// Like [`retry`](Self::retry), but also replaces the payload in the same transaction.
    async fn retry_with(
        &self,
        context: &WriteContext,
        id: &Id,
        steps: DropSteps,
        payload: Payload,
    ) -> Result<Retried, StoreError>;

    /// Changes the fields of a pending or failed job that are set in `edit`, and keeps the rest. If the job is
    /// asleep, a new due time also becomes the end of its next sleep.
    async fn edit(&self, context: &WriteContext, id: &Id, edit: Edit) -> Result<Edited, StoreError>;

    /// Cancels each job in `jobs` whose status is still in `from`, in one transaction. See [`cancel`](Self::cancel).
    async fn cancel_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        cascade: Cascade,
    ) -> Result<BulkResult, StoreError>;

    /// Retries each job in `jobs` whose status is still in `from`, in one transaction. See [`retry`](Self::retry).
    async fn retry_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
        steps: DropSteps,
    ) -> Result<BulkResult, StoreError>;

    /// Deletes each job in `jobs` whose status is in `from`, with its attempts, logs and steps, in one transaction.
    ///
    /// Running jobs are never deleted. Deleted data may remain on disk until [`erase_deleted`](Self::erase_deleted).
    async fn delete_many(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError>;

    /// Erases leftover data of deleted jobs from the database files. Gives up after a second if readers block it.
    async fn erase_deleted(&self);

    /// Stops all workers from claiming jobs in `scope`, for `length` or until [`resume`](Self::resume).
    ///
    /// Running attempts continue. If the scope is already paused for longer, nothing changes. Returns the pause that is
    /// now in effect.
    async fn pause(
        &self,
        context: &WriteContext,
        scope: PauseScope,
        length: Option<Duration>,
        reason: Option<String>,
    ) -> Result<Pause, StoreError>;

    /// Ends the pause of `scope` and returns it, or returns `None` if `scope` isn't paused.
    async fn resume(&self, context: &WriteContext, scope: PauseScope) -> Result<Option<Pause>, StoreError>;
}
