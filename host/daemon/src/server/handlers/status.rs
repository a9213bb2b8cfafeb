//! `GET /v1/status`: a summary of the whole queue.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use schemars::JsonSchema;
use serde::Serialize;

use super::recent::Rates;
use crate::api::fleet::daemons;
use crate::api::format::instant::Instant;
use crate::api::status::StatusObject;
use crate::server::app::App;
use crate::server::problem::Problem;

/// The state of the queue.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Status")]
pub(crate) struct QueueStatus {
    #[serde(flatten)]
    status: StatusObject,
    /// When the oldest due job of any type became due; `null` if no job is due.
    oldest_due: Option<Instant>,
    /// The version of jobq.
    version: &'static str,
    /// The recent throughput of the queue.
    rates: Rates,
}

/// Returns the job counts, pauses and running daemons.
///
/// The numbers of completed and cancelled jobs are cached, so in a large queue they may be a few seconds old.
pub(crate) async fn status(State(app): State<Arc<App>>) -> Result<Json<QueueStatus>, Problem> {
    let overview = app.overview().await?;
    let running = daemons::running(&*app.reads).await?;
    let states = app.reads.types().await?;
    let oldest_due = overview.types.iter().filter_map(|found| found.oldest_due).min();
    Ok(Json(QueueStatus {
        status: StatusObject::new(&overview, &running, &states, &app.settings(), app.reads.now()),
        oldest_due: oldest_due.map(Instant),
        version: env!("CARGO_PKG_VERSION"),
        rates: Rates::new(&app.reads.activity(Rates::READ).await?),
    }))
}
