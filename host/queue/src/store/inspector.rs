//! What the command line, the HTTP API and the dashboard call to look up jobs.

use std::time::Duration;

use async_trait::async_trait;

use crate::{
    AttemptRecord, ChangeCursor, Filter, Id, Job, JobSummary, LogLine, ManualChange, Obstacle, Page, Relatives,
    Resolved, Selected, StepRecord, StoreError,
};

/// Reads jobs and their history. Never writes.
#[async_trait]
pub trait Inspector: Send + Sync + 'static {
    /// The job whose id this is or, from [`Resolved::MIN_PREFIX`] characters on, the only job whose id begins with it.
    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError>;

    /// One job.
    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError>;

    /// A page of jobs from one snapshot. A long list takes several calls, each with the position that the previous one
    /// returned, and sees changes between them.
    ///
    /// Like [`find`](Self::find), [`history`](Self::history) and [`overview`](crate::Monitor::overview), it shows a leased job as
    /// pending if its guest has provably not started: a worker has claimed it ahead of a free slot. `lease_until` is set.
    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError>;

    /// Like [`list`](Self::list), without payloads and results.
    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError>;

    /// The number of jobs that match `filter`, whatever its limit, at most `limit`.
    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError>;

    /// The jobs that match `filter` now, for a bulk verb. Takes those first that ended or are due first, and compares every job
    /// with the filter, in one snapshot.
    async fn select(&self, filter: Filter) -> Result<Selected, StoreError>;

    /// The last 100 attempts of a job that have ended, oldest first.
    async fn attempts(&self, id: &Id) -> Result<Vec<AttemptRecord>, StoreError>;

    /// One job and its [`attempts`](Self::attempts), from one snapshot.
    async fn history(&self, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>, StoreError>;

    /// The steps of a job, in the order in which they were first begun.
    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError>;

    /// The last 100 changes of a job by hand, oldest first: every retry, cancellation and edit.
    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError>;

    /// The jobs that a job waits for, and those that wait for it.
    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError>;

    /// The log lines of a job's attempts, in order, after the first `skip`.
    async fn logs(&self, id: &Id, skip: usize) -> Result<Vec<LogLine>, StoreError>;

    /// What keeps a pending or failed job from being claimed, apart from its time and from free slots.
    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError>;

    /// Waits for a write after `since`, by any process including this one. Returns the cursor for the next call. Returns at once
    /// if there was such a write already, and for [`ChangeCursor::default`]. Dropping the future misses nothing. A backend that
    /// gets events of writes also polls every `max_poll`; one that doesn't, every `poll`.
    ///
    /// # Errors
    /// Only those that [are fatal](StoreError::is_fatal), and [`StoreError::Closed`].
    async fn wait_for_change(
        &self,
        since: ChangeCursor,
        poll: Duration,
        max_poll: Duration,
    ) -> Result<ChangeCursor, StoreError>;
}
