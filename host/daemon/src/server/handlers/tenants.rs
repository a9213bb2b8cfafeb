//! `/v1/tenants`: signs up, changes and erases tenants.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_queue::{NewTenant, StoreError, Tenant, TenantCreation, TenantName, TenantUpdate};
use jobq_worker::Suspension;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::cell::cell;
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

    app.refresh_tenants().await?;
    let found = app.settings().worker.job_types.tenants.page(&cursor, limit + 1);
    let next = if found.len() > limit { Some(found[limit - 1].name.to_string()) } else { None };
    let tenants = found.iter().take(limit).map(|tenant| describe(&app, tenant, None)).collect();
    Ok(Json(TenantPage { tenants, next }))
}

/// Returns one tenant.
pub(crate) async fn one(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<Json<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    app.refresh_tenants().await?;
    let tenant = app.settings().worker.job_types.tenants.get(name.as_str()).ok_or_else(|| no_such_tenant(&name))?;
    Ok(Json(describe(&app, &tenant, None)))
}

/// Creates or changes a tenant. The status is 201 if it is new.
pub(crate) async fn put(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    JsonBody(TenantFields { plan, suspended }): JsonBody<TenantFields>,
) -> Result<Created<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    if let Some(plan) = &plan {
        require_plan(&app, plan)?;
        if let Some(object) = create(&app, &name, plan, suspended.unwrap_or(false)).await? {
            return Ok(Created { is_new: true, object });
        }
    }

    let tenant = change(&app, &name, TenantUpdate { plan, is_suspended: suspended, ..TenantUpdate::default() }).await?;
    let state = if tenant.is_suspended { "suspended" } else { "active" };
    tracing::info!("the tenant `{name}` is {state}, with the plan `{}`", tenant.plan);
    Ok(Created { is_new: false, object: describe(&app, &tenant, None) })
}

/// Replaces a tenant's token.
pub(crate) async fn rotate_token(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<Json<TenantObject>, Problem> {
    let name = parse_name(&client, &name)?;
    let (token, digest) = token::generate()?;
    let tenant = change(&app, &name, TenantUpdate { token: Some(digest), ..TenantUpdate::default() }).await?;
    tracing::info!("the tenant `{name}` has a new token");
    Ok(Json(describe(&app, &tenant, Some(token))))
}

/// Erases a tenant, and responds once nothing but its usage is left.
pub(crate) async fn erase(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<NoContent, Problem> {
    let name = parse_name(&client, &name)?;
    // The erasure would take the operator's own jobs with it.
    if let Some(overlap) = app.overlap(&name) {
        return Err(Problem::name_overlap(overlap).hint("remove that type before you erase the tenant"));
    }
    update(&app, &name, TenantUpdate { begins_erasure: true, ..TenantUpdate::default() }).await?;

    match app.store.finish_erasure(name.clone()).await {
        Err(StoreError::Refused(reason)) => {
            let detail = format!("the database refuses to delete a job of the tenant `{name}`: {reason}");
            let problem = Problem::new(StatusCode::CONFLICT, "wrong_state", detail);
            return Err(problem.hint("remove the rows that refer to its jobs; the erasure then continues by itself"));
        }
        finished => finished?,
    }
    app.refresh_tenants().await?;
    tracing::info!("the tenant `{name}` has been erased");
    Ok(NoContent)
}

/// Creates a tenant, or returns `None` if it exists.
async fn create(app: &App, name: &TenantName, plan: &str, is_suspended: bool) -> Result<Option<TenantObject>, Problem> {
    app.refresh_tenants().await?;
    if app.settings().worker.job_types.tenants.get(name.as_str()).is_some() {
        return Ok(None);
    }
    if let Some(overlap) = app.overlap(name) {
        return Err(Problem::name_overlap(overlap).hint("choose another name"));
    }

    let (token, digest) = token::generate()?;
    let new = NewTenant { name: name.clone(), plan: plan.to_owned(), token: digest, is_suspended };
    match app.store.create_tenant(new).await? {
        TenantCreation::Created(tenant) => {
            publish(app).await;
            tracing::info!("the tenant `{name}` has signed up, with the plan `{plan}`");
            Ok(Some(describe(app, &tenant, Some(token))))
        }
        TenantCreation::Exists => Ok(None),
        TenantCreation::Overlaps => {
            let types = name.types();
            let detail = format!("the name `{name}` overlaps the operator's job types: the queue has used `{types}`");
            Err(Problem::name_overlap(detail).hint("choose another name"))
        }
    }
}

/// Like [`update`], but refuses a tenant that is being erased.
async fn change(app: &App, name: &TenantName, change: TenantUpdate) -> Result<Tenant, Problem> {
    let tenant = update(app, name, change).await?;
    if tenant.is_erasing {
        let problem = Problem::new(StatusCode::CONFLICT, "wrong_state", Suspension::Erasing(tenant.name).to_string());
        return Err(problem.hint("the name is free again once that has finished"));
    }
    Ok(tenant)
}

async fn update(app: &App, name: &TenantName, update: TenantUpdate) -> Result<Tenant, Problem> {
    let tenant = app.store.update_tenant(name.clone(), update).await?.ok_or_else(|| no_such_tenant(name))?;
    publish(app).await;
    Ok(tenant)
}

/// Puts a stored change into effect in this daemon before the client hears of it. If that fails, the client must still
/// get its token, and the daemon catches up like any other.
async fn publish(app: &App) {
    _ = app.refresh_tenants().await;
}

fn describe(app: &App, tenant: &Tenant, token: Option<String>) -> TenantObject {
    let problem = match app.settings().worker.job_types.suspension(tenant) {
        Some(no_plan @ Suspension::NoPlan(..)) => Some(no_plan.with_remedy()),
        _ => app.overlap(&tenant.name),
    };
    TenantObject {
        name: tenant.name.to_string(),
        plan: tenant.plan.clone(),
        suspended: tenant.is_suspended,
        erasing: tenant.is_erasing,
        problem,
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
    if *client == Client::Anyone {
        let problem = Problem::forbidden("managing tenants is off, because this daemon has no tokens");
        return Err(problem.hint("create one with `jobq token new NAME --role operate`"));
    }
    Ok(())
}

fn require_plan(app: &App, plan: &str) -> Result<(), Problem> {
    let settings = app.settings();
    let plans = &settings.worker.job_types.plans;
    if plans.contains_key(plan) {
        return Ok(());
    }
    let names: Vec<&str> = plans.keys().map(String::as_str).collect();
    let hint = if names.is_empty() {
        "add a table such as [plans.free] to jobq.toml".to_owned()
    } else {
        format!("the plans in jobq.toml are {}", names.join(", "))
    };
    Err(Problem::bad_request(format!("there is no plan `{}`", cell(plan, 64))).hint(hint))
}

fn no_such_tenant(name: &TenantName) -> Problem {
    Problem::not_found(format!("there is no tenant `{name}`"))
}
