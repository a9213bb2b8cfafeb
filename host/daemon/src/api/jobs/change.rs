//! Manual retries, cancellations and deletions, by id or by filter. Bulk changes use one transaction per batch.

use std::sync::Arc;

use futures_util::future::join_all;
use jobq_queue::{
    Cancelled, Cascade, DropSteps, Id, JobRef, Payload, Retried, Status, Store, StoreError, WriteContext,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::counts::{Batch, CancelledJobs, ChangedJobs, DeletedJobs, RetriedJobs};
use super::lookup::no_such_job;
use super::signal::signalled;
use crate::api::format::cell::cell;
use crate::api::{Code, Failure, RequestError};

/// The number of jobs per transaction. A batch takes a few milliseconds, so other writers don't wait long.
pub const BATCH: usize = 500;

/// If the disk is full, the batch size is divided by this and the batch is retried.
const SHRINK: usize = 10;

/// The maximum number of step names in a message.
const LISTED_STEPS: usize = 20;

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

/// The wording for a kind of change, and the states that it applies to.
#[derive(Debug)]
pub struct OperationWords {
    /// The name of the command, such as `retry`.
    pub name: &'static str,
    /// The past participle of `name`, such as `retried`.
    pub done: &'static str,
    /// The job's state after the change.
    pub now: &'static str,
    /// The states in which a job can be changed.
    pub from: &'static [Status],
    /// The states to select if the user's filter doesn't name any.
    pub default: &'static [Status],
    /// The other states in which the user may expect such a filter to change jobs. Those that match are counted.
    pub others: &'static [Status],
    /// Converts the totals of a bulk change to their JSON form.
    pub counts: fn(Batch) -> ChangedJobs,
}

/// The wording of messages about retries.
pub const RETRY: OperationWords = OperationWords {
    name: "retry",
    done: "retried",
    now: "pending",
    from: &[Status::Failed, Status::Dead, Status::Cancelled],
    default: &[Status::Dead],
    others: &[Status::Failed, Status::Cancelled],
    counts: |Batch { changed: retried, key_taken, no_step, parent_failed, gone, left, .. }| {
        ChangedJobs::Retried(RetriedJobs { retried, key_taken, no_step, parent_failed, changed_meanwhile: gone, left })
    },
};

const UNFINISHED: &[Status] = &[Status::Pending, Status::Running, Status::Failed];

/// The wording of messages about cancellations.
pub const CANCEL: OperationWords = OperationWords {
    name: "cancel",
    done: "cancelled",
    now: "cancelled",
    from: UNFINISHED,
    default: UNFINISHED,
    others: &[],
    counts: |sum| {
        ChangedJobs::Cancelled(CancelledJobs { cancelled: sum.changed, changed_meanwhile: sum.gone, left: sum.left })
    },
};

/// The wording of messages about deletions.
pub const DELETE: OperationWords = OperationWords {
    name: "delete",
    done: "deleted",
    now: "deleted",
    from: &[Status::Pending, Status::Failed, Status::Completed, Status::Dead, Status::Cancelled],
    default: &[Status::Completed, Status::Dead, Status::Cancelled],
    others: UNFINISHED,
    counts: |Batch { changed, gone, kept, obstacles, left, .. }| {
        ChangedJobs::Deleted(DeletedJobs { deleted: changed, changed_meanwhile: gone, kept, obstacles, left })
    },
};

/// What changes need.
#[derive(Clone)]
pub(crate) struct Queue {
    /// The store that changes are written to.
    pub(crate) store: Arc<dyn Store>,
    /// Who makes the changes.
    pub(crate) context: WriteContext,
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

/// Retries a job, optionally with a new payload. Returns the state that it was in.
///
/// # Errors
///
/// Fails if there is no such job, if its state doesn't allow a retry, or if another job holds its unique key. The error
/// names other jobs and stored steps only if `may_read` is true.
pub(crate) async fn retry(
    queue: &Queue,
    id: &Id,
    steps: DropSteps,
    payload: Option<Payload>,
    may_read: bool,
) -> Result<Status, RequestError> {
    let dropped = steps.clone();
    let retried = match payload {
        Some(payload) => queue.store.retry_with(&queue.context, id, dropped, payload).await?,
        None => queue.store.retry(&queue.context, id, dropped).await?,
    };
    previous_status(retried, id, &steps, may_read)
}

/// Returns the state that a job was retried from, or explains why it wasn't retried.
fn previous_status(retried: Retried, id: &Id, steps: &DropSteps, may_read: bool) -> Result<Status, RequestError> {
    match retried {
        Retried::From(status) => Ok(status),
        Retried::NotFound => Err(no_such_job(id).into()),
        Retried::Forbidden(status) => {
            let failure = Failure::new(Code::Conflict, format!("job {id} is {status} and cannot be retried"));
            let hint = if status == Status::Pending {
                format!("`jobq why {id}` shows what it is waiting for, and how to run it now")
            } else {
                "only failed, dead and cancelled jobs can be retried".to_owned()
            };
            Err(failure.hint(hint).into())
        }
        Retried::KeyTaken(_) if !may_read => {
            let failure = Failure::new(Code::Conflict, format!("the key of job {id} is held by another job"));
            Err(failure.hint("wait for that job to finish, and for its `unique_for` to end").into())
        }
        Retried::NoStep(_) if !may_read => {
            Err(Failure::new(Code::NotFound, format!("job {id} has no such step")).into())
        }
        Retried::KeyTaken(holder) => {
            let message = format!("the key or schedule of job {id} is held by job {holder}");
            let hint = format!(
                "wait for {holder} to finish, or cancel it; if it has completed, wait for its `unique_for` to end, or delete it"
            );
            Err(Failure::new(Code::Conflict, message).hint(hint).into())
        }
        Retried::NoStep(names) => Err(no_such_step(id, steps, &names).into()),
        Retried::Signalled(name) => Err(signalled(id, may_read.then_some(&name)).into()),
        Retried::HiddenBy(earlier) => Err(hidden_step(id, &earlier, may_read).into()),
    }
}

fn hidden_step(id: &Id, earlier: &str, may_read: bool) -> Failure {
    let earlier = if may_read { format!("step `{}`", cell(earlier, 128)) } else { "an earlier step".to_owned() };
    let message =
        format!("cannot retry job {id} from that step, because it may be inside {earlier} or have lost a race with it");
    Failure::new(Code::Conflict, message).hint(format!("retry from {earlier} instead, which repeats both"))
}

fn no_such_step(id: &Id, steps: &DropSteps, names: &[String]) -> Failure {
    let wanted = if let DropSteps::From(name) = steps { name.as_str() } else { "" };
    let failure = Failure::new(Code::NotFound, format!("job {id} has no step `{}`", cell(wanted, 128)));
    if names.is_empty() {
        return failure.hint("it has no stored steps: retry it without `--from`");
    }

    let listed: Vec<String> = names.iter().take(LISTED_STEPS).map(|name| format!("`{}`", cell(name, 128))).collect();
    let mut hint = format!("its steps are {}", listed.join(", "));
    if names.len() > LISTED_STEPS {
        hint += &format!(" and {} more", names.len() - LISTED_STEPS);
    }
    failure.hint(hint)
}

pub(crate) async fn cancel(queue: &Queue, id: &Id, cascade: Cascade) -> Result<Status, RequestError> {
    match queue.store.cancel_with(&queue.context, id, cascade).await? {
        Cancelled::From(status) => Ok(status),
        Cancelled::NotFound => Err(no_such_job(id).into()),
        Cancelled::Forbidden(Status::Cancelled) => {
            Err(Failure::new(Code::Conflict, format!("job {id} is already cancelled")).into())
        }
        Cancelled::Forbidden(status) => {
            let failure = Failure::new(Code::Conflict, format!("job {id} is {status} and cannot be cancelled"));
            Err(failure.hint("only pending, running and failed jobs can be cancelled").into())
        }
    }
}

/// Deletes a job, and returns the state that it was in. If `required` is given, the transaction that deletes the job
/// checks that it is in that state.
///
/// # Errors
///
/// Fails if there is no such job, if it is running or isn't in the required state, or if something still needs it.
pub(crate) async fn delete(queue: &Queue, id: &Id, required: Option<Status>) -> Result<Status, RequestError> {
    let job = queue.store.find(id).await?.ok_or_else(|| no_such_job(id))?;
    let from = required.map_or_else(|| DELETE.from.to_vec(), |status| vec![status]);
    let deleted = queue.store.delete_many(&queue.context, vec![job.reference], from).await?;
    if deleted.deleted == 1 {
        return Ok(job.status);
    }
    if let Some(obstacle) = deleted.obstacles.into_iter().next() {
        return Err(Failure::new(Code::Conflict, format!("job {id} cannot be deleted: {obstacle}")).into());
    }

    // Nothing was deleted, so either another process deleted the job first, or its state didn't allow it.
    let status = queue.store.find(id).await?.ok_or_else(|| no_such_job(id))?.status;
    if let Some(required) = required {
        let message = format!("job {id} was not deleted, because it wasn't {required}; it is now {status}");
        return Err(Failure::new(Code::Conflict, message).hint("check that you still want to delete it").into());
    }
    let failure = Failure::new(Code::Conflict, format!("job {id} is running and cannot be deleted"));
    Err(failure.hint(format!("cancel it first: `jobq cancel {id}`")).into())
}

/// The result of changing one job.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ChangedJob {
    /// The job's id.
    pub id: String,
    /// Its previous state; `null` if it wasn't changed.
    pub was: Option<&'static str>,
    /// Its new state, or `deleted`; `null` if it wasn't changed.
    pub status: Option<&'static str>,
    /// Why it wasn't changed.
    pub error: Option<String>,
    /// Says that a retry runs the job without a parent, or keeps a failed step. Only present if it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

impl ChangedJob {
    pub(crate) fn new(id: &Id, was: Status, now: &'static str) -> Self {
        Self { id: id.as_str().to_owned(), was: Some(was.as_str()), status: Some(now), error: None, note: None }
    }
}

/// Formats states as a list, such as `failed, dead or cancelled`.
pub fn words(states: &[Status]) -> String {
    let words: Vec<&str> = states.iter().map(|status| status.as_str()).collect();
    match words.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
        _ => words.concat(),
    }
}
