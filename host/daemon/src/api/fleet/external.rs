//! Reports whether external workers are polling for the job types assigned to them.

use jobq_queue::{Daemon, ExternalWorker, PluginReport, PluginState, Timestamp};

use crate::api::format::cell::cell;
use crate::api::format::when;

/// Returns when a worker last polled for jobs of an external type. If no worker has polled yet, returns when the newest
/// daemon started. Returns `None` if no daemon reports the type as external.
pub(crate) fn last_polled(job_type: &str, daemons: &[Daemon]) -> Option<Timestamp> {
    reports(job_type, daemons).map(|report| report.since).max()
}

/// Returns whether any worker has polled for jobs of an external type since the daemons started.
///
/// Until the first poll, a daemon puts a note in the `reason` field of its report for the type. A report without a
/// `reason` therefore means that a worker has polled.
pub(crate) fn was_polled(job_type: &str, daemons: &[Daemon]) -> bool {
    reports(job_type, daemons).any(|report| report.reason.is_none())
}

fn reports<'a>(job_type: &'a str, daemons: &'a [Daemon]) -> impl Iterator<Item = &'a PluginReport> {
    let reports = daemons.iter().flat_map(|daemon| &daemon.plugins);
    reports.filter(move |report| report.job_type == job_type && report.state == PluginState::External)
}

/// Returns a warning if no worker has polled for jobs of this type recently.
pub(crate) fn no_worker_warning(job_type: &str, daemons: &[Daemon], now: Timestamp) -> Option<String> {
    let silence = now.since(last_polled(job_type, daemons)?);
    if silence < ExternalWorker::SILENT {
        return None;
    }

    let job_type = cell(job_type, 64);
    let time = when::coarse(silence);
    Some(format!("`{job_type}` is served by external workers, and none has polled for jobs for {time}"))
}
