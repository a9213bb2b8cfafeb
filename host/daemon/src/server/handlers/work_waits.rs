//! The steps of external workers that can suspend a job: sleeping, and waiting for a signal or for other jobs.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use jobq_queue::Status;
use jobq_sandbox::{AwaitedJob, FinalStatus};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::work_lease::WorkLease;
use super::work_steps::to_response;
use crate::api::format::enums::JobStatus;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;

/// A durable sleep.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkSleep {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of the step, 1 to 128 bytes.
    name: String,
    /// How long to sleep, counted from the first request with this name.
    for_ms: u64,
}

/// The outcome of a sleep.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkSleepOutcome {
    /// Whether the job was suspended, which ends the attempt as snoozed. If so, stop working on the job and don't
    /// report a result.
    suspended: bool,
}

/// Suspends the job until `for_ms` after its first request for the sleep `name`. If that time has already passed, the
/// attempt continues instead.
pub(crate) async fn sleep(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(WorkSleep { lease, name, for_ms }): JsonBody<WorkSleep>,
) -> Result<Json<WorkSleepOutcome>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let outcome = to_response(app.external.sleep(&lease, &name, Duration::from_millis(for_ms)).await?)?;
    Ok(Json(WorkSleepOutcome { suspended: outcome.is_none() }))
}

/// A wait for a signal.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkSignalWait {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of the signal and of the step, 1 to 128 bytes.
    name: String,
    /// The timeout, counted from the first request with this name. By default, the job waits indefinitely.
    timeout_ms: Option<u64>,
}

/// The outcome of a wait for a signal.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkSignalOutcome {
    /// Whether the job was suspended, which ends the attempt as snoozed. If so, stop working on the job and don't
    /// report a result.
    suspended: bool,
    /// The signal's value as JSON text; `null` if the job is suspended or the wait has timed out.
    value: Option<String>,
}

/// Responds with the signal if it has arrived, or without a value if the wait has timed out. Otherwise, suspends the
/// job.
pub(crate) async fn signal(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(WorkSignalWait { lease, name, timeout_ms }): JsonBody<WorkSignalWait>,
) -> Result<Json<WorkSignalOutcome>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let timeout = timeout_ms.map(Duration::from_millis);
    let outcome = to_response(app.external.wait_for_signal(&lease, &name, timeout).await?)?;
    Ok(Json(WorkSignalOutcome { suspended: outcome.is_none(), value: outcome.flatten() }))
}

/// A wait for other jobs.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkJobsWait {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of the step, 1 to 128 bytes.
    name: String,
    /// The ids of up to 10,000 jobs. Each must have been enqueued by a finished step of this job, or be a parent whose
    /// type is in `read_results`.
    ids: Vec<String>,
}

/// The outcome of a wait for other jobs.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkJobsOutcome {
    /// Whether the job was suspended, which ends the attempt as snoozed. If so, stop working on the job and don't
    /// report a result.
    suspended: bool,
    /// The jobs in the order of `ids`; empty if the job is suspended.
    jobs: Vec<FinishedJob>,
}

/// How an awaited job ended.
#[derive(Debug, Serialize, JsonSchema)]
struct FinishedJob {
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

/// Responds with the outcomes of the awaited jobs if all have finished. Otherwise, suspends the waiting job.
pub(crate) async fn jobs(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(WorkJobsWait { lease, name, ids }): JsonBody<WorkJobsWait>,
) -> Result<Json<WorkJobsOutcome>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let outcome = to_response(app.external.wait_for_jobs(&lease, &name, &ids).await?)?;
    let suspended = outcome.is_none();
    let jobs = outcome.unwrap_or_default().into_iter().map(FinishedJob::from).collect();
    Ok(Json(WorkJobsOutcome { suspended, jobs }))
}
