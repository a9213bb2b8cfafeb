//! The operations that status pages, metrics and health checks use.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;

use crate::{
    Activities, Counts, Outlook, Overview, Storage, StoreError, Timestamp, TypeOverview, TypePattern, TypeStates,
    Usage, WaitingTypes,
};

/// Reads the state of the queue as a whole. Never writes.
#[async_trait]
pub trait Monitor: Send + Sync + 'static {
    /// Counts jobs by status.
    async fn counts(&self) -> Result<Counts, StoreError>;

    /// Counts jobs by type and status. Reads the rows of dead jobs, and only indexes for the rest.
    async fn overview(&self) -> Result<Overview, StoreError>;

    /// Returns the per-type part of an [`overview`](Self::overview), without the cost of counting completed jobs.
    async fn backlog(&self) -> Result<Vec<TypeOverview>, StoreError> {
        Ok(self.overview().await?.types)
    }

    /// Returns the pauses and limits of each type. Reads all running jobs.
    async fn types(&self) -> Result<TypeStates, StoreError>;

    /// Returns the activity of all processes over the `last` period.
    async fn activity(&self, last: Duration) -> Result<Activities, StoreError>;

    /// Returns what the types that match `pattern` have consumed on the day that contains `day`, sorted by type.
    async fn usage(&self, day: Timestamp, pattern: TypePattern) -> Result<Vec<Usage>, StoreError>;

    /// Returns the types that have waiting jobs. The cost depends on the number of those types, not on their jobs.
    async fn waiting_types(&self) -> Result<WaitingTypes, StoreError>;

    /// Counts the pending and failed jobs whose type matches `pattern`, up to `limit`.
    async fn count_waiting(&self, pattern: TypePattern, limit: u64) -> Result<u64, StoreError>;

    /// Returns the types that match `pattern` and have a pending or failed job, even if it is blocked by a parent. The
    /// cost depends on the number of those types, not on their jobs.
    async fn types_with_waiting_jobs(&self, pattern: TypePattern) -> Result<BTreeSet<String>, StoreError>;

    /// Returns whether any job is running or has a deadline. Cheap to call.
    async fn outlook(&self) -> Result<Outlook, StoreError>;

    /// Counts the jobs that aren't due yet but will be `within` this time. Reads every waiting job.
    async fn due_within(&self, within: Duration) -> Result<u64, StoreError>;

    /// Returns a warning about the database for the operator, if there is one. Cheap to call.
    ///
    /// # Errors
    ///
    /// Returns any [fatal error](StoreError::is_fatal), or the error of the most recent write if it failed.
    async fn health(&self) -> Result<Option<String>, StoreError>;

    /// Returns the queue's size, the free disk space and write latencies, where the backend has them. Cheap to call.
    async fn storage(&self) -> Result<Storage, StoreError> {
        Ok(Storage::default())
    }
}
