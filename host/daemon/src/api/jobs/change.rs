//! Manual retries, cancellations and deletions of many jobs, with one transaction per batch.

use futures_util::future::join_all;
use jobq_queue::{Cascade, DropSteps, Id, JobRef, Status, Store, StoreError};

use super::change_one::{Queue, cancel, delete, previous_status};
use super::counts::Batch;
use super::lookup::no_such_job;
use super::operations::{CANCEL, DELETE, OperationWords, RETRY, words};
use crate::api::{Code, Failure, RequestError};

/// The number of jobs per transaction. A batch takes a few milliseconds, so other writers don't wait long.
pub const BATCH: usize = 500;

/// If the disk is full, the batch size is divided by this and the batch is retried.
const SHRINK: usize = 10;

/// A manual change to jobs.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// Retries the jobs, after deleting the given steps.
    Retry(DropSteps),
    /// Cancels the jobs, and the jobs that depend on them in the given way.
    Cancel(Cascade),
    /// Deletes the jobs with their attempts and logs.
    Delete,
}

impl Change {
    /// Returns the words that messages use for this operation.
    pub(crate) const fn operation(&self) -> &'static OperationWords {
        match self {
            Self::Retry(_) => &RETRY,
            Self::Cancel(_) => &CANCEL,
            Self::Delete => &DELETE,
        }
    }

    /// Changes the jobs `ids`. Returns the state that each was in, or why it wasn't changed, in the same order. An
    /// error names other jobs and stored steps only if `may_read` is true.
    ///
    /// # Errors
    ///
    /// Fails if the store fails during a retry. No job is retried then.
    pub(crate) async fn each(
        &self,
        queue: &Queue,
        ids: &[Id],
        may_read: bool,
    ) -> Result<Vec<Result<Status, RequestError>>, StoreError> {
        match self {
            // A retry takes one transaction, because a child must not start before its parent is retried.
            Self::Retry(steps) => {
                let results = queue.store.retry_each(&queue.context, ids.to_vec(), steps.clone()).await?;
                Ok(results
                    .into_iter()
                    .zip(ids)
                    .map(|(retried, id)| previous_status(retried, id, steps, may_read))
                    .collect())
            }
            // The store commits concurrent calls together.
            Self::Cancel(cascade) => Ok(join_all(ids.iter().map(|id| cancel(queue, id, *cascade))).await),
            Self::Delete => {
                let results = join_all(ids.iter().map(|id| delete(queue, id, None))).await;
                queue.store.erase_deleted().await;
                Ok(results)
            }
        }
    }

    /// Returns the state of a job, without changing it.
    ///
    /// # Errors
    ///
    /// Fails if there is no such job, or if its state doesn't allow the change.
    pub(crate) async fn preview(&self, store: &dyn Store, id: &Id) -> Result<Status, RequestError> {
        let OperationWords { done, from, .. } = self.operation();
        let status = store.find(id).await?.ok_or_else(|| no_such_job(id))?.status;
        if from.contains(&status) {
            return Ok(status);
        }
        let hint = format!("only {} jobs can be", words(from).replace(" or ", " and "));
        Err(Failure::new(Code::Conflict, format!("job {id} is {status} and cannot be {done}")).hint(hint).into())
    }

    /// Changes each job in `jobs` that is still in one of the states in `from`.
    ///
    /// # Errors
    ///
    /// Fails if the store does. Earlier batches stay committed.
    pub(crate) async fn many(&self, queue: &Queue, jobs: &[JobRef], from: &[Status]) -> Result<Batch, Interrupted> {
        let mut sum = Batch::default();
        let mut jobs = jobs.to_vec();
        if matches!(self, Self::Retry(_)) {
            // Retry parents before their children, or a child could start before a later batch has retried its parent.
            // Sorting by row achieves this, because a parent is normally inserted before its children.
            jobs.sort_unstable();
        }

        let mut left = jobs.as_slice();
        let mut size = BATCH;
        while !left.is_empty() {
            let (now, later) = left.split_at(size.min(left.len()));
            let batch = match self.batch(queue, now.to_vec(), from.to_vec()).await {
                // The disk is full. A smaller batch may still fit, because it needs less space in the write-ahead log.
                Err(StoreError::Full(_)) if size > 1 => {
                    size = (size / SHRINK).max(1);
                    continue;
                }
                Err(source) => {
                    return Err(Interrupted {
                        changed: sum.changed,
                        all: jobs.len(),
                        done: self.operation().done,
                        source,
                    });
                }
                Ok(batch) => batch,
            };
            left = later;
            sum.add(batch);
        }

        if matches!(self, Self::Delete) {
            // Deleted data can remain in the database's files until it is erased. Erasing waits for the database's
            // readers, so it is done once at the end instead of after each batch.
            queue.store.erase_deleted().await;
        }
        Ok(sum)
    }

    async fn batch(&self, queue: &Queue, jobs: Vec<JobRef>, from: Vec<Status>) -> Result<Batch, StoreError> {
        let Queue { store, context } = queue;
        Ok(match self {
            Self::Retry(steps) => store.retry_many(context, jobs, from, steps.clone()).await?.into(),
            Self::Cancel(cascade) => store.cancel_many(context, jobs, from, *cascade).await?.into(),
            Self::Delete => store.delete_many(context, jobs, from).await?.into(),
        })
    }
}

/// A bulk change stopped because the store failed. The batches before the failure stay committed.
#[derive(Debug, thiserror::Error)]
#[error("{changed} of {all} jobs were {done} before the error")]
pub(crate) struct Interrupted {
    changed: usize,
    all: usize,
    done: &'static str,
    pub(crate) source: StoreError,
}
