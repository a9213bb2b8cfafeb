//! `/v1/dead`: groups dead jobs, so that they can be inspected and retried together.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::{DropSteps, Filter, Selected, Status};
use schemars::JsonSchema;
use serde::Deserialize;

use super::changes::Changed;
use crate::api::jobs::change::Change;
use crate::api::jobs::dead_groups::DeadGroups;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::job_set::JobSet;
use crate::server::request::retried_jobs::readmit_all;
use crate::server::request::view::View;

/// Lists dead jobs, grouped by type and error.
pub(crate) async fn dead(State(app): State<Arc<App>>, client: Client) -> Result<Json<DeadGroups>, Problem> {
    if client.is_limited() {
        return Ok(Json(View::new(&app, &client).dead_groups().await?));
    }
    let reads = app.reads.clone();
    Ok(Json(app.dead.get(async move { DeadGroups::read(&*reads).await }).await?))
}

/// Options for retrying a group of dead jobs.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct GroupRetry {
    /// Count the jobs in the group without retrying them.
    dry_run: bool,
    /// The `selection` returned by a dry run. Only those jobs are retried.
    #[serde(deserialize_with = "JobSet::not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "JobSet")]
    only: Option<JobSet>,
}

/// Retries the dead jobs in the group with this fingerprint. Their finished steps are kept.
pub(crate) async fn retry(
    State(app): State<Arc<App>>,
    client: Client,
    Path(fingerprint): Path<String>,
    author: Author,
    JsonBody(GroupRetry { dry_run, only }): JsonBody<GroupRetry>,
) -> Result<Json<Changed>, Problem> {
    let Some(jobs) = View::new(&app, &client).dead_groups().await?.jobs_of(&fingerprint) else {
        return Err(Problem::not_found(format!("no dead job has the fingerprint `{fingerprint}`")));
    };
    let jobs = match only {
        Some(only) => only.narrow(Some(jobs)),
        None => jobs,
    };
    if dry_run {
        return Ok(Json(Changed::from(&Selected { jobs, first: Vec::new() })));
    }
    let filter =
        Filter { states: vec![Status::Dead], among: Some(jobs.clone()), limit: jobs.len(), ..Filter::default() };
    let _rooms = readmit_all(&app, &client, &filter).await?;
    let change = Change::Retry(DropSteps::None);
    let sum = author.scope(change.many(&app.queue(), &jobs, &[Status::Dead], |_| ())).await?;
    app.dead.forget();
    Ok(Json(Changed::Done(change.object(&sum))))
}
