//! `/v1/daemons`: the daemons of the queue, and which of them are paused.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::WorkerName;

use crate::api::fleet::daemons::{DaemonObject, Daemons, running};
use crate::server::app::App;
use crate::server::problem::Problem;

pub(crate) async fn daemons(State(app): State<Arc<App>>) -> Result<Json<Daemons>, Problem> {
    let daemons = running(&*app.reads).await?;
    Ok(Json(Daemons { daemons: daemons.iter().map(DaemonObject::from).collect() }))
}

/// Stops a daemon from claiming jobs until it is resumed or restarted.
///
/// Its running attempts finish as usual. Any daemon on the queue can handle this request.
pub(crate) async fn pause(
    State(app): State<Arc<App>>,
    Path(worker): Path<String>,
) -> Result<Json<DaemonObject>, Problem> {
    set_paused(&app, &worker, true).await
}

pub(crate) async fn resume(
    State(app): State<Arc<App>>,
    Path(worker): Path<String>,
) -> Result<Json<DaemonObject>, Problem> {
    set_paused(&app, &worker, false).await
}

async fn set_paused(app: &App, worker: &str, is_paused: bool) -> Result<Json<DaemonObject>, Problem> {
    app.store.set_daemon_paused(&WorkerName::new(worker), is_paused).await?;
    let daemons = app.store.daemons().await?;
    match daemons.iter().find(|daemon| daemon.worker == worker) {
        Some(daemon) => Ok(Json(DaemonObject::from(daemon))),
        None => {
            let problem = Problem::not_found(format!("no daemon named `{worker}` is running on this queue"));
            Err(problem.hint("`GET /v1/daemons` lists the running daemons"))
        }
    }
}
