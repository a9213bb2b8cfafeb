//! `POST /v1/work/complete/batch`: completes many attempts with one request and one commit.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_worker::Report;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::work_lease::WorkLease;
use super::work_reports::{json_text, to_response};
use crate::api::jobs::new_job::deserialize_some;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;

const MAX_COMPLETIONS: usize = 1_000;

/// A batch of successful attempts.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkResults {
    /// The completions, at most 1,000.
    completions: Vec<Completion>,
}

/// The result of an attempt that has no follow-up jobs.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Completion {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// Any JSON value, stored byte for byte. It is withheld if it exceeds the type's `max_result`. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    result: Option<Box<RawValue>>,
    /// Why the worker doesn't send the result, such as `it contains the secret KEY`. The job completes without one.
    #[serde(default)]
    withheld: Option<String>,
    /// The names of all steps and waits that the handler has reached in this attempt.
    #[serde(default)]
    reached: Vec<String>,
}

/// The outcome of each completion.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct CompletionErrors {
    /// One entry per completion, in request order: `null` if it was recorded, otherwise the error that
    /// `/v1/work/complete` would have returned.
    errors: Vec<Option<Problem>>,
}

/// Completes several attempts in one request. If one completion is rejected, the other completions are still recorded.
pub(crate) async fn complete(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(WorkResults { completions }): JsonBody<WorkResults>,
) -> Result<Json<CompletionErrors>, Problem> {
    if completions.len() > MAX_COMPLETIONS {
        let detail = format!("`completions` has {} entries: expected at most {MAX_COMPLETIONS}", completions.len());
        return Err(Problem::bad_request(detail));
    }
    let (leases, results): (Vec<_>, Vec<_>) =
        completions.into_iter().map(|it| (it.lease, (it.result, it.withheld, it.reached))).unzip();
    let leases = WorkLease::authorize_each(leases, &app, &client).await?;

    let mut errors = Vec::with_capacity(leases.len());
    let mut reports = Vec::with_capacity(leases.len());
    for (lease, (result, withheld, reached)) in leases.into_iter().zip(results) {
        match lease {
            Ok(lease) => {
                let result = json_text(result);
                reports.push((lease, Report::Completed { result, withheld, follow_ups: Vec::new(), reached }));
                errors.push(None);
            }
            Err(_) => errors.push(Some(WorkLease::not_allowed())),
        }
    }

    let reported = app.host()?.external.report_many(&author.to_change(), reports).await?;
    if let Some(error) = reported.iter().find_map(|reported| reported.as_ref().err()) {
        app.host()?.health.request_failed(error);
    }
    // `reported` has no entries for the completions whose lease was refused above. Its entries correspond, in order, to
    // the entries of `errors` that are still `None`.
    for (error, reported) in errors.iter_mut().filter(|error| error.is_none()).zip(reported) {
        *error = reported.map_err(Problem::from).and_then(to_response).err();
    }
    Ok(Json(CompletionErrors { errors }))
}
