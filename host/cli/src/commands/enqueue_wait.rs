//! What `enqueue --wait` says about the job's handler: that a newer file isn't in service yet, or that none can load.

use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use jobq_config::Settings;
use jobq_daemon::api::fleet::daemons::{self, Service};
use jobq_queue::{ChangeCursor, Daemon, Id, JobType, PluginReport, PluginState, Remedy, Status, Store, Timestamp};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::is_on_this_host;

use super::wait::{self, MAX_POLL, POLL};
use crate::exit::{Code, Failure};
use crate::print::output::{Format, print_stderr};

/// Prints a note if a job of `job_type` may run on an older version than the one in its file.
pub(super) async fn note_newer_file(store: &dyn Store, job_type: &JobType, settings: &Settings) -> anyhow::Result<()> {
    let daemons = running(store, job_type, settings).await?;
    let mut serving = reports(&daemons, job_type).filter(|report| report.digest.is_some());
    let Some(PluginReport { source: file, reason, .. }) = serving.find(|report| report.state != PluginState::Serving)
    else {
        return Ok(());
    };
    print_stderr(match reason {
        Some(reason) => {
            format!("note: the job may run on an earlier version, because `{file}` isn't in service: {reason}")
        }
        None => format!(
            "note: the job may run on an earlier version, because `{file}` is still loading; `jobq reload` waits for it"
        ),
    });
    Ok(())
}

/// Waits for the job as `jobq wait` does, but fails as soon as no running daemon can load its handler.
pub(super) async fn await_end(
    store: &dyn Store,
    id: &Id,
    job_type: &JobType,
    timeout: Option<Duration>,
    settings: &Settings,
    format: Format,
) -> anyhow::Result<Code> {
    tokio::select! {
        code = wait::await_end(store, vec![id.clone()], timeout, settings, format) => code,
        error = await_load_error(store, id, job_type, settings) => {
            let failure = Failure::new(Code::Problems, error?);
            Err(failure.hint(format!("the job stays in the queue, and runs once that is fixed: `jobq wait {id}`")).into())
        }
    }
}

async fn await_load_error(
    store: &dyn Store,
    id: &Id,
    job_type: &JobType,
    settings: &Settings,
) -> anyhow::Result<String> {
    let mut seen = ChangeCursor::default();
    loop {
        seen = store.wait_for_change(seen, POLL, MAX_POLL).await?;
        if !store.find(id).await?.is_some_and(|job| matches!(job.status, Status::Pending | Status::Failed)) {
            continue;
        }
        let daemons = running(store, job_type, settings).await?;
        if let Some(error) = load_error(&daemons, job_type, settings) {
            return Ok(error);
        }
    }
}

/// Explains why none of the running `daemons` can load the handler, if that is so.
fn load_error(daemons: &[Daemon], job_type: &JobType, settings: &Settings) -> Option<String> {
    let name = job_type.as_str();
    match Service::of(&settings.resolve(name), daemons) {
        Service::Broken | Service::Refused => {
            let reason = reports(daemons, job_type).find_map(|report| report.reason.as_ref())?;
            Some(format!("the handler of `{name}` doesn't load: {reason}"))
        }
        Service::Held => {
            let problems = daemons.iter().flat_map(|daemon| &daemon.settings.problems);
            let mut rejections = problems.filter(|problem| problem.remedy == Remedy::Fix);
            Some(rejections.find(|problem| problem.job_type.as_deref() == Some(name))?.message.clone())
        }
        // The file may have appeared since the daemons looked for it.
        Service::Unserved { .. } if reports(daemons, job_type).any(|report| report.state == PluginState::Missing) => {
            Some(PluginTypes::read(&settings.plugins).serving(name).err()?.message(name))
        }
        Service::Served | Service::Compiling | Service::Unserved { .. } | Service::NoDaemon => None,
    }
}

/// Returns the running daemons. If the file of `job_type` on this host has changed since a daemon here reported on it,
/// that report is corrected to say that the file is loading.
async fn running(store: &dyn Store, job_type: &JobType, settings: &Settings) -> anyhow::Result<Vec<Daemon>> {
    let mut daemons = daemons::running(store).await?;
    let local = daemons.iter_mut().filter(|daemon| is_on_this_host(&daemon.worker));
    for report in local.flat_map(|daemon| &mut daemon.plugins).filter(|report| report.job_type == job_type.as_str()) {
        let Some(name) = report.source.file() else { continue };
        let Ok(file) = settings.plugins.dir.join(name).metadata() else { continue };
        let changed_at = Timestamp::from_millis(file.ctime() * 1000 + file.ctime_nsec() / 1_000_000);
        if changed_at > report.since {
            report.state = PluginState::Compiling;
            report.reason = None;
        }
    }
    Ok(daemons)
}

fn reports<'d>(daemons: &'d [Daemon], job_type: &JobType) -> impl Iterator<Item = &'d PluginReport> {
    daemons.iter().flat_map(|daemon| &daemon.plugins).filter(|report| report.job_type == job_type.as_str())
}
