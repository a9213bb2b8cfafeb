//! `/livez` and `/readyz`, for health probes.
//!
//! These routes need no token, so their responses are fixed strings that can't leak a path, host or plugin name.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use jobq_queue::{Daemon, StoreError};

use crate::server::QUEUE_HEADER;
use crate::server::app::App;

/// Always succeeds. It doesn't use the database, so it only shows that the daemon is responding.
pub(crate) async fn livez(State(app): State<Arc<App>>) -> ([(&'static str, String); 1], String) {
    let queue_id = app.host.as_ref().map(|host| host.queue_id.clone()).unwrap_or_default();
    ([(QUEUE_HEADER, queue_id)], "ok\n".to_owned())
}

/// Reports whether the daemon is ready: it has loaded its handlers since it started, its claims and writes succeed,
/// and it is neither stopping nor paused.
pub(crate) async fn readyz(State(app): State<Arc<App>>) -> Result<String, (StatusCode, String)> {
    match obstacle(&app).await {
        None => Ok("ok\n".to_owned()),
        Some(reason) => Err((StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"))),
    }
}

/// Returns why the daemon isn't ready, or `None` if it is.
///
/// To check that the daemon can write to the database, this looks at the age of the daemon's status report. Each daemon
/// writes that report at startup, and then at least every 30 s.
async fn obstacle(app: &App) -> Option<&'static str> {
    if app.stopping.is_cancelled() {
        return Some("the daemon is stopping");
    }
    let Some(host) = &app.host else { return Some("no daemon is running") };
    let reports = async {
        app.store.health().await?;
        app.reads.daemons().await
    };
    let reports = match reports.await {
        Ok(reports) => reports,
        Err(error) => return Some(describe(&error)),
    };
    if host.health.failure().is_some() {
        return Some("the daemon's claims or writes are failing; see its log");
    }
    let Some(own) = reports.into_iter().find(|daemon| daemon.worker == host.worker) else {
        return Some("the daemon is starting");
    };
    if own.paused_at.is_some() {
        return Some("the daemon is paused and claims no jobs until it is resumed or restarted");
    }
    if app.reads.now().since(own.seen_at) >= Daemon::SILENT {
        return Some("the daemon has not written to the database recently");
    }
    *host.startup.borrow()
}

const fn describe(error: &StoreError) -> &'static str {
    match error {
        StoreError::Busy => "the database is locked by another process",
        StoreError::Full(_) => "the database's disk is full",
        StoreError::ReadOnly(_) => "the database is not writable",
        StoreError::Unreachable(_) => "the database can't be reached; see the daemon's log",
        _ => "the database has failed; see the daemon's log",
    }
}
