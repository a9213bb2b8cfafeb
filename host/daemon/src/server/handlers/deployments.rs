//! `/v1/types/{type}` and `/v1/deployments`: handlers that are stored in the queue.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::{ETAG, HeaderMap, HeaderValue};
use axum::response::NoContent;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_hosting::{DeployError, Draft, DraftCode, DraftSecrets, Outcome, Precondition};
use jobq_queue::{Deployment, Digest, JobType, TypePattern};
use jobq_worker::authorization::Denial;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::addition::Addition;
use crate::api::deployments::{DeploymentFields, DeploymentObject, VersionObject};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::{JsonBody, RawBody};
use crate::server::request::parameters::Parameters;
use crate::server::request::precondition::IfMatch;
use crate::server::response::Created;

/// The most bytes of JSON in a deployment's `settings`.
const MAX_SETTINGS: usize = 64 << 10;

/// The largest script that a response includes, in bytes.
const MAX_SHOWN_SOURCE: u64 = 1 << 20;

/// The deployed job types, sorted by name.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct DeployedTypes {
    /// The newest version of each type.
    deployments: Vec<VersionObject>,
}

/// The stored versions of a job type.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct DeployedVersions {
    /// The latest ten, newest first.
    versions: Vec<DeploymentObject>,
}

/// The newest version of a job type, with its script.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct DeployedSource {
    #[serde(flatten)]
    object: DeploymentObject,
    /// The script; `null` if the code isn't text, or is larger than 1 MiB.
    source: Option<String>,
}

/// The result of a deployment.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct DeployResult {
    #[serde(flatten)]
    object: DeploymentObject,
    /// What differs from the previous version: `code`, `settings.KEY` and `secrets.NAME`. If it is empty, no new version
    /// was needed.
    changes: Vec<String>,
}

/// Which version to restore.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Restore {
    /// The number of a stored version.
    version: u64,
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
    let draft = tokio::task::spawn_blocking(move || parse(body.json()?)).await??;

    let outcome = store(&app, &client, &author, &job_type, &draft, &precondition, is_dry_run).await?;
    if !is_dry_run && !outcome.changes.is_empty() {
        app.host()?.gate.changed(&job_type);
    }
    let is_new = outcome.is_new && !is_dry_run;
    let (headers, object) = result(outcome);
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
    let draft = app.host()?.deployments.draft_of(&job_type, version).await?;
    let outcome = store(&app, &client, &author, &job_type, &draft, &precondition, false).await?;
    app.host()?.gate.changed(&job_type);
    let (headers, object) = result(outcome);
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
    app.host()?.deployments.undeploy(&author.to_change(), &job_type, &precondition).await?;
    app.host()?.gate.changed(&job_type);
    Ok(NoContent)
}

async fn store(
    app: &App,
    client: &Client,
    author: &Author,
    job_type: &JobType,
    draft: &Draft,
    precondition: &Precondition,
    is_dry_run: bool,
) -> Result<Outcome, Problem> {
    // The type's tenant may have just signed up, or changed its plan, through another daemon.
    app.tenants()?.refresh().await?;
    let context = author.to_add(app, client, &Addition::to(job_type.as_str(), draft.code.size())).await?;
    Ok(app.host()?.deployments.deploy(&context, job_type, draft, precondition, is_dry_run).await?)
}

/// Returns the type that a request wants to change.
fn deployable(client: &Client, name: &str) -> Result<JobType, Problem> {
    // Without tokens, any local process could run code with the grants of a ceiling.
    if *client == Client::Anyone {
        let problem = Problem::forbidden("deploying over HTTP is off, because this daemon has no tokens");
        return Err(problem.hint("create one with `jobq token new NAME --role deploy`"));
    }
    covered(client, name)
}

fn covered(client: &Client, name: &str) -> Result<JobType, Problem> {
    client.check_type(name)?;
    JobType::parse(name).map_err(|error| Problem::bad_request(error.to_string()))
}

/// Returns the versions of a type, newest first. There is at least one.
async fn stored_versions(app: &App, client: &Client, name: &str) -> Result<Vec<Deployment>, Problem> {
    let job_type = covered(client, name)?;
    let versions = app.reads.deployments(job_type.clone()).await?;
    if versions.is_empty() {
        return Err(DeployError::NotDeployed(job_type).into());
    }
    Ok(versions)
}

fn parse(body: &[u8]) -> Result<Draft, Problem> {
    let invalid = |what: String| Problem::bad_request(format!("invalid request body: {what}"));
    let fields: DeploymentFields = serde_json::from_slice(body).map_err(|error| invalid(error.to_string()))?;
    let given = |bytes: Vec<u8>| DraftCode::Given {
        extension: fields.language.extension(&bytes).to_owned(),
        bytes: bytes.into(),
    };
    let code = match (fields.source, fields.source_base64) {
        (None, None) => DraftCode::Keep(fields.language),
        (Some(source), None) => given(source.into_bytes()),
        (None, Some(encoded)) => {
            given(STANDARD.decode(encoded).map_err(|error| invalid(format!("`source_base64`: {error}")))?)
        }
        (Some(_), Some(_)) => return Err(invalid("expected either `source` or `source_base64`".to_owned())),
    };

    let settings = fields.settings.as_ref().map_or("{}", |settings| settings.get());
    if settings.len() > MAX_SETTINGS {
        return Err(Problem::too_large(format!("`settings` has more than {MAX_SETTINGS} bytes")));
    }
    let settings = serde_json::from_str(settings).map_err(|error| invalid(format!("`settings`: {error}")))?;
    // A request that only rotates a secret must not widen the type's grants to its ceiling.
    let keeps_settings = fields.settings.is_none() && matches!(code, DraftCode::Keep(_));
    let settings = if keeps_settings { None } else { Some(settings) };
    let secrets = fields.secrets.map_or(DraftSecrets::Keep, DraftSecrets::Given);
    Ok(Draft { code, settings, secrets })
}

fn result(Outcome { deployment, changes, .. }: Outcome) -> (HeaderMap, DeployResult) {
    (etag(deployment.spec.digest), DeployResult { object: deployment.into(), changes })
}

fn etag(digest: Digest) -> HeaderMap {
    let value = HeaderValue::from_str(&format!("\"{digest}\""));
    value.into_iter().map(|value| (ETAG, value)).collect()
}

impl From<DeployError> for Problem {
    fn from(error: DeployError) -> Self {
        let detail = error.to_string();
        match error {
            DeployError::Store(error) => error.into(),
            DeployError::Invalid(_) => Self::bad_request(detail),
            DeployError::NoCeiling(_) => Self::forbidden(detail)
                .hint("the operator allows deployments with a table such as [jobs.\"acme.*\"] in jobq.toml"),
            DeployError::Reserved(_) | DeployError::OverCeiling { .. } | DeployError::TooManyTypes { .. } => {
                Self::new(StatusCode::FORBIDDEN, "over_ceiling", detail)
            }
            DeployError::NoWasm => Self::new(StatusCode::FORBIDDEN, "over_ceiling", detail)
                .hint("the operator allows it with `wasm = true` in the plan"),
            DeployError::Suspended(suspension) => Denial::Suspended(suspension).into(),
            DeployError::TooLarge { .. } => Self::too_large(detail),
            DeployError::OutOfService(_)
            | DeployError::NeedsRestart { .. }
            | DeployError::FromFile(_)
            | DeployError::Contended(_) => Self::new(StatusCode::CONFLICT, "wrong_state", detail),
            DeployError::NoSecretKey | DeployError::WrongSecretKey => {
                Self::new(StatusCode::CONFLICT, "no_secret_key", detail)
                    .hint("the operator has to give every daemon the same JOBQ_SECRET_KEY")
            }
            DeployError::Unloadable(_) => Self::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid_code", detail),
            DeployError::NotDeployed(_) | DeployError::NoVersion(..) => Self::not_found(detail),
            DeployError::PreconditionFailed(_) => {
                Self::new(StatusCode::PRECONDITION_FAILED, "precondition_failed", detail)
                    .hint("get the type again, and repeat the request with its `digest`")
            }
        }
    }
}
