//! The operations that applications use to add jobs.

use async_trait::async_trait;

use crate::{
    Delivery, Enqueued, Id, JobType, KeyedResponse, Lease, NewJob, Recipient, RequestKey, Signal, StoreError,
    WriteContext,
};

/// Adds jobs to the queue.
#[async_trait]
pub trait Producer: Send + Sync + 'static {
    /// Enqueues jobs atomically and returns one result per job, in input order.
    ///
    /// A job is a duplicate if another job of its type holds its unique key. A duplicate is skipped, unless it
    /// [replaces](NewJob::on_duplicate) the holder, and its result contains the holder's id.
    async fn enqueue(&self, context: &WriteContext, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;

    /// Like [`enqueue`](Self::enqueue), but at most once for each key within [`RequestKey::RETENTION`].
    ///
    /// A request that fails doesn't use up its key.
    async fn enqueue_once(
        &self,
        context: &WriteContext,
        request: RequestKey,
        jobs: Vec<NewJob>,
    ) -> Result<KeyedResponse, StoreError>;

    /// Returns the response that [`enqueue_once`](Self::enqueue_once) would give, or `None` if the key is unused.
    async fn replay(&self, request: RequestKey) -> Result<Option<KeyedResponse>, StoreError>;

    /// Sends a signal, and wakes the job if it is waiting for it.
    ///
    /// Returns the job's id and what became of the signal, or `None` if there is no such job.
    async fn signal(
        &self,
        context: &WriteContext,
        recipient: Recipient,
        signal: Signal,
    ) -> Result<Option<(Id, Delivery)>, StoreError>;

    /// Returns the id of the job of this type that holds the unique key `key`, or of its
    /// [successor](crate::policy::key) if it has one.
    ///
    /// The job that is leased as `except` is ignored if completing it would free the key. This lets a handler enqueue a
    /// follow-up job with its own key.
    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError>;
}
