//! The steps of external workers that can suspend a job: sleeping, and waiting for a signal or for other jobs.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use jobq_queue::Status;
use jobq_sandbox::{AwaitedJob, FinalStatus, FirstWait, Wait, WaitFor, WaitMode, WaitOutcome, Waited};
use jobq_worker::WorkerState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::work_lease::WorkLease;
use crate::api::format::enums::JobStatus;
use crate::api::format::instant::millis;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;

/// How an awaited job ended.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct FinishedJob {
    /// The job's id.
    id: String,
    /// `completed`, `dead` or `cancelled`.
    status: JobStatus,
    /// The result as JSON text; `null` if the job didn't complete or its result is empty or `null`.
    result: Option<String>,
    /// Why the job is dead or cancelled, if that is known.
    error: Option<String>,
}

impl From<AwaitedJob> for FinishedJob {
    fn from(AwaitedJob { id, status, result, error }: AwaitedJob) -> Self {
        let status = JobStatus(match status {
            FinalStatus::Completed => Status::Completed,
            FinalStatus::Dead => Status::Dead,
            FinalStatus::Cancelled => Status::Cancelled,
        });
        Self { id, status, result: result.map(|json| json.get().to_owned()), error }
    }
}

/// One or more waits. The handler continues when the first is over.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkWaits {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The waits, with distinct names and at most 10,000 ids in all.
    waits: Vec<WorkWait>,
    /// If `true`, the job is never suspended, because the handler has other work to do. Defaults to `false`.
    #[serde(default)]
    poll: bool,
    /// The names of all steps and waits that the handler has reached in this attempt.
    #[serde(default)]
    reached: Vec<String>,
    /// The same value as for `/v1/work/step/begin`. Defaults to `false`.
    #[serde(default)]
    stopping: bool,
    /// Whether one of the waits is for a signal, and began after the handler had enqueued a job outside every step. If
    /// so, the job is dead instead of being suspended. Defaults to `false`.
    #[serde(default)]
    follows_enqueue: bool,
}

/// A sleep if it has `for_ms`, a wait for jobs if it has `ids`, a step's backoff if it has `backoff`, and otherwise a
/// wait for the signal `name`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WorkWait {
    /// The step's name, 1 to 128 bytes. A wait for a signal uses it as the signal's name.
    name: String,
    /// How long to sleep, counted from the first request with this name.
    for_ms: Option<u64>,
    /// The jobs to wait for. Each must have been enqueued by a finished step of this job, or be a parent whose type is
    /// in `read_results`.
    ids: Option<Vec<String>>,
    /// How long to wait for the signal, counted from the first request with this name. By default, indefinitely.
    timeout_ms: Option<u64>,
    /// Whether to wait for the next try of the step `name`. Defaults to `false`.
    #[serde(default)]
    backoff: bool,
}

impl TryFrom<WorkWait> for Wait {
    type Error = Problem;

    fn try_from(WorkWait { name, for_ms, ids, timeout_ms, backoff }: WorkWait) -> Result<Self, Problem> {
        let condition = match (for_ms, ids, timeout_ms, backoff) {
            (Some(duration), None, None, false) => WaitFor::Sleep(Duration::from_millis(duration)),
            (None, Some(ids), None, false) => WaitFor::Jobs(ids),
            (None, None, timeout, false) => WaitFor::Signal { timeout: timeout.map(Duration::from_millis) },
            (None, None, None, true) => WaitFor::Backoff,
            _ => {
                let detail = "a wait can have only one of `for_ms`, `ids`, `timeout_ms` and `backoff`";
                return Err(Problem::bad_request(detail));
            }
        };
        Ok(Self { name, condition })
    }
}

/// The first of several waits.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub(crate) struct FirstWorkWait {
    /// Whether the job was suspended, which ends the attempt as snoozed or continued. If so, stop working on the job and don't
    /// report a result.
    suspended: bool,
    /// The position in `waits` of the wait that was over first; `null` if none is over.
    index: Option<usize>,
    /// The signal's value as JSON text; `null` if that wait has timed out, or isn't for a signal.
    value: Option<String>,
    /// The jobs in the order of `ids`, if that wait is for jobs.
    jobs: Vec<FinishedJob>,
    /// When to poll again; `null` if a wait is over or the job was suspended.
    poll_in_ms: Option<u64>,
}

/// Responds with the first of several waits that is over. If none is, suspends the job, unless the worker only polls.
pub(crate) async fn first(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(WorkWaits { lease, waits, poll, reached, stopping, follows_enqueue }): JsonBody<WorkWaits>,
) -> Result<Json<FirstWorkWait>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let waits: Vec<Wait> = waits.into_iter().map(Wait::try_from).collect::<Result<_, _>>()?;
    let mode = if poll { WaitMode::Poll } else { WaitMode::Suspend };
    let mut response = FirstWorkWait::default();
    let worker = WorkerState { reached: &reached, is_stopping: stopping, follows_enqueue };
    match app.host()?.external.wait(&author.to_change(), &lease, &waits, mode, worker).await? {
        Waited::Done(FirstWait { index, outcome: WaitOutcome::Signal(value) }) => {
            response.index = Some(index);
            response.value = Some(value);
        }
        Waited::Done(FirstWait { index, outcome }) => {
            response.index = Some(index);
            response.jobs = finished_jobs(outcome);
        }
        Waited::Suspend(delay) if poll => response.poll_in_ms = Some(millis(delay)),
        Waited::Suspend(_) => response.suspended = true,
    }
    Ok(Json(response))
}

pub(super) fn finished_jobs(outcome: WaitOutcome) -> Vec<FinishedJob> {
    let WaitOutcome::Jobs(jobs) = outcome else { return Vec::new() };
    jobs.into_iter().map(FinishedJob::from).collect()
}
