//! The operations that the CLI, the HTTP API and the dashboard use to look up jobs.

use std::time::Duration;

use async_trait::async_trait;

use crate::{
    AttemptPage, AttemptRecord, ChangeCursor, Filter, Id, Job, JobLink, JobSummary, LogCursor, LogPage, ManualChange,
    Obstacle, Page, Relatives, Resolved, ScheduleSpec, Selected, StepRecord, StoreError, StoredStep, Timestamp, Waits,
};

/// Reads jobs and their history. Never writes.
#[async_trait]
pub trait Inspector: Send + Sync + 'static {
    /// Returns the time by the database's clock, without waiting. Compare stored times only with this, because the
    /// clock of this host may differ.
    ///
    /// On PostgreSQL, it is extrapolated from the server's time at an earlier read, and may be off by a round trip.
    fn now(&self) -> Timestamp;

    /// Resolves a full id, or a unique prefix of at least [`Resolved::MIN_PREFIX`] characters.
    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError>;

    /// Resolves the end of an id. No index can find it, so this reads the id of every job.
    async fn resolve_end(&self, end: &Id) -> Result<Resolved, StoreError>;

    /// Returns the job that `id` stands for, if a handler was given `id` for a follow-up job whose key that job held.
    async fn alias(&self, id: &Id) -> Result<Option<Id>, StoreError>;

    /// Returns the job with this id, or `None` if it doesn't exist.
    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError>;

    /// Returns one page of jobs. Pass the returned position to get the next page. Each page is a separate snapshot,
    /// and ends early if its jobs reach [`JOB_BYTES`](crate::model::page_size::JOB_BYTES).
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

    /// Returns a page of a job's last 100 finished attempts. It starts after the attempt with the fencing token
    /// `after`, or at the oldest attempt if that is `None`.
    async fn attempt_page(&self, id: &Id, after: Option<i64>) -> Result<AttemptPage, StoreError>;

    /// Collects every [page](Self::attempt_page) of a job's attempts. Each attempt's error can be as large as a result,
    /// so a long-running process should read the pages one by one instead.
    async fn attempts(&self, id: &Id) -> Result<Vec<AttemptRecord>, StoreError> {
        let mut attempts = Vec::new();
        let mut after = None;
        loop {
            let page = self.attempt_page(id, after).await?;
            attempts.extend(page.attempts);
            after = page.next;
            if after.is_none() {
                return Ok(attempts);
            }
        }
    }

    /// Returns a job and the first [page](Self::attempt_page) of its attempts from one snapshot.
    async fn history(&self, id: &Id) -> Result<Option<(Job, AttemptPage)>, StoreError>;

    /// Returns a job's steps in the order they first began.
    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError>;

    /// Returns those of a job's steps that have these `names`, with their values, in the order of `names`. Use the
    /// sizes from [`steps`](Self::steps) to decide how many to request at once.
    async fn step_values(&self, id: &Id, names: Vec<String>) -> Result<Vec<StoredStep>, StoreError>;

    /// Returns what a job is waiting for or has waited for, and the signals that it has received.
    async fn waits(&self, id: &Id) -> Result<Waits, StoreError>;

    /// Returns a job's last 100 manual retries, cancellations and edits, oldest first.
    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError>;

    /// Returns a job's dependencies, dependents and follow-ups.
    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError>;

    /// Returns up to `limit` jobs that have the schedule's type and [tag](ScheduleSpec::TAG), newest first.
    async fn scheduled_by(&self, schedule: &ScheduleSpec, limit: usize) -> Result<Vec<JobLink>, StoreError>;

    /// Returns the page of a job's log that starts at `from`.
    async fn logs(&self, id: &Id, from: LogCursor) -> Result<LogPage, StoreError>;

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
