//! Retries, cancels or deletes one job, and explains a refusal.

use std::sync::Arc;

use jobq_queue::{Cancelled, Cascade, DropSteps, Id, Payload, Retried, Status, Store, WriteContext};
use schemars::JsonSchema;
use serde::Serialize;

use super::lookup::no_such_job;
use super::operations::DELETE;
use super::signal::signalled;
use crate::api::format::cell::cell;
use crate::api::{Code, Failure, RequestError};

/// The maximum number of step names in a message.
const LISTED_STEPS: usize = 20;

/// What changes need.
#[derive(Clone)]
pub(crate) struct Queue {
    /// The store that changes are written to.
    pub(crate) store: Arc<dyn Store>,
    /// Who makes the changes.
    pub(crate) context: WriteContext,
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
pub(super) fn previous_status(
    retried: Retried,
    id: &Id,
    steps: &DropSteps,
    may_read: bool,
) -> Result<Status, RequestError> {
    match retried {
        Retried::From(status) => Ok(status),
        Retried::NotFound => Err(no_such_job(id).into()),
        Retried::Forbidden(status) => {
            let failure = Failure::new(Code::Conflict, format!("job {id} is {status} and cannot be retried"));
            let hint = if status == Status::Pending {
                format!(
                    "`jobq why {id}` shows what it is waiting for, and how to run it now; to repeat its steps, cancel it first"
                )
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
