//! `/v1/work/step`: results that external workers store, so that a later attempt doesn't repeat the work.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_sandbox::{CaughtFailure, StepError, StepFailure, StepLimits, StepOrder};
use jobq_worker::StepRequestError;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::work::{follow_ups, json_text, lease_lost, max_follow_ups};
use super::work_lease::WorkLease;
use crate::api::jobs::new_job::{JobFields, deserialize_some};
use crate::config::Settings;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;
use crate::server::request::new_jobs::Admitted;

/// Names a step of a running job.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkStep")]
pub(crate) struct BeginBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of the step, 1 to 128 bytes and unique within the job.
    name: String,
}

/// What earlier attempts recorded for a step.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "BegunWorkStep")]
pub(crate) struct Begun {
    /// The value that an earlier attempt stored, as JSON text, or `null` if there is none. If there is a value, the
    /// step must not run again.
    value: Option<String>,
    /// The failure that an earlier attempt has moved past, or `null` if there is none. If there is one, the step must
    /// not run again, but fail in the same way.
    failure: Option<ReplayedFailure>,
    /// The number of attempts that began the step without finishing it. Their side effects may have happened.
    interrupted: u32,
}

/// A failure of a step that the handler has moved past.
#[derive(Debug, Serialize, JsonSchema)]
struct ReplayedFailure {
    /// The `error` that was stored.
    error: String,
    /// The `details` that were stored; empty if there were none, or they were too large.
    details: String,
    /// The step or wait with which the handler went on.
    caught_by: String,
}

impl From<CaughtFailure> for ReplayedFailure {
    fn from(CaughtFailure { failure, caught_by }: CaughtFailure) -> Self {
        Self { error: failure.message, details: failure.details, caught_by }
    }
}

/// Begins a step, or responds with the outcome that an earlier attempt has stored.
pub(crate) async fn begin(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(BeginBody { lease, name }): JsonBody<BeginBody>,
) -> Result<Json<Begun>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let started = app.external.begin_step(&lease, &name).await?;
    let value = started.value.map(|value| String::from_utf8_lossy(&value).into_owned());
    let failure = started.failure.map(ReplayedFailure::from);
    Ok(Json(Begun { value, failure, interrupted: started.interrupted }))
}

/// The result of a finished step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FinishedWorkStep")]
pub(crate) struct FinishBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of a step that this attempt has begun.
    name: String,
    /// Any JSON value, at most 512 KiB. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    value: Option<Box<RawValue>>,
    /// Jobs to enqueue in the same transaction. Also requires the `enqueue` role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<JobFields>")]
    enqueue: Option<Box<RawValue>>,
    /// Whether the outcome becomes part of the job's step history. Defaults to `false`.
    #[serde(default)]
    ordered: bool,
}

/// Returns the maximum size in bytes of a request that finishes a step. This is the size limit for the step's value,
/// plus the size limit for follow-up jobs.
pub(crate) fn max_finish(settings: &Settings) -> usize {
    max_follow_ups(settings).saturating_add(StepLimits::VALUE)
}

/// Stores the result of a step, and enqueues its follow-up jobs in the same transaction.
pub(crate) async fn finish(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(FinishBody { lease, name, value, enqueue, ordered }): JsonBody<FinishBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let value = json_text(value);
    let Admitted { jobs, room: _room } = follow_ups(enqueue.as_deref(), &lease, Some(&name), &app, &client).await?;
    app.external.finish_step(&lease, &name, value, jobs, StepOrder::of(ordered)).await?;
    Ok(NoContent)
}

/// The failure of a step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FailedWorkStep")]
pub(crate) struct FailBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of a step that this attempt has begun.
    name: String,
    /// The message, for operators. It is cut to 1 KiB.
    error: String,
    /// Any text that the worker needs in order to rebuild the error. It is dropped if it exceeds 8 KiB.
    #[serde(default)]
    details: String,
    /// Whether the outcome becomes part of the job's step history. Defaults to `false`.
    #[serde(default)]
    ordered: bool,
}

/// Stores the failure of a step.
pub(crate) async fn fail(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(FailBody { lease, name, error, details, ordered }): JsonBody<FailBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    app.external.fail_step(&lease, &name, StepFailure { message: error, details }, StepOrder::of(ordered)).await?;
    Ok(NoContent)
}

/// Lets the next attempt run a failed step again.
pub(crate) async fn retry(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(BeginBody { lease, name }): JsonBody<BeginBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    app.external.retry_step(&lease, &name).await?;
    Ok(NoContent)
}

/// Names a running job.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkHistoryRequest")]
pub(crate) struct HistoryBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
}

/// The order in which a job's steps have ended.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkHistory {
    /// The names of the waits and the `ordered` steps whose outcomes are replayed, the earliest first.
    names: Vec<String>,
}

/// Responds with the order in which a job's steps have ended.
pub(crate) async fn history(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(HistoryBody { lease }): JsonBody<HistoryBody>,
) -> Result<Json<WorkHistory>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    Ok(Json(WorkHistory { names: app.external.step_history(&lease).await? }))
}

impl From<StepRequestError> for Problem {
    fn from(error: StepRequestError) -> Self {
        match error {
            StepRequestError::LeaseEnded(reason) => lease_lost(reason),
            StepRequestError::Refused(error @ StepError::Duplicate) => {
                Self::new(StatusCode::BAD_REQUEST, "duplicate_step", error.to_string())
            }
            StepRequestError::Refused(error) => Self::bad_request(error.to_string()),
            StepRequestError::Store(error) => error.into(),
        }
    }
}
