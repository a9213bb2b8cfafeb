//! `/v1/work/step`: results that external workers store, so that a later attempt doesn't repeat the work.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::response::NoContent;
use jobq_config::Settings;
use jobq_sandbox::{Begin, Change, StepFailure, StepLimits, StepRetry, StepState};
use jobq_worker::{LeaseEndReason, StepRequestError, WorkerState};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::work_lease::WorkLease;
use super::work_reports::{follow_ups, json_text, lease_lost, max_follow_ups, step_refused, to_response};
use crate::api::jobs::new_job::{JobFields, deserialize_some};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::new_jobs::Admitted;

/// A step of a running job.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkStep")]
pub(crate) struct BeginBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of the step, 1 to 128 bytes and unique within the job.
    name: String,
    /// The running step that contains it, if any.
    parent: Option<String>,
    /// If `true` and an earlier try was interrupted, the job is dead. Defaults to `false`.
    #[serde(default)]
    once: bool,
    /// The names of all steps and waits that the handler has reached in this attempt.
    #[serde(default)]
    reached: Vec<String>,
    /// Whether the worker was stopping when a step or wait last ended. If so, no step begins. Defaults to `false`.
    #[serde(default)]
    stopping: bool,
}

/// The state of a step that the handler has reached.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "BegunWorkStep")]
pub(crate) struct Begun {
    /// `open`: run the step. `finished` or `failed`: use its outcome. `backoff`: wait for that, and then begin again.
    state: &'static str,
    /// The stored value as JSON text; `null` unless the step is `finished`.
    value: Option<String>,
    /// The stored failure; `null` unless the step has `failed`.
    failure: Option<Failure>,
    /// If the step is `open`, how many earlier tries failed or were interrupted. Their side effects may have happened.
    earlier_tries: u32,
}

impl From<StepState> for Begun {
    fn from(state: StepState) -> Self {
        let open = Self { state: "open", value: None, failure: None, earlier_tries: 0 };
        match state {
            StepState::Open { earlier_tries } => Self { earlier_tries, ..open },
            StepState::Finished(value) => {
                Self { state: "finished", value: Some(String::from_utf8_lossy(&value).into_owned()), ..open }
            }
            StepState::Failed(failure) => Self { state: "failed", failure: Some(failure.into()), ..open },
            StepState::Backoff => Self { state: "backoff", ..open },
        }
    }
}

/// Why a step failed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkStepFailure")]
pub(super) struct Failure {
    /// The class or kind of the error, such as `TypeError`. It is cut to 128 bytes. Defaults to an empty string.
    #[serde(default)]
    name: String,
    /// The error's message. It is cut to 1 KiB.
    message: String,
    /// The error's code: a string or a number. Anything else is dropped, and so is a code of more than 128 bytes.
    #[schemars(with = "Option<serde_json::Value>")]
    code: Option<Box<RawValue>>,
    /// The status of the HTTP response that caused the error.
    status: Option<u16>,
}

impl From<StepFailure> for Failure {
    fn from(StepFailure { name, message, code, status }: StepFailure) -> Self {
        Self { name, message, code: code.and_then(|code| RawValue::from_string(code).ok()), status }
    }
}

impl From<Failure> for StepFailure {
    fn from(Failure { name, message, code, status }: Failure) -> Self {
        Self { name, message, code: code.map(|code| code.get().to_owned()), status }
    }
}

/// Begins a try of a step, or responds with its outcome.
pub(crate) async fn begin(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(BeginBody { lease, name, parent, once, reached, stopping }): JsonBody<BeginBody>,
) -> Result<Json<Begun>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let step = Begin { name: &name, parent: parent.as_deref(), is_once: once };
    let worker = WorkerState { reached: &reached, is_stopping: stopping, follows_enqueue: false };
    Ok(Json(app.host()?.external.begin_step(&author.to_change(), &lease, step, worker).await?.into()))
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
    /// The names of all steps and waits that the handler has reached in this attempt.
    #[serde(default)]
    reached: Vec<String>,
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
    author: Author,
    JsonBody(FinishBody { lease, name, value, enqueue, reached }): JsonBody<FinishBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let value = json_text(value);
    let Admitted { jobs, room: _room, .. } = follow_ups(enqueue.as_deref(), &lease, Some(&name), &app, &client).await?;
    app.host()?.external.finish_step(&author.to_change(), &lease, &name, value, jobs, &reached).await?;
    Ok(NoContent)
}

/// A try of a step that has failed. It can have at most one of `fatal`, `retry_in_ms` and `snooze_ms`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FailedWorkStep")]
pub(crate) struct FailBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The name of a step that this attempt has begun.
    name: String,
    /// The error.
    failure: Failure,
    /// How often the step may fail. Defaults to the job's `max_attempts`.
    tries: Option<u32>,
    /// Whether the failure is final even if the step has tries left. Defaults to `false`.
    #[serde(default)]
    fatal: bool,
    /// The delay before the next try. Defaults to the type's backoff.
    retry_in_ms: Option<u64>,
    /// Like `retry_in_ms`, but this try isn't counted.
    snooze_ms: Option<u64>,
}

/// What follows a try that has failed.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "WorkStepVerdict")]
pub(crate) struct Verdict {
    /// The failure as it was stored, if it is final. If it is `null`, wait for the step's backoff, and begin it again.
    failure: Option<Failure>,
}

/// Stores that a try of a step has failed.
pub(crate) async fn fail(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<FailBody>,
) -> Result<Json<Verdict>, Problem> {
    let retry = match (body.fatal, body.retry_in_ms, body.snooze_ms) {
        (false, None, None) => StepRetry::Backoff,
        (true, None, None) => StepRetry::Never,
        (false, Some(delay), None) => StepRetry::After(Duration::from_millis(delay)),
        (false, None, Some(delay)) => StepRetry::Snooze(Duration::from_millis(delay)),
        _ => return Err(Problem::bad_request("a failure can have only one of `fatal`, `retry_in_ms` and `snooze_ms`")),
    };
    let lease = body.lease.authorize(&app, &client).await?;
    let stored = app
        .host()?
        .external
        .fail_step(&author.to_change(), &lease, &body.name, body.failure.into(), retry, body.tries)
        .await?;
    Ok(Json(Verdict { failure: stored.map(Failure::from) }))
}

/// A change to a workflow.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkPatch")]
pub(crate) struct PatchBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// Identifies the change, in at most 122 bytes.
    id: String,
    /// The running step that asks, if any.
    parent: Option<String>,
    /// Whether the handler has only the new branch left. Later attempts then needn't ask. Defaults to `false`.
    #[serde(default)]
    retired: bool,
    /// The names of all steps and waits that the handler has reached in this attempt.
    #[serde(default)]
    reached: Vec<String>,
}

/// Which branch of a change a job takes.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PatchedWork")]
pub(crate) struct Patched {
    /// `false` if an earlier attempt went past this place without asking. Remember it for the rest of the attempt.
    patched: bool,
}

/// Responds with whether the job takes the new branch of a change.
pub(crate) async fn patched(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(PatchBody { lease, id, parent, retired, reached }): JsonBody<PatchBody>,
) -> Result<Json<Patched>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let change = Change { id: &id, parent: parent.as_deref(), is_retired: retired };
    Ok(Json(Patched { patched: app.host()?.external.patched(&author.to_change(), &lease, change, &reached).await? }))
}

/// A mistake that no retry can fix.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkAbort")]
pub(crate) struct AbortBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The error message.
    error: String,
}

/// Makes a job dead, even if this attempt has just suspended it.
pub(crate) async fn abort(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(AbortBody { lease, error }): JsonBody<AbortBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.abort(&author.to_change(), &lease, error).await?)
}

impl From<StepRequestError> for Problem {
    fn from(error: StepRequestError) -> Self {
        match error {
            StepRequestError::LeaseEnded(reason) => lease_lost(reason),
            StepRequestError::Continued => lease_lost(LeaseEndReason::Lost),
            StepRequestError::Refused(error) => step_refused(error),
            StepRequestError::Store(error) => error.into(),
        }
    }
}
