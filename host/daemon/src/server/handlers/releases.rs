//! `/v1/releases`: types and schedules that are deployed together, and rolled back together.

use crate::api::addition::Addition;
use crate::api::format::cell::cell;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::RawBody;
use crate::server::request::parameters::Parameters;
use crate::server::response::Created;
use axum::Json;
use axum::extract::Path;
use axum::extract::State;
use axum::http::StatusCode;
use jobq_config::Settings;
use jobq_hosting::Deployer;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobq_hosting::{Action, DeployError, DraftCode, Outcome, Precondition, ReleaseDraft};
use jobq_queue::{CodeOwner, JobType, ScheduleSpec, TenantName};

use super::schedules;
use crate::api::releases::{ReleaseFields, ReleaseObject, Released, Releases};
use crate::server::request::drafts;

/// The most types in one release, and the most schedules.
const MAX_ENTRIES: usize = 1_000;

/// Why a release wasn't stored.
pub(super) enum Refused {
    Deployment(DeployError),
    Request(Problem),
}

impl From<Refused> for Problem {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::Deployment(error) => error.into(),
            Refused::Request(problem) => problem,
        }
    }
}

/// Lists the latest releases.
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Releases>, Problem> {
    let owner = take_owner(&mut parameters, &client)?;
    parameters.end()?;
    let deployer = Deployer { store: &*app.reads, ..app.deployer(&client) };
    Ok(Json(Releases { releases: deployer.releases(&owner).await?.into_iter().map(ReleaseObject::from).collect() }))
}

/// Stores a release. The status is 201 if it has changed anything.
pub(crate) async fn create(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    mut parameters: Parameters,
    body: RawBody<ReleaseFields>,
) -> Result<Created<Released>, Problem> {
    client.check_may_deploy()?;
    let is_dry_run = parameters.flag("dry_run")?;
    parameters.end()?;
    // Deploying needs the daemon's sandbox, to load the code.
    app.host()?;

    let sender = client.clone();
    let settings = app.settings();
    let draft = tokio::task::spawn_blocking(move || draft(drafts::parse(body.json()?)?, &sender, &settings)).await??;
    for spec in draft.schedules.iter().filter(|spec| !draft.types.contains_key(spec.job_type.as_str())) {
        schedules::require_handler(&app, spec).await.map_err(|problem| about_schedule(&spec.name, problem))?;
    }
    if draft.is_whole_project {
        require_granted_types(&app, &client, &draft).await?;
    }
    let outcome = store(&app, &client, &author, &draft, is_dry_run).await?;
    Ok(Created { is_new: outcome.number.is_some(), object: outcome.into() })
}

/// Fails if a grant in `draft` names a job type that has no handler, whose jobs would never run.
async fn require_granted_types(app: &App, client: &Client, draft: &ReleaseDraft) -> Result<(), Problem> {
    let mut known: BTreeSet<JobType> = draft.types.keys().cloned().collect();
    for (job_type, version) in &draft.types {
        for key in ["enqueue", "read_results"] {
            let grant = version.settings.as_ref().and_then(|settings| settings.get(key)?.as_array());
            // Patterns aren't job types. A client doesn't learn which types exist outside its own.
            let named = grant.into_iter().flatten().filter_map(|name| JobType::parse(name.as_str()?).ok());
            for granted in named.filter(|granted| client.check_type(granted.as_str()).is_ok()) {
                if !known.contains(&granted) && !app.is_known(&granted).await? {
                    let detail = format!("`{job_type}` is refused: `{key}` names `{granted}`, which has no handler");
                    return Err(Problem::not_found(detail).hint("check its name, or deploy its file first"));
                }
                known.insert(granted);
            }
        }
    }
    Ok(())
}

/// Stores the release that undoes another, which is a number or `latest`.
pub(crate) async fn roll_back(
    State(app): State<Arc<App>>,
    client: Client,
    Path(release): Path<String>,
    author: Author,
    mut parameters: Parameters,
) -> Result<Json<Released>, Problem> {
    client.check_may_deploy()?;
    let owner = take_owner(&mut parameters, &client)?;
    let is_dry_run = parameters.flag("dry_run")?;
    parameters.end()?;
    let number = match release.as_str() {
        "latest" => None,
        text => Some(text.parse().map_err(|_| Problem::bad_request("expected the number of a release, or `latest`"))?),
    };

    app.refresh_tenants().await?;
    let deployer = app.deployer(&client);
    let draft = deployer.rolling_back(&owner, number).await?;
    // A rollback stores no code, and must work on a nearly full disk, so the disk isn't checked.
    addition(&draft).check(None, &app.settings())?;
    let context = author.requiring(app.tenants_of(client.name(), draft.job_types()));
    let outcome = deployer.release(&context, &draft, is_dry_run, || author.is_waiting()).await;
    let outcome = outcome.map_err(|error| explain_race(error.into()))?;
    announce(&app, &outcome);
    Ok(Json(outcome.into()))
}

/// The preconditions of a rollback aren't the client's, so it can't make sense of their error.
fn explain_race(problem: Problem) -> Problem {
    if problem.status != StatusCode::PRECONDITION_FAILED {
        return problem;
    }
    let problem = Problem::new(StatusCode::CONFLICT, "wrong_state", "another release has changed the same types");
    problem.hint("nothing was rolled back; see `jobq releases`")
}

/// Checks and stores `draft`, and tells this daemon's pool.
pub(super) async fn store(
    app: &App,
    client: &Client,
    author: &Author,
    draft: &ReleaseDraft,
    is_dry_run: bool,
) -> Result<Outcome, Refused> {
    // A type's tenant may have just signed up, or changed its plan, through another daemon.
    app.refresh_tenants().await.map_err(|error| Refused::Request(error.into()))?;
    let context = author.to_add(app, client, &addition(draft)).await.map_err(Refused::Request)?;
    let outcome = app.deployer(client).release(&context, draft, is_dry_run, || author.is_waiting()).await;
    let outcome = outcome.map_err(Refused::Deployment)?;
    announce(app, &outcome);
    Ok(outcome)
}

fn addition(draft: &ReleaseDraft) -> Addition {
    let mut sizes = BTreeMap::new();
    for version in draft.types.values() {
        if let DraftCode::Given { digest, bytes, .. } = &version.code {
            sizes.insert(digest, bytes.len());
        }
    }
    Addition { types: draft.job_types().map(str::to_owned).collect(), bytes: sizes.values().sum() }
}

fn announce(app: &App, outcome: &Outcome) {
    if outcome.number.is_none() {
        return;
    }
    for changed in outcome.types.iter().filter(|it| it.action != Action::Keep) {
        app.deployment_changed(&changed.job_type);
    }
}

/// Validates a request, and checks that the client may deploy everything in it.
fn draft(fields: ReleaseFields, client: &Client, settings: &Settings) -> Result<ReleaseDraft, Problem> {
    if fields.types.len().max(fields.schedules.len()).max(fields.code.len()) > MAX_ENTRIES {
        return Err(Problem::too_large(format!("a release may have {MAX_ENTRIES} types, and as many schedules")));
    }
    let files = drafts::files(fields.code)?;
    let mut types = BTreeMap::new();
    for (name, fields) in fields.types {
        let job_type = client.covered_type(&name)?;
        let about_type = |problem: Problem| {
            let detail = format!("`{name}` is refused: {}", problem.detail);
            problem.with_detail(detail)
        };
        types.insert(job_type, drafts::of_type(fields, Precondition::default(), &files).map_err(about_type)?);
    }

    let mut specs: Vec<ScheduleSpec> = Vec::new();
    for (name, fields) in &fields.schedules {
        specs.push(schedules::spec(name, fields, client, settings).map_err(|problem| about_schedule(name, problem))?);
    }
    let mut draft = ReleaseDraft::new(types, specs);
    draft.is_whole_project = fields.whole_project;
    Ok(draft)
}

fn about_schedule(name: &str, problem: Problem) -> Problem {
    let detail = format!("the schedule `{}` is refused: {}", cell(name, 64), problem.detail);
    problem.with_detail(detail)
}

/// Returns whose releases a request concerns: the client's own, or those of the tenant in the parameter `tenant`.
fn take_owner(parameters: &mut Parameters, client: &Client) -> Result<CodeOwner, Problem> {
    let named = parameters.parsed("tenant", TenantName::parse)?;
    if let Some(tenant) = &named {
        client.check_type(tenant.types().as_str())?;
    }
    Ok(named.or_else(|| client.tenant()).map_or(CodeOwner::Operator, CodeOwner::Tenant))
}
