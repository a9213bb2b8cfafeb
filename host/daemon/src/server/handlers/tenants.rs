//! `/v1/tenants`: signs up, changes and erases tenants.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_hosting::{TenantAdmin, TenantError};
use jobq_queue::{NewTenant, Tenant, TenantName, TenantUpdate};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::instant::Instant;
use crate::api::token;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;
use crate::server::request::parameters::Parameters;
use crate::server::response::Created;

const DEFAULT_PAGE_SIZE: usize = 200;
const MAX_PAGE_SIZE: usize = 1_000;

/// A customer that owns the job types under its name.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Tenant")]
pub(crate) struct TenantObject {
    /// Its name. The tenant `acme` owns the types that match `acme.*`.
    name: String,
    /// The name of its plan.
    plan: String,
    /// Whether an operator has suspended it.
    suspended: bool,
    /// Whether its erasure has begun.
    erasing: bool,
    /// What in this daemon's settings keeps it from working, such as a missing plan; otherwise `null`.
    problem: Option<String>,
    /// When it was created.
    created_at: Instant,
    /// Its token, if this request has created one; otherwise `null`. It can't be read again.
    token: Option<String>,
}

/// A page of tenants, sorted by name.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct TenantPage {
    /// One entry per tenant.
    tenants: Vec<TenantObject>,
    /// The `cursor` for the next page; `null` on the last page.
    next: Option<String>,
}

/// What to set. An omitted field keeps its value.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TenantFields {
    /// The name of a `[plans.NAME]` table in the settings. A new tenant needs one.
    plan: Option<String>,
    /// Whether the tenant is suspended. A new tenant isn't by default.
    suspended: Option<bool>,
}

/// Lists the tenants, a page at a time.
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<TenantPage>, Problem> {
    require_token(&client)?;
    let cursor = parameters.one("cursor")?.unwrap_or_default();
    let limit = parameters.page_size(MAX_PAGE_SIZE)?.unwrap_or(DEFAULT_PAGE_SIZE);
    parameters.end()?;

    app.tenants()?.refresh().await?;
    let found = app.settings().worker.job_types.tenants.page(&cursor, limit + 1);
    let next = if found.len() > limit { Some(found[limit - 1].name.to_string()) } else { None };
    let admin = app.tenants()?;
    let tenants = found.iter().take(limit).map(|tenant| describe(&admin, tenant, None)).collect();
    Ok(Json(TenantPage { tenants, next }))
}

/// Returns one tenant.
pub(crate) async fn one(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<Json<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    let tenant = app.tenants()?.find(&name).await?.ok_or(TenantError::NotFound(name))?;
    Ok(Json(describe(&app.tenants()?, &tenant, None)))
}

/// Creates or changes a tenant. The status is 201 if it is new.
pub(crate) async fn put(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    JsonBody(TenantFields { plan, suspended }): JsonBody<TenantFields>,
) -> Result<Created<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    if let Some(plan) = plan.clone() {
        let (token, digest) = token::generate()?;
        let new = NewTenant { name: name.clone(), plan, token: digest, is_suspended: suspended.unwrap_or(false) };
        if let Some(tenant) = app.tenants()?.sign_up(new).await? {
            return Ok(Created { is_new: true, object: describe(&app.tenants()?, &tenant, Some(token)) });
        }
    }

    let change = TenantUpdate { plan, is_suspended: suspended, ..TenantUpdate::default() };
    let tenant = app.tenants()?.change(&name, change).await?;
    let state = if tenant.is_suspended { "suspended" } else { "active" };
    tracing::info!("the tenant `{name}` is {state}, with the plan `{}`", tenant.plan);
    Ok(Created { is_new: false, object: describe(&app.tenants()?, &tenant, None) })
}

/// Replaces a tenant's token.
pub(crate) async fn rotate_token(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<Json<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    let (token, digest) = token::generate()?;
    let tenant = app.tenants()?.change(&name, TenantUpdate { token: Some(digest), ..TenantUpdate::default() }).await?;
    tracing::info!("the tenant `{name}` has a new token");
    Ok(Json(describe(&app.tenants()?, &tenant, Some(token))))
}

/// Erases a tenant, and responds once nothing but its usage is left.
pub(crate) async fn erase(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<NoContent, Problem> {
    let name = parse_name(&client, &name)?;
    app.tenants()?.erase(&name).await?;
    Ok(NoContent)
}

fn describe(admin: &TenantAdmin<'_>, tenant: &Tenant, token: Option<String>) -> TenantObject {
    TenantObject {
        name: tenant.name.to_string(),
        plan: tenant.plan.clone(),
        suspended: tenant.is_suspended,
        erasing: tenant.is_erasing,
        problem: admin.problem(tenant),
        created_at: Instant(tenant.created_at),
        token,
    }
}

fn parse_name(client: &Client, name: &str) -> Result<TenantName, Problem> {
    require_token(client)?;
    TenantName::parse(name).map_err(|error| Problem::bad_request(error.to_string()))
}

/// Without tokens, any local process could erase a tenant, and a tenant's token would limit nothing.
fn require_token(client: &Client) -> Result<(), Problem> {
    if *client == Client::LocalOperator {
        let problem = Problem::forbidden("managing tenants is off, because this daemon has no tokens");
        return Err(problem.hint("create one with `jobq token new NAME --role operate`"));
    }
    Ok(())
}

impl From<TenantError> for Problem {
    fn from(error: TenantError) -> Self {
        let detail = error.to_string();
        match error {
            TenantError::NotFound(_) => Self::not_found(detail),
            TenantError::NoPlan { plans, .. } if plans.is_empty() => {
                Self::bad_request(detail).hint("add a table such as [plans.free] to jobq.toml")
            }
            TenantError::NoPlan { plans, .. } => {
                Self::bad_request(detail).hint(format!("the plans in jobq.toml are {}", plans.join(", ")))
            }
            TenantError::NameTaken(_) => Self::name_overlap(detail).hint("choose another name"),
            TenantError::HasOperatorTypes(_) => {
                Self::name_overlap(detail).hint("remove that type before you erase the tenant")
            }
            TenantError::Erasing(_) => Self::new(StatusCode::CONFLICT, "wrong_state", detail)
                .hint("the name is free again once that has finished"),
            TenantError::Undeletable(..) => Self::new(StatusCode::CONFLICT, "wrong_state", detail)
                .hint("remove the rows that refer to its jobs; the erasure then continues by itself"),
            TenantError::Store(error) => error.into(),
        }
    }
}
