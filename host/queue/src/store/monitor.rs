//! What status pages, metrics and health checks call.

use std::time::Duration;

use async_trait::async_trait;

use crate::{Activities, Counts, Overview, Storage, StoreError, TypeOverview, TypeStates};

/// Reads the state of the queue as a whole. Never writes.
#[async_trait]
pub trait Monitor: Send + Sync + 'static {
    /// How many jobs stand in each state.
    async fn counts(&self) -> Result<Counts, StoreError>;

    /// The number of jobs of each type and in each state. Reads the rows of dead jobs and only indexes for all others.
    async fn overview(&self) -> Result<Overview, StoreError>;

    /// The types of an [`overview`](Self::overview), without counting completed jobs, of which there may be millions.
    async fn backlog(&self) -> Result<Vec<TypeOverview>, StoreError> {
        Ok(self.overview().await?.types)
    }

    /// What keeps due jobs from running, by type. Reads all running jobs.
    async fn types(&self) -> Result<TypeStates, StoreError>;

    /// What happened on the queue since `last` before now, by whatever process.
    async fn activity(&self, last: Duration) -> Result<Activities, StoreError>;

    /// Whether any job is running, under whatever worker. Cheap.
    async fn has_running(&self) -> Result<bool, StoreError>;

    /// The number of waiting jobs that are not due and will be `within` this time. Reads every waiting job.
    async fn due_within(&self, within: Duration) -> Result<u64, StoreError>;

    /// A warning about the database for the operator, if there is one. Cheap.
    ///
    /// # Errors
    /// Fatal ones ([`StoreError::is_fatal`]), and the reason why the last write failed, until another one succeeds.
    async fn health(&self) -> Result<Option<String>, StoreError>;

    /// The size of the queue's files, what is free beside them, and how writes go. Cheap. A backend without files has none.
    async fn storage(&self) -> Result<Storage, StoreError> {
        Ok(Storage::default())
    }
}
