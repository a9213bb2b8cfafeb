//! `/v1/schedules`: recurring jobs.

use jobq_config::Settings;
use jobq_hosting::misfits;
use jobq_queue::ScheduleSpec;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::NoContent;
use jobq_queue::{JobType, Schedule};

use crate::api::addition::Addition;
use crate::api::fleet::daemons;
use crate::api::jobs::link::JobLink;
use crate::api::jobs::new_job::EnqueuedObject;
use crate::api::new_schedule::{self, ScheduleFields};
use crate::api::schedules::{ScheduleObject, ScheduleRow, Schedules, find, run_now};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::parameters::Parameters;
use crate::server::response::{Created, IfReadable};

/// How many recent jobs are listed for each schedule.
const RECENT: usize = 5;

/// How many schedules are listed with their recent jobs, which takes a query for each.
const WITH_RECENT: usize = 200;

/// Lists the schedules and their next occurrences, sorted by name.
pub(crate) async fn schedules(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Schedules>, Problem> {
    let selected = client.selected_types(&mut parameters)?;
    parameters.end()?;
    let jobq_queue::Schedules { now, all } = app.reads.schedules().await?;
    let running = daemons::running(&*app.reads).await?;
    let settings = app.settings();
    let written = settings.worker.schedules.iter().flatten().filter(|spec| selected.contains(&spec.job_type));
    let is_stored = |name: &String| all.iter().any(|schedule| schedule.spec.name == *name);
    let not_stored = written.map(|spec| spec.name.clone()).filter(|name| !is_stored(name)).collect();

    let mut schedules = Vec::new();
    for schedule in all {
        if !selected.contains(&schedule.spec.job_type) {
            continue;
        }
        let mut recent = Vec::new();
        if schedules.len() < WITH_RECENT {
            recent.extend(app.reads.scheduled_by(&schedule.spec, RECENT).await?.into_iter().map(JobLink::from));
        }
        schedules.push(ScheduleRow { object: ScheduleObject::among(&running, schedule, now), recent });
    }
    Ok(Json(Schedules { schedules, not_stored }))
}

/// Adds or replaces a schedule. A token that is limited to some types must cover the schedule's name too, so that it
/// can neither take nor discover the names of others.
pub(crate) async fn put(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
    mut parameters: Parameters,
    JsonBody(fields): JsonBody<ScheduleFields>,
) -> Result<Created<ScheduleObject>, Problem> {
    let is_dry_run = parameters.flag("dry_run")?;
    parameters.end()?;
    let settings = app.settings();
    let spec = spec(&name, &fields, &client, &settings)?;
    let context = author.to_add(&app, &client, &Addition::of_schedule(&spec)).await?;
    require_handler(&app, &spec).await?;
    require_fit(&app, &client, &spec).await?;

    if is_dry_run {
        let schedule = Schedule {
            spec,
            is_from_settings: false,
            deployed_with: None,
            next_at: None,
            last_at: None,
            paused_at: None,
            error: None,
        };
        return Ok(Created { is_new: false, object: ScheduleObject::new(schedule, app.store.now()) });
    }

    let is_new = new_schedule::put(&*app.store, &context, spec, client.types().cloned(), &settings).await?;
    let schedule = app.store.schedule(&name).await?;
    let schedule =
        schedule.ok_or_else(|| Problem::not_found(format!("the schedule `{name}` has just been deleted")))?;
    Ok(Created { is_new, object: ScheduleObject::new(schedule, app.store.now()) })
}

/// Validates a schedule, and checks that the client may set it.
pub(super) fn spec(
    name: &str,
    fields: &ScheduleFields,
    client: &Client,
    settings: &Settings,
) -> Result<ScheduleSpec, Problem> {
    check_name(client, name)?;
    client.check_type(&fields.r#type)?;
    Ok(fields.spec(name, settings)?)
}

/// Refuses a schedule whose type has no handler.
pub(super) async fn require_handler(app: &App, spec: &ScheduleSpec) -> Result<(), Problem> {
    let job_type = JobType::parse(&spec.job_type).map_err(|error| Problem::bad_request(error.to_string()))?;
    if app.is_known(&job_type).await? {
        return Ok(());
    }
    Err(Problem::not_found(format!("`{job_type}` has no handler")).hint("check its name, or deploy it first"))
}

/// Fails if the schedule's type has a typed export that its payload doesn't fit.
async fn require_fit(app: &App, client: &Client, spec: &ScheduleSpec) -> Result<(), Problem> {
    let Some(host) = &app.host else { return Ok(()) };
    let Ok(job_type) = JobType::parse(&spec.job_type) else { return Ok(()) };
    let plugin = match host.plugins.current(&spec.job_type) {
        Some(version) => Some(version.plugin().clone()),
        None => app.deployer(client).deployed_component(&job_type).await?,
    };
    plugin
        .and_then(|plugin| misfits::of_schedule(&plugin, spec))
        .map_or(Ok(()), |problem| Err(Problem::bad_request(problem)))
}

/// Deletes a schedule. The jobs that it has enqueued are kept.
pub(crate) async fn delete(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<NoContent, Problem> {
    check_name(&client, &name)?;
    new_schedule::delete(&*app.store, &name, client.types().cloned()).await?;
    Ok(NoContent)
}

/// Enqueues a schedule's job now.
///
/// This doesn't affect the schedule's next occurrence.
pub(crate) async fn run(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
) -> Result<Json<EnqueuedObject>, Problem> {
    require_visible(&app, &client, &name).await?;
    let schedule = find(&*app.store, &name, &app.settings()).await?;
    let context = author.to_add(&app, &client, &Addition::of_schedule(&schedule.spec)).await?;
    let _room = app.reserve(&schedule.spec.job_type, 1).await?;
    let result = run_now(&*app.store, &context, &name, &app.settings()).await?;
    Ok(Json(EnqueuedObject::from(&result)))
}

/// Pauses a schedule.
///
/// Occurrences during the pause are skipped.
pub(crate) async fn pause(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<IfReadable<ScheduleObject>, Problem> {
    require_visible(&app, &client, &name).await?;
    app.store.pause_schedule(&name).await?;
    one(&app, &client, &name).await
}

pub(crate) async fn resume(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
) -> Result<IfReadable<ScheduleObject>, Problem> {
    require_visible(&app, &client, &name).await?;
    app.store.resume_schedule(&name).await?;
    one(&app, &client, &name).await
}

fn check_name(client: &Client, name: &str) -> Result<(), Problem> {
    if client.covers(name) {
        return Ok(());
    }
    let problem = Problem::forbidden(format!("the schedule name `{name}` is outside the `types` of this token"));
    Err(problem.hint("name it like one of the token's job types, such as `acme.nightly` for `acme.*`"))
}

async fn one(app: &App, client: &Client, name: &str) -> Result<IfReadable<ScheduleObject>, Problem> {
    let schedule = find(&*app.store, name, &app.settings()).await?;
    Ok(IfReadable::new(client, ScheduleObject::new(schedule, app.store.now())))
}

/// Checks that the client may see the schedule `name`. A client that may read all jobs always passes. Any other client
/// gets a 404 if the schedule doesn't exist, or if its token doesn't cover the schedule's job type. The error suggests
/// no similar names, because they would reveal other schedules.
async fn require_visible(app: &App, client: &Client, name: &str) -> Result<(), Problem> {
    if client.may_read_all() {
        return Ok(());
    }
    let schedule = if JobType::parse(name).is_ok() { app.reads.schedule(name).await? } else { None };
    if schedule.is_some_and(|schedule| client.covers(&schedule.spec.job_type)) {
        return Ok(());
    }
    Err(Problem::not_found(format!("there is no schedule `{name}` for the job types of this token")))
}
