//! The operations that the CLI, the HTTP API and the dashboard use to look up jobs.

use std::time::Duration;

use async_trait::async_trait;

use crate::{
    AttemptRecord, ChangeCursor, Filter, Id, Job, JobLink, JobSummary, LogLine, ManualChange, Obstacle, Page,
    Relatives, Resolved, ScheduleSpec, Selected, StepRecord, StoreError, StoredStep, Waits,
};

/// Reads jobs and their history. Never writes.
#[async_trait]
pub trait Inspector: Send + Sync + 'static {
    /// Resolves a full id, or a unique prefix of at least [`Resolved::MIN_PREFIX`] characters.
    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError>;

    /// Returns the job with this id, or `None` if it doesn't exist.
    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError>;

    /// Returns one page of jobs. Pass the returned position to get the next page. Each page is a separate snapshot.
    ///
    /// A prefetched job that is known not to have started is reported as pending, with `lease_until` set. The same goes
    /// for [`find`](Self::find), [`history`](Self::history) and [`overview`](crate::Monitor::overview).
    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError>;

    /// Like [`list`](Self::list), without payloads and results.
    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError>;

    /// Counts the jobs that match `filter`, up to `limit`. The filter's own limit is ignored.
    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError>;

    /// Selects the jobs that match `filter` for a bulk operation, from one snapshot, earliest finished or due first.
    async fn select(&self, filter: Filter) -> Result<Selected, StoreError>;

    /// Returns a job's last 100 finished attempts, oldest first.
    async fn attempts(&self, id: &Id) -> Result<Vec<AttemptRecord>, StoreError>;

    /// Returns a job and its [`attempts`](Self::attempts) from one snapshot.
    async fn history(&self, id: &Id) -> Result<Option<(Job, Vec<AttemptRecord>)>, StoreError>;

    /// Returns a job's steps in the order they first began.
    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError>;

    /// Returns a job's steps with their values, in the order they first began.
    async fn step_values(&self, id: &Id) -> Result<Vec<StoredStep>, StoreError>;

    /// Returns what a job is waiting for, and the signals that it has received.
    async fn waits(&self, id: &Id) -> Result<Waits, StoreError>;

    /// Returns a job's last 100 manual retries, cancellations and edits, oldest first.
    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError>;

    /// Returns a job's dependencies, dependents and follow-ups.
    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError>;

    /// Returns up to `limit` jobs that have the schedule's type and [tag](ScheduleSpec::TAG), newest first.
    async fn scheduled_by(&self, schedule: &ScheduleSpec, limit: usize) -> Result<Vec<JobLink>, StoreError>;

    /// Returns a job's log lines in order, skipping the first `skip`.
    async fn logs(&self, id: &Id, skip: usize) -> Result<Vec<LogLine>, StoreError>;

    /// Returns the pause, limit or group hold that keeps a pending or failed job from being claimed, if there is one.
    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError>;

    /// Waits until any process writes to the queue after `since`, and returns the cursor for the next call.
    ///
    /// Returns immediately if that has already happened, or if `since` is [`ChangeCursor::default`]. A backend polls
    /// every `max_poll` if it receives write notifications, and every `poll` otherwise. This method is cancel safe.
    ///
    /// # Errors
    ///
    /// Returns only [fatal errors](StoreError::is_fatal).
    async fn wait_for_change(
        &self,
        since: ChangeCursor,
        poll: Duration,
        max_poll: Duration,
    ) -> Result<ChangeCursor, StoreError>;
}
