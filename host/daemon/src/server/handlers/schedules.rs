//! `/v1/schedules`: what is enqueued regularly.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::jobs::new_job::EnqueuedObject;
use crate::api::schedules::{ScheduleObject, find, run_now};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::author::Author;

/// The schedules.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Schedules {
    schedules: Vec<ScheduleObject>,
}

/// The schedules with their next times, by name
pub(crate) async fn schedules(State(app): State<Arc<App>>) -> Result<Json<Schedules>, Problem> {
    let jobq_queue::Schedules { now, all } = app.reads.schedules().await?;
    let schedules = all.into_iter().map(|schedule| ScheduleObject::new(schedule, now)).collect();
    Ok(Json(Schedules { schedules }))
}

/// Enqueue a job of a schedule now
///
/// The times of the schedule stay as they are.
pub(crate) async fn run(
    State(app): State<Arc<App>>,
    Path(name): Path<String>,
    author: Author,
) -> Result<Json<EnqueuedObject>, Problem> {
    let result = author.scope(run_now(&*app.store, &name, &app.settings())).await?;
    Ok(Json(EnqueuedObject::from(&result)))
}

/// Stop a schedule until it is resumed
///
/// Times that pass meanwhile are left out.
pub(crate) async fn pause(
    State(app): State<Arc<App>>,
    Path(name): Path<String>,
    author: Author,
) -> Result<Json<ScheduleObject>, Problem> {
    author.scope(app.store.pause_schedule(&name)).await?;
    one(&app, &name).await
}

/// Let a schedule go on
pub(crate) async fn resume(
    State(app): State<Arc<App>>,
    Path(name): Path<String>,
    author: Author,
) -> Result<Json<ScheduleObject>, Problem> {
    author.scope(app.store.resume_schedule(&name)).await?;
    one(&app, &name).await
}

async fn one(app: &App, name: &str) -> Result<Json<ScheduleObject>, Problem> {
    let schedule = find(&*app.store, name, &app.settings()).await?;
    Ok(Json(ScheduleObject::new(schedule, Timestamp::now())))
}
