//! Decides which job types may be enqueued, and explains why a type is unknown or isn't served.

use std::collections::BTreeSet;

use jobq_config::{Settings, suggest};
use jobq_queue::{Daemon, JobType, Timestamp};
use jobq_sandbox::plugins::{NotServed, PluginTypes};

use super::daemons::{Service, report_name};
use super::external::{is_external, no_worker_warning};
use crate::api::format::cell::cell;
use crate::api::{Code, Failure};

/// The hint for a user who has no settings file.
pub const NO_SETTINGS: &str = "run this in the queue's directory, or set `--config` or JOBQ_CONFIG";

/// Returns the types that can be enqueued: those in the settings, and those named after a file in the plugin directory.
pub fn known_types(settings: &Settings) -> Vec<String> {
    let plugins = PluginTypes::read(&settings.plugins);
    let external = settings.worker.job_types.external().map(JobType::as_str);
    let names: BTreeSet<&str> = plugins.names().chain(external).collect();
    names.into_iter().map(str::to_owned).collect()
}

/// The types that may be enqueued.
#[derive(Clone, Debug)]
pub enum KnownTypes {
    /// Every type, whether or not anything serves it.
    All,
    /// Only the types that a daemon with the current settings would serve.
    Only {
        /// The names of these types.
        names: BTreeSet<String>,
        /// The hint on how to enqueue an unknown type, such as "`--force` enqueues it anyway".
        force: &'static str,
    },
}

impl KnownTypes {
    /// Returns the types that `settings` know. `force` is the hint on how to enqueue others anyway.
    pub fn of(settings: &Settings, force: &'static str) -> Self {
        Self::Only { names: known_types(settings).into_iter().collect(), force }
    }

    /// Adds the names of the deployed types.
    #[must_use]
    pub fn with_deployed(mut self, deployed: impl IntoIterator<Item = String>) -> Self {
        if let Self::Only { names, .. } = &mut self {
            names.extend(deployed);
        }
        self
    }

    /// Refuses a type that no daemon with these settings would serve. A type that the settings name passes even if its
    /// file is missing: the file may be on another machine, or be added later.
    pub fn require(&self, job_type: &JobType, settings: &Settings) -> Result<(), Failure> {
        let Self::Only { names, force } = self else { return Ok(()) };
        if names.contains(job_type.as_str()) {
            return Ok(());
        }
        let served = PluginTypes::read(&settings.plugins).serving(job_type.as_str()).cloned();
        if let Err(why @ NotServed::ServesOthers { .. }) = served {
            let failure = Failure::new(Code::NotFound, why.message(job_type.as_str()));
            return Err(failure.hint(format!("add `[jobs.{job_type}]` to the settings; {force}")));
        }
        let dir = std::path::absolute(&settings.plugins.dir).unwrap_or_else(|_| settings.plugins.dir.clone());
        let message = format!(
            "unknown job type `{job_type}`: there is no `[jobs.{job_type}]` in the settings and no `{job_type}.js`, \
             `.ts`, `.py` or `.wasm` in `{}`",
            dir.display()
        );
        let has_ceiling = settings.worker.job_types.ceiling_of(job_type.as_str()).is_some();
        let message = if has_ceiling { format!("unknown job type `{job_type}`: it is not deployed") } else { message };
        let hint = match suggest::closest(job_type.as_str(), names.iter().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`? {force}"),
            None if settings.file.is_none() => format!("there is no jobq.toml here: {NO_SETTINGS}"),
            None => format!("`jobq plugin list` shows the known types; {force}"),
        };
        Err(Failure::new(Code::NotFound, message).hint(hint))
    }
}

/// Returns a hint if neither the settings nor the plugins have this type.
pub fn unknown_type(typed: &str, settings: &Settings) -> Option<String> {
    let known = known_types(settings);
    let may_be_deployed = typed.ends_with('*') || settings.worker.job_types.ceiling_of(typed).is_some();
    if may_be_deployed || known.iter().any(|name| name == typed) {
        return None;
    }
    let near = suggestion(typed, &known);
    Some(format!("no job has the type `{}`, and nothing serves it{near}", cell(typed, 64)))
}

/// Explains why no jobs of this type run, with a suggestion for a misspelt name.
pub fn unserved(job_type: &str, running: &[Daemon], settings: &Settings, now: Timestamp) -> Option<String> {
    let quoted = cell(job_type, 64);
    if let Some(suspension) = settings.worker.job_types.suspension_of(job_type) {
        return Some(format!("`{quoted}` waits: {}", suspension.with_remedy()));
    }
    match Service::of(report_name(job_type, running, settings), running) {
        Service::Served | Service::Compiling => no_worker_warning(job_type, running, now),
        Service::Broken => Some(format!("no running daemon can load the plugin of `{quoted}`")),
        Service::Refused => Some(format!("the plugin of `{quoted}` is refused; `jobq plugin list` shows why")),
        Service::Held => Some(format!("`{quoted}` is out of service until its saved settings are in effect")),
        Service::Unserved { .. } => {
            let served: Vec<String> =
                running.iter().flat_map(|daemon| &daemon.plugins).map(|plugin| plugin.job_type.clone()).collect();
            Some(format!("no running daemon serves `{quoted}`{}", suggestion(job_type, &served)))
        }
        Service::NoDaemon
            if is_external(job_type, settings) || settings.worker.job_types.ceiling_of(job_type).is_some() =>
        {
            None
        }
        Service::NoDaemon => match PluginTypes::read(&settings.plugins).serving(job_type) {
            Ok(_) | Err(NotServed::FileMissing { .. }) => None,
            Err(_) => Some(format!("nothing serves `{quoted}`{}", suggestion(job_type, &known_types(settings)))),
        },
    }
}

/// Returns a "did you mean" suffix that suggests the name in `known` closest to `typed`, or an empty string if no name
/// is close. `known` can contain `typed` itself, such as when a daemon has the type's plugin but can't serve the type,
/// so an exact match is skipped. So are the patterns of ceilings, which aren't types.
fn suggestion(typed: &str, known: &[String]) -> String {
    let others = known.iter().map(String::as_str).filter(|name| *name != typed && !name.ends_with('*'));
    let near = suggest::closest(typed, others);
    near.map_or(String::new(), |near| format!("; did you mean `{near}`?"))
}
