//! What the daemons say about a type's handler: that a newer file isn't in service yet, or that none can load it.

use std::os::unix::fs::MetadataExt as _;

use jobq_config::Settings;
use jobq_queue::{Daemon, PluginReport, PluginState, Remedy, Timestamp};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::is_on_this_host;

use super::daemons::Service;

/// The reports of the running daemons on one job type.
pub(crate) struct HandlerState<'a> {
    job_type: &'a str,
    daemons: Vec<Daemon>,
    settings: &'a Settings,
}

impl<'a> HandlerState<'a> {
    /// If the type's file on this host has changed since a daemon here reported on it, that report is corrected to say
    /// that the file is loading.
    pub(crate) fn new(job_type: &'a str, mut daemons: Vec<Daemon>, settings: &'a Settings) -> Self {
        let local = daemons.iter_mut().filter(|daemon| is_on_this_host(&daemon.worker));
        for report in local.flat_map(|daemon| &mut daemon.plugins).filter(|report| report.job_type == job_type) {
            let Some(name) = report.source.file() else { continue };
            let Ok(file) = settings.plugins.dir.join(name).metadata() else { continue };
            let changed_at = Timestamp::from_millis(file.ctime() * 1000 + file.ctime_nsec() / 1_000_000);
            if changed_at > report.since {
                report.state = PluginState::Compiling;
                report.reason = None;
            }
        }
        Self { job_type, daemons, settings }
    }

    /// Returns a note if a job may run on an older version than the one in its file.
    pub(crate) fn older_version(&self) -> Option<String> {
        let mut serving = self.reports().filter(|report| report.digest.is_some());
        let PluginReport { source: file, reason, .. } = serving.find(|report| report.state != PluginState::Serving)?;
        Some(match reason {
            Some(reason) => {
                format!("the job may run on an earlier version, because `{file}` isn't in service: {reason}")
            }
            None => format!(
                "the job may run on an earlier version, because `{file}` is still loading; `jobq reload` waits for it"
            ),
        })
    }

    /// Explains why none of the daemons can load the handler, if that is so. Only a caller that `may_read_all` is told
    /// about their settings and directories.
    pub(crate) fn load_error(&self, may_read_all: bool) -> Option<String> {
        let name = self.job_type;
        match Service::of(&self.settings.resolve(name), &self.daemons) {
            Service::Broken | Service::Refused => {
                let reason = self.reports().find_map(|report| report.reason.as_ref())?;
                Some(format!("the handler of `{name}` doesn't load: {reason}"))
            }
            _ if !may_read_all => None,
            Service::Held => {
                let problems = self.daemons.iter().flat_map(|daemon| &daemon.settings.problems);
                let mut rejections = problems.filter(|problem| problem.remedy == Remedy::Fix);
                Some(rejections.find(|problem| problem.job_type.as_deref() == Some(name))?.message.clone())
            }
            // The file may have appeared since the daemons looked for it.
            Service::Unserved { .. } if self.reports().any(|report| report.state == PluginState::Missing) => {
                Some(PluginTypes::read(&self.settings.plugins).serving(name).err()?.message(name))
            }
            Service::Served | Service::Compiling | Service::Unserved { .. } | Service::NoDaemon => None,
        }
    }

    fn reports(&self) -> impl Iterator<Item = &PluginReport> {
        self.daemons.iter().flat_map(|daemon| &daemon.plugins).filter(|report| report.job_type == self.job_type)
    }
}
