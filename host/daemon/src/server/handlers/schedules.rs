//! `/v1/schedules`: recurring jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::Schedule;
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::jobs::link::JobLink;
use crate::api::jobs::new_job::EnqueuedObject;
use crate::api::schedules::{ScheduleObject, find, run_now};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::response::IfReadable;

/// How many recent jobs are listed for each schedule.
const RECENT: usize = 5;

/// The schedules, sorted by name.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Schedules {
    /// One entry per schedule.
    schedules: Vec<ScheduleRow>,
}

/// A schedule and its recent jobs.
#[derive(Debug, Serialize, JsonSchema)]
struct ScheduleRow {
    #[serde(flatten)]
    object: ScheduleObject,
    /// Its five most recent jobs, newest first.
    recent: Vec<JobLink>,
}

/// Lists the schedules and their next occurrences, sorted by name.
pub(crate) async fn schedules(State(app): State<Arc<App>>, client: Client) -> Result<Json<Schedules>, Problem> {
    let jobq_queue::Schedules { now, all } = app.reads.schedules().await?;
    let mut schedules = Vec::new();
    for schedule in all {
        if !client.covers(&schedule.spec.job_type) {
            continue;
        }
        let recent = app.reads.scheduled_by(&schedule.spec, RECENT).await?.into_iter().map(JobLink::from).collect();
        schedules.push(ScheduleRow { object: ScheduleObject::new(schedule, now), recent });
    }
    Ok(Json(Schedules { schedules }))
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
    let result = author.scope(run_now(&*app.store, &name, &app.settings())).await?;
    Ok(Json(EnqueuedObject::from(&result)))
}

/// Pauses a schedule.
///
/// Occurrences during the pause are skipped.
pub(crate) async fn pause(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
) -> Result<IfReadable<ScheduleObject>, Problem> {
    require_visible(&app, &client, &name).await?;
    author.scope(app.store.pause_schedule(&name)).await?;
    one(&app, &client, &name).await
}

pub(crate) async fn resume(
    State(app): State<Arc<App>>,
    client: Client,
    Path(name): Path<String>,
    author: Author,
) -> Result<IfReadable<ScheduleObject>, Problem> {
    require_visible(&app, &client, &name).await?;
    author.scope(app.store.resume_schedule(&name)).await?;
    one(&app, &client, &name).await
}

async fn one(app: &App, client: &Client, name: &str) -> Result<IfReadable<ScheduleObject>, Problem> {
    let schedule = find(&*app.store, name, &app.settings()).await?;
    Ok(IfReadable::new(client, ScheduleObject::new(schedule, app.store.now())))
}

/// Checks that the client may see the schedule `name`. A client that may read all jobs always passes. Any other client
/// gets a 404 if the schedule doesn't exist, or if its token doesn't cover the schedule's job type. The error suggests
/// no similar names, because they would reveal other schedules.
async fn require_visible(app: &App, client: &Client, name: &str) -> Result<(), Problem> {
    let is_visible = |schedule: &Schedule| schedule.spec.name == name && client.covers(&schedule.spec.job_type);
    if client.may_read_all() || app.reads.schedules().await?.all.iter().any(is_visible) {
        return Ok(());
    }
    Err(Problem::not_found(format!("there is no schedule `{name}` for the job types of this token")))
}
