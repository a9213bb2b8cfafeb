//! The interface that each database backend implements.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;

use crate::liveness::workers::Workers;
use crate::sql::{self, Tx};
use crate::{
    Activities, AttemptWrite, ChangeCursor, Claim, Claims, Deleted, Enqueued, JobRef, LongPoll, NewJob, Overview,
    Pruned, Receipt, RetentionByType, Status, Storage, StoreError, Timestamp, WriteContext,
};

/// The position of a write within a batch of writes that share a transaction. Writes run in the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum BatchOrder {
    /// The write inserts jobs, and runs before all other writes in the batch. If a long poll is waiting for jobs, its
    /// claim is added to the end of the batch, so that it can lease the new jobs in the same transaction.
    Enqueue,
    /// The write may touch any row. It runs after the `Enqueue` writes, and before the writes to single jobs and the
    /// claims. Most operations use this position.
    First,
    /// The write completes a job that has no follow-ups. The completions in a batch are combined into one operation.
    Complete,
    /// The write touches only the given job. SQLite runs such writes in the order of their rows. PostgreSQL runs those
    /// for different jobs concurrently, on one connection.
    Row(JobRef),
    /// The write runs at the end of the batch. A claim does this so that it sees the jobs that the batch has added.
    Last,
    /// The write may be slow, so on PostgreSQL it runs in its own transaction.
    Alone,
}

impl BatchOrder {
    /// A write that takes several round trips for each job runs `Alone` if it changes more than this many.
    const MAX_JOBS_IN_TURN: usize = 8;

    /// Returns the position for a write that changes up to `jobs` jobs, one after the other.
    pub(crate) fn to_change(jobs: usize) -> Self {
        if jobs > Self::MAX_JOBS_IN_TURN { Self::Alone } else { Self::First }
    }
}

/// A closure that runs in a transaction. It is called again if the transaction is rolled back and retried.
pub(crate) trait Operation<T>: AsyncFn(&dyn Tx) -> sql::Result<T> + Send + 'static {}

impl<T, F: AsyncFn(&dyn Tx) -> sql::Result<T> + Send + 'static> Operation<T> for F {}

/// A function that returns the job that an item of a [`ListOperation`] refers to.
pub(crate) type JobOf<I> = fn(&I) -> JobRef;

/// An operation that can run on any subset of a list of items, each of which refers to one job.
pub(crate) trait ListOperation<I, T>: AsyncFn(&dyn Tx, &[I]) -> sql::Result<T> + Copy + Send + 'static {}

impl<I, T, F: AsyncFn(&dyn Tx, &[I]) -> sql::Result<T> + Copy + Send + 'static> ListOperation<I, T> for F {}

/// Runs transactions, and implements the operations that need backend-specific SQL.
#[async_trait]
pub(crate) trait Engine: Send + Sync + 'static {
    /// Runs `operation` on a read-only snapshot.
    async fn read<T: Send + 'static>(&self, operation: impl Operation<T>) -> Result<T, StoreError>;

    /// Runs `operation` in the next write transaction, on the conditions of `context`, and returns after the commit.
    async fn write_for<T: Send + 'static>(
        &self,
        context: &WriteContext,
        order: BatchOrder,
        operation: impl Operation<T>,
    ) -> Result<T, StoreError>;

    /// Like [`write_for`](Self::write_for), for a write that takes no context from its caller.
    async fn write<T: Send + 'static>(&self, order: BatchOrder, operation: impl Operation<T>) -> Result<T, StoreError> {
        self.write_for(WriteContext::local(), order, operation).await
    }

    /// Like [`write_for`](Self::write_for), but doesn't wait for jobs that another transaction has locked. The items for
    /// those jobs are written in the background, and aren't part of the result.
    async fn write_without_waiting<I: Clone + Send + Sync + 'static, T: Send + 'static>(
        &self,
        context: &WriteContext,
        items: Vec<I>,
        job_of: JobOf<I>,
        operation: impl ListOperation<I, T>,
    ) -> Result<T, StoreError>;

    /// Runs an idempotent write that no other process is waiting for. The backend may skip waking the callers of
    /// [`watch`](Self::watch).
    async fn write_unnoticed(&self, operation: impl Operation<()>) -> Result<(), StoreError> {
        self.write(BatchOrder::First, operation).await
    }

    /// Returns the position for a write that enqueues this many jobs.
    fn order_to_enqueue(&self, jobs: usize) -> BatchOrder;

    /// Implements [`Inspector::now`](crate::Inspector::now).
    fn read_clock(&self) -> Timestamp;

    /// Returns the lock files that show which workers on this host are alive.
    fn workers(&self) -> &Arc<Workers>;

    /// On PostgreSQL, a process holds an advisory lock to show other hosts that it is alive. Returns the key of that
    /// lock, or `None` on SQLite and behind a connection pooler.
    fn session_key(&self) -> Option<i64>;

    /// Implements [`Producer::enqueue`](crate::Producer::enqueue) for a caller that requires no tenants. Such calls are
    /// combined with others in the same batch.
    async fn insert_jobs(&self, lock_deadline: Option<Instant>, jobs: Vec<NewJob>)
    -> Result<Vec<Enqueued>, StoreError>;

    /// Implements [`Executor::claim`](crate::Executor::claim).
    async fn lease_jobs(&self, claim: Claim) -> Result<Claims, StoreError>;

    fn start_long_poll(&self, claim: LongPoll);

    /// Completes a job that has no follow-ups.
    async fn complete_plain(&self, receipt: Receipt, result: String) -> Result<AttemptWrite, StoreError>;

    /// Implements [`Admin::delete_many`](crate::Admin::delete_many).
    async fn delete_jobs(
        &self,
        context: &WriteContext,
        jobs: Vec<JobRef>,
        from: Vec<Status>,
    ) -> Result<Deleted, StoreError>;

    /// Deletes up to `limit` finished jobs for [`Maintenance::prune`](crate::Maintenance::prune).
    async fn delete_old_jobs(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError>;

    /// Splits `jobs` into the batches whose rows one transaction can rewrite, and keeps their order.
    async fn batches_to_change(&self, jobs: Vec<JobRef>) -> Result<Vec<Vec<JobRef>>, StoreError> {
        Ok(vec![jobs])
    }

    /// Gives the space of deleted rows back to the file system, if that is urgent.
    async fn return_needed_room(&self) {}

    async fn erase_deleted(&self);

    async fn set_tag_indexes(&self, tags: Vec<String>) -> Result<(), StoreError>;

    /// Implements [`Inspector::wait_for_change`](crate::Inspector::wait_for_change).
    async fn watch(&self, since: ChangeCursor, poll: Duration, max_poll: Duration) -> Result<ChangeCursor, StoreError>;

    /// Counts jobs by type and status. A job has the status `running` from the moment that it is leased. If `by_start`
    /// is set, such a job counts as pending instead when its worker's lock file shows that the attempt hasn't started.
    async fn count_jobs(&self, by_start: bool) -> Result<Overview, StoreError>;

    async fn read_activity(&self, last: Duration) -> Result<Activities, StoreError>;

    async fn check_health(&self) -> Result<Option<String>, StoreError>;

    async fn measure_storage(&self) -> Result<Storage, StoreError>;
}
