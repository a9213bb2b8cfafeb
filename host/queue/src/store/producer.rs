//! What applications call to add jobs.

use async_trait::async_trait;

use crate::{Enqueued, Id, Lease, NewJob, StoreError};

/// Adds jobs to the queue.
#[async_trait]
pub trait Producer: Send + Sync + 'static {
    /// Adds jobs, all or none. Results are in the same order.
    /// A job whose key is held by another is not added, unless it [replaces](NewJob::on_held_key) it; its result names the holder.
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;

    /// The job that holds `key`, unless it is the one with lease `except` and its key is free once it completes.
    async fn holder(&self, key: &str, except: Option<Lease>) -> Result<Option<Id>, StoreError>;
}
