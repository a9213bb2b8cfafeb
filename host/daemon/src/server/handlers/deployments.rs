//! `/v1/types/{type}` and `/v1/deployments`: handlers that are stored in the queue.

use crate::api::deployments::DeployResult;
use crate::api::deployments::DeployedTypes;
use crate::api::deployments::DeployedVersions;
use crate::api::deployments::Restore;
use crate::server::response::Binary;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::header::{ETAG, HeaderMap, HeaderValue};
use axum::response::NoContent;
use jobq_hosting::{Action, DeployError, Outcome, ReleaseDraft, TypeOutcome};
use jobq_queue::{Deployment, Digest, JobType, TypePattern};
use schemars::JsonSchema;
use serde::Serialize;

use super::releases::{self, Refused};
use crate::api::deployments::{DeploymentFields, DeploymentObject, VersionObject};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::{JsonBody, RawBody};
use crate::server::request::drafts::{self, Files};
use crate::server::request::parameters::Parameters;
use crate::server::request::precondition::IfMatch;
use crate::server::response::Created;

/// The largest script that a response includes, in bytes.
const MAX_SHOWN_SOURCE: u64 = 1 << 20;

/// The newest version of a job type, with its script.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct DeployedSource {
    #[serde(flatten)]
    object: DeploymentObject,
    /// The script; `null` if the code isn't text, or is larger than 1 MiB.
    source: Option<String>,
}

/// Lists the deployed types that the client's token covers.
pub(crate) async fn list(State(app): State<Arc<App>>, client: Client) -> Result<Json<DeployedTypes>, Problem> {
    let mut deployments = Vec::new();
    for pattern in client.types_within(TypePattern::any()).iter() {
        deployments.extend(app.reads.deployed_types(pattern.clone()).await?.iter().map(VersionObject::from));
    }
    deployments.sort_by(|one, other| one.r#type.cmp(&other.r#type));
    Ok(Json(DeployedTypes { deployments }))
}

/// Returns the newest version of a type.
pub(crate) async fn newest(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<(HeaderMap, Json<DeployedSource>), Problem> {
    let newest = stored_versions(&app, &client, &name).await?.swap_remove(0);
    let mut source = None;
    if newest.code_len <= MAX_SHOWN_SOURCE && !matches!(newest.spec.extension.as_str(), "wasm" | "pyz") {
        let code = app.reads.deployed_code(newest.version.job_type.clone(), newest.spec.digest).await?;
        source = code.and_then(|code| String::from_utf8(code).ok());
    }
    Ok((etag(newest.spec.digest), Json(DeployedSource { object: newest.into(), source })))
}

/// Returns the code of a stored version, as the file that was deployed.
pub(crate) async fn code(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    mut parameters: Parameters,
) -> Result<Binary, Problem> {
    let number = parameters.parsed("version", str::parse::<u64>)?;
    parameters.end()?;
    let versions = stored_versions(&app, &client, &name).await?;
    let mut code = None;
    if let Some(Deployment { version, .. }) =
        versions.iter().find(|it| number.is_none_or(|number| it.version.number == number))
    {
        code = app.reads.deployed_code(version.job_type.clone(), version.digest).await?;
    }
    code.map(Binary).ok_or_else(|| Problem::not_found(format!("that version of `{name}` isn't stored, or has no code")))
}

/// Lists the stored versions of a type.
pub(crate) async fn versions(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<Json<DeployedVersions>, Problem> {
    let versions = stored_versions(&app, &client, &name).await?;
    Ok(Json(DeployedVersions { versions: versions.into_iter().map(DeploymentObject::from).collect() }))
}

/// Deploys a type. The status is 201 if it wasn't deployed before.
pub(crate) async fn deploy(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
    IfMatch(precondition): IfMatch,
    mut parameters: Parameters,
    body: RawBody<DeploymentFields>,
) -> Result<(HeaderMap, Created<DeployResult>), Problem> {
    let job_type = deployable(&client, &name)?;
    let is_dry_run = parameters.flag("dry_run")?;
    parameters.end()?;
    // Deploying needs the daemon's sandbox, to load the code.
    app.host()?;
    let draft =
        tokio::task::spawn_blocking(move || drafts::of_type(drafts::parse(body.json()?)?, precondition, &Files::new()))
            .await??;
    let draft = ReleaseDraft::new([(job_type, draft)].into(), Vec::new());

    let outcome = releases::store(&app, &client, &author, &draft, is_dry_run).await;
    let outcome = only_type(outcome)?;
    let is_new = outcome.action == Action::Add && !is_dry_run;
    let (headers, object) = result(outcome, &app).await?;
    Ok((headers, Created { is_new, object }))
}

/// Deploys an earlier version again, with its settings and secrets.
pub(crate) async fn restore(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
    IfMatch(precondition): IfMatch,
    JsonBody(Restore { version }): JsonBody<Restore>,
) -> Result<(HeaderMap, Json<DeployResult>), Problem> {
    let job_type = deployable(&client, &name)?;
    let draft = app.deployer(&client).restoring(&job_type, version, precondition).await?;
    let outcome = only_type(releases::store(&app, &client, &author, &draft, false).await)?;
    let (headers, object) = result(outcome, &app).await?;
    Ok((headers, Json(object)))
}

/// Deletes every version of a type. Its jobs and schedules are kept.
pub(crate) async fn delete(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
    IfMatch(precondition): IfMatch,
) -> Result<NoContent, Problem> {
    let job_type = deployable(&client, &name)?;
    app.deployer(&client).undeploy(&author.to_change(), &job_type, &precondition).await?;
    app.deployment_changed(&job_type);
    Ok(NoContent)
}

/// Returns the type that a request wants to change.
fn deployable(client: &Client, name: &str) -> Result<JobType, Problem> {
    client.check_may_deploy()?;
    client.covered_type(name)
}

/// Returns the versions of a type, newest first. There is at least one.
async fn stored_versions(app: &App, client: &Client, name: &str) -> Result<Vec<Deployment>, Problem> {
    let job_type = client.covered_type(name)?;
    let versions = app.reads.deployments(job_type.clone()).await?;
    if versions.is_empty() {
        return Err(DeployError::NotDeployed(job_type).into());
    }
    Ok(versions)
}

/// Returns what a release of one type has done to it.
fn only_type(outcome: Result<Outcome, Refused>) -> Result<TypeOutcome, Problem> {
    let outcome = outcome.map_err(|refused| match refused {
        Refused::Deployment(error) => error.without_type().into(),
        Refused::Request(problem) => problem,
    });
    outcome?.types.pop().ok_or_else(Problem::aborted)
}

async fn result(
    TypeOutcome { job_type, deployment, changes, .. }: TypeOutcome,
    app: &App,
) -> Result<(HeaderMap, DeployResult), Problem> {
    let expected = deployment.ok_or_else(Problem::aborted)?;
    // The stored version also says who deployed it. The deployment has succeeded even if that can't be read.
    let versions = app.store.deployments(job_type).await.unwrap_or_default();
    let deployment = versions.into_iter().find(|stored| stored.version == expected.version).unwrap_or(expected);
    Ok((etag(deployment.spec.digest), DeployResult { object: deployment.into(), changes }))
}

fn etag(digest: Digest) -> HeaderMap {
    let value = HeaderValue::from_str(&format!("\"{digest}\""));
    value.into_iter().map(|value| (ETAG, value)).collect()
}
