//! What applications call to add jobs.

use async_trait::async_trait;

use crate::{Enqueued, Id, JobType, Lease, NewJob, StoreError};

/// Adds jobs to the queue.
#[async_trait]
pub trait Producer: Send + Sync + 'static {
    /// Enqueues jobs atomically and returns one result per job, in input order.
    ///
    /// If a job's unique key is held within its type, the job is skipped unless it [replaces](NewJob::on_held_key) the holder.
    /// Its result contains the holder's id.
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;

    /// Returns the job of this type that holds `key`. Ignores the job leased as `except` if completing it would free the key.
    async fn holder(&self, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError>;
}
