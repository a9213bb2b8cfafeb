//! `/v1/work/step`: results that workers outside the daemon store, so that a later attempt doesn't repeat the work.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::NoContent;
use jobq_worker::StepResponse;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::work::lease_lost;
use super::work_lease::WorkLease;
use crate::api::jobs::new_job::deserialize_some;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;

/// A step that begins.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkStep")]
pub(crate) struct BeginBody {
    lease: WorkLease,
    /// Unique within the job, 1 to 128 bytes.
    name: String,
}

/// What earlier attempts have done about a step.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "BegunWorkStep")]
pub(crate) struct Begun {
    /// The value that an earlier attempt has stored, as JSON text. The step must not run again. `null`: there is none.
    value: Option<String>,
    /// Attempts that have begun the step and not finished it: its effect may have happened.
    interrupted: u32,
}

/// Begin a step
pub(crate) async fn begin(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(BeginBody { lease, name }): JsonBody<BeginBody>,
) -> Result<Json<Begun>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let started = to_response(app.external.begin_step(&lease, &name).await?)?;
    let value = started.value.map(|value| String::from_utf8_lossy(&value).into_owned());
    Ok(Json(Begun { value, interrupted: started.interrupted }))
}

/// A step that has done its work.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FinishedWorkStep")]
pub(crate) struct FinishBody {
    lease: WorkLease,
    name: String,
    /// Any JSON value, at most 256 KiB. Default `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    value: Option<Box<RawValue>>,
}

/// Store the result of a step
pub(crate) async fn finish(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(FinishBody { lease, name, value }): JsonBody<FinishBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let value = value.map_or_else(|| "null".to_owned(), |value| value.get().to_owned());
    to_response(app.external.finish_step(&lease, &name, value).await?).map(|()| NoContent)
}

fn to_response<T>(response: StepResponse<T>) -> Result<T, Problem> {
    match response {
        StepResponse::Done(value) => Ok(value),
        StepResponse::LeaseEnded(reason) => Err(lease_lost(reason)),
        StepResponse::Refused(reason) => Err(Problem::bad_request(reason)),
    }
}
