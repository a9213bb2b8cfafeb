//! `/v1/daemons/reload`: asks the daemons to reload their settings and handlers, and reports the outcome.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_config::Settings;
use jobq_queue::{Remedy, WorkerName};
use jobq_worker::is_on_this_host;

use crate::api::fleet::daemons::running;
use crate::api::fleet::reloads::{Reload, Reloads, real_file};
use crate::api::fleet::settings::SettingsProblemObject;
use crate::preflight;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;

/// Asks every daemon to reload, without waiting for them.
pub(crate) async fn request(State(app): State<Arc<App>>) -> Result<Json<Reloads>, Problem> {
    let mut daemons = Vec::new();
    for daemon in running(&*app.reads).await? {
        if let Some(number) = app.store.request_reload(&WorkerName::new(daemon.worker.clone())).await? {
            daemons.push(Reload { requested: Some(number), ..Reload::from(&daemon) });
        }
    }
    if daemons.is_empty() {
        let problem = Problem::not_found("no daemon is running on this queue");
        return Err(problem.hint("start one with `jobq run`; if you have changed [queue], restart the daemon"));
    }
    Ok(Json(Reloads { daemons, warnings: missing_directories(&app.settings()) }))
}

/// Returns the state of the latest reload in each daemon.
pub(crate) async fn outcome(State(app): State<Arc<App>>, client: Client) -> Result<Json<Reloads>, Problem> {
    let settings = app.settings();
    let mut daemons: Vec<Reload> = running(&*app.reads).await?.iter().map(Reload::from).collect();
    if client == Client::CommandLine {
        report_other_files(&mut daemons, &settings);
    }
    Ok(Json(Reloads { daemons, warnings: missing_directories(&settings) }))
}

/// Adds a problem to each daemon on this host if none of them reads the file that the command has read, as after a
/// link to the release's directory has been swapped.
fn report_other_files(daemons: &mut [Reload], settings: &Settings) {
    let Some(own) = real_file(settings) else { return };
    let local: Vec<&mut Reload> = daemons.iter_mut().filter(|daemon| is_on_this_host(&daemon.worker)).collect();
    if local.iter().any(|daemon| daemon.file.as_ref() == Some(&own)) {
        return;
    }
    for daemon in local {
        let Some(file) = &daemon.file else { continue };
        let message = format!(
            "it reads `{file}`, not `{own}`; restart it, or start it with `--config` and a path through the link if \
             you swap directories"
        );
        daemon.problems.push(SettingsProblemObject { remedy: Remedy::Restart, r#type: None, message });
    }
}

fn missing_directories(settings: &Settings) -> Vec<String> {
    preflight::missing_directories(settings).into_iter().map(|(_, message)| message).collect()
}
