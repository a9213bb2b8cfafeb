//! `/v1/work/complete`, `fail`, `snooze` and `requeue`: how an external worker ends an attempt.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_config::{Role, Settings};
use jobq_worker::authorization::Caller;
use jobq_worker::{LeaseEndReason, Report, Reported};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::work_lease::WorkLease;
use crate::api::jobs::bulk::Format;
use crate::api::jobs::new_job::{JobFields, deserialize_some};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::batch::{Batch, OnUnknown};
use crate::server::request::body::JsonBody;
use crate::server::request::new_jobs::{Admitted, admit};

/// The maximum size of the follow-up jobs in one request, in bytes. Plugins have the same limit. It is raised if
/// `max_payload` allows a single job to be larger.
const MAX_FOLLOW_UP_BYTES: usize = 16 << 20;

/// The result of an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkResult")]
pub(crate) struct CompleteBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// Any JSON value, stored byte for byte. It is withheld if it exceeds the type's `max_result`. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    result: Option<Box<RawValue>>,
    /// Why the worker doesn't send the result, such as `it contains the secret KEY`. The job completes without one.
    #[serde(default)]
    withheld: Option<String>,
    /// Jobs to enqueue in the same transaction. Also requires the `enqueue` role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<JobFields>")]
    enqueue: Option<Box<RawValue>>,
    /// The names of all steps and waits that the handler has reached in this attempt. If one that is recorded is
    /// missing, the attempt fails instead.
    #[serde(default)]
    reached: Vec<String>,
}

/// Returns the maximum size in bytes of a request that completes an attempt. This is the highest `max_result` of any
/// external job type or pattern, plus the size limit for follow-up jobs.
pub(crate) fn max_completion(settings: &Settings) -> usize {
    let job_types = &settings.worker.job_types;
    let external = job_types.external().map(|name| job_types.resolve(name.as_str()).options);
    let ceilings = job_types.patterns().map(|(_, ceiling)| &ceiling.options);
    let result = external.chain(ceilings).map(|options| options.limits.max_result).max();
    result.unwrap_or(job_types.defaults().limits.max_result).saturating_add(max_follow_ups(settings))
}

/// The maximum size of the follow-ups in one request, in bytes.
pub(super) fn max_follow_ups(settings: &Settings) -> usize {
    JobFields::max_len(settings).max(MAX_FOLLOW_UP_BYTES)
}

/// Completes an attempt, and enqueues its follow-up jobs in the same transaction.
pub(crate) async fn complete(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(CompleteBody { lease, result, withheld, enqueue, reached }): JsonBody<CompleteBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let result = json_text(result);
    let Admitted { jobs, room: _room, .. } = follow_ups(enqueue.as_deref(), &lease, None, &app, &client).await?;
    to_response(
        app.host()?
            .external
            .report(&author.to_change(), &lease, Report::Completed { result, withheld, follow_ups: jobs, reached })
            .await?,
    )
}

/// Returns the JSON text of `value` exactly as the client sent it, or `null` if the field was missing.
pub(super) fn json_text(value: Option<Box<RawValue>>) -> String {
    value.map_or_else(|| "null".to_owned(), |value| value.get().to_owned())
}

/// Parses and admits the follow-up jobs of a step or an attempt. They are checked before the write, because one
/// invalid job would fail the whole transaction.
pub(super) async fn follow_ups(
    array: Option<&RawValue>,
    lease: &jobq_queue::Lease,
    step: Option<&str>,
    app: &App,
    client: &Client,
) -> Result<Admitted, Problem> {
    let array = array.map_or("[]", RawValue::get);
    let is_empty = serde_json::from_str::<[(); 0]>(array).is_ok();
    if is_empty {
        return Ok(Admitted::default());
    }
    client.check(Role::Enqueue)?;
    let caller = Caller::Worker(client.token());
    let batch = Batch { body: array.to_owned().into(), format: Format::Array, caller: caller.clone() };
    let mut jobs = batch.parse(OnUnknown::Refuse("add it to jobq.toml"), client, app).await?;
    app.host()?.external.resolve_aliases(lease, &mut jobs).await?;

    let problem = match admit(app, &caller, jobs).await {
        Ok(admitted) => return Ok(admitted),
        Err(problem) => problem,
    };
    // A worker that gets no response sends its request again. If the attempt or step has already ended, this request is
    // such a repeat. It must get the original response, even if the queue is full or a parent has died since.
    if app.host()?.external.has_ended(lease, step).await? {
        return Ok(Admitted::default());
    }
    Err(problem)
}

/// A report that an attempt has failed.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkFailure")]
pub(crate) struct FailBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The error message, which may include a stack trace.
    error: String,
    /// Whether the job may be retried. Defaults to `true`. If `false`, the job becomes dead immediately.
    retry: Option<bool>,
    /// The delay before the retry. Defaults to the type's backoff.
    retry_in_ms: Option<u64>,
}

/// Records that an attempt has failed. With `retry: false`, the job is dead even if it has attempts left.
pub(crate) async fn fail(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<FailBody>,
) -> Result<NoContent, Problem> {
    let report = match (body.retry, body.retry_in_ms.map(Duration::from_millis)) {
        (Some(false), None) => Report::Fatal(body.error),
        (Some(false), Some(_)) => {
            return Err(Problem::bad_request("`retry_in_ms` cannot be used when `retry` is false"));
        }
        (_, after) => Report::Failed(body.error, after),
    };
    let lease = body.lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.report(&author.to_change(), &lease, report).await?)
}

/// A request to run a job again later.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkSnooze")]
pub(crate) struct SnoozeBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The delay before the job runs again.
    for_ms: u64,
}

/// Snoozes a job without counting the attempt.
pub(crate) async fn snooze(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(SnoozeBody { lease, for_ms }): JsonBody<SnoozeBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(
        app.host()?
            .external
            .report(&author.to_change(), &lease, Report::Snoozed(Duration::from_millis(for_ms)))
            .await?,
    )
}

/// A report that a worker's shutdown has interrupted an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkInterruption")]
pub(crate) struct RequeueBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
}

/// Hands back a job whose handler hasn't ended.
pub(crate) async fn requeue(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(RequeueBody { lease }): JsonBody<RequeueBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.report(&author.to_change(), &lease, Report::Interrupted).await?)
}

pub(super) fn to_response(reported: Reported) -> Result<NoContent, Problem> {
    match reported {
        Reported::Recorded => Ok(NoContent),
        Reported::Refused(error) => Err(step_refused(error)),
        Reported::LeaseEnded(reason) => Err(lease_lost(reason)),
    }
}

/// The response to a request that has broken a rule for steps, and has thereby ended its attempt with `error`.
pub(super) fn step_refused(error: String) -> Problem {
    Problem::new(StatusCode::CONFLICT, "step_refused", error).hint("the attempt has ended: stop working on this job")
}

/// The response to any request about a lease that has ended.
pub(crate) fn lease_lost(reason: LeaseEndReason) -> Problem {
    let why = match reason {
        LeaseEndReason::Cancelled => "the job was cancelled",
        LeaseEndReason::TimedOut => "the attempt timed out",
        LeaseEndReason::Lost => {
            "it was not renewed in time, the attempt was ended by another report, or the job was deleted"
        }
    };
    let detail = format!("nothing was recorded, because the lease has ended: {why}");
    Problem::new(StatusCode::CONFLICT, "lease_lost", detail).hint("stop working on this job")
}
