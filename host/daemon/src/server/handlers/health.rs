//! `/livez` and `/readyz`, for whatever watches the daemon.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use jobq_queue::{Daemon, Timestamp};

use crate::server::app::App;

/// Whether the daemon answers
pub(crate) async fn livez() -> String {
    "ok\n".to_owned()
}

/// Whether the daemon runs jobs: the database can be written, the plugins are loaded, and it is neither stopping nor quiet
pub(crate) async fn readyz(State(app): State<Arc<App>>) -> Result<String, (StatusCode, String)> {
    match obstacle(&app).await {
        None => Ok("ok\n".to_owned()),
        Some(reason) => Err((StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"))),
    }
}

/// The daemon writes a report about itself when it has started and at least every 30 s, which proves that it can write.
async fn obstacle(app: &App) -> Option<String> {
    if app.stopping.is_cancelled() {
        return Some("the daemon is stopping".to_owned());
    }
    let reports = async {
        app.store.health().await?;
        app.reads.daemons().await
    };
    let reports = match reports.await {
        Ok(reports) => reports,
        Err(error) => return Some(error.to_string()),
    };
    let Some(own) = reports.into_iter().find(|daemon| daemon.worker == app.worker) else {
        return Some("the daemon is starting".to_owned());
    };
    if own.quiet_since.is_some() {
        return Some("it is quiet, and claims no jobs until it is resumed or restarted".to_owned());
    }
    if Timestamp::now().since(own.seen_at) >= Daemon::SILENT {
        return Some("the database has not been written for a while".to_owned());
    }
    let is_compiling = |state: &str, digest: &Option<String>| state == "compiling" && digest.is_none();
    let first = own.plugins.iter().find(|plugin| is_compiling(&plugin.state, &plugin.digest))?;
    Some(format!("the plugin `{}` is being compiled", first.file))
}
