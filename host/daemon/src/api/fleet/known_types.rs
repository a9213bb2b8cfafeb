//! Decides which job types may be enqueued, and explains why a type is unknown or isn't served.

use std::collections::BTreeSet;

use jobq_config::{Settings, suggest};
use jobq_queue::{Daemon, JobType, Timestamp};
use jobq_sandbox::plugins::{NotServed, PluginTypes};
use jobq_sandbox::table_of;
use jobq_worker::HandlerSource;

use super::daemons::Service;
use super::external::no_worker_warning;
use crate::api::format::cell::cell;
use crate::api::{Code, Failure};

/// The hint for a user who has no settings file.
pub const NO_SETTINGS: &str = "run this in the queue's directory, or set `--config` or JOBQ_CONFIG";

/// Lists the types that need no deployment: those in the settings, and those named after a file in the plugin directory.
pub fn known_types(settings: &Settings) -> Vec<String> {
    let plugins = PluginTypes::read(&settings.plugins);
    let external = settings.worker.job_types.external().map(JobType::as_str);
    let names: BTreeSet<&str> = plugins.names().chain(external).collect();
    names.into_iter().map(str::to_owned).collect()
}

/// Refuses a type that has no table in the settings, no plugin file and no deployment.
///
/// There may be thousands of `deployed` types, so they are asked for only if necessary. `force` is the hint on how to
/// enqueue the job anyway, such as "`--force` enqueues it anyway".
///
/// # Errors
///
/// Says why the type is unknown, and suggests a known one if there is a close match.
pub fn require_known<'d>(
    job_type: &JobType,
    settings: &Settings,
    files: &PluginTypes,
    deployed: impl FnOnce() -> &'d BTreeSet<String>,
    force: &str,
) -> Result<(), Failure> {
    let name = job_type.as_str();
    let handler = settings.resolve(name).handler(files);
    if handler.is_declared() {
        return Ok(());
    }
    let deployed = deployed();
    if deployed.contains(name) {
        return Ok(());
    }

    let table = table_of(name);
    if let Err(why @ NotServed::ServesOthers { .. }) = files.serving(name) {
        let failure = Failure::new(Code::NotFound, why.message(name));
        return Err(failure.hint(format!("add `{table}` to the settings; {force}")));
    }
    let message = if handler == HandlerSource::Deployment {
        format!("unknown job type `{name}`: it is not deployed")
    } else {
        let dir = std::path::absolute(&settings.plugins.dir).unwrap_or_else(|_| settings.plugins.dir.clone());
        format!(
            "unknown job type `{name}`: there is no `{table}` in the settings and no `{name}.js`, `.ts`, `.py` or \
             `.wasm` in `{}`",
            dir.display()
        )
    };
    let mut known = deployed.clone();
    known.extend(known_types(settings));
    let hint = match suggest::closest(name, known.iter().map(String::as_str)) {
        Some(near) => format!("did you mean `{near}`? {force}"),
        None if settings.file.is_none() => format!("there is no jobq.toml here: {NO_SETTINGS}"),
        None => format!("`jobq plugin list` shows the known types; {force}"),
    };
    Err(Failure::new(Code::NotFound, message).hint(hint))
}

/// Returns a hint if neither the settings nor the plugins have a place for this type.
pub fn unknown_type(typed: &str, settings: &Settings) -> Option<String> {
    if typed.ends_with('*') || !is_unknown(typed, settings) {
        return None;
    }
    let near = suggestion(typed, &known_types(settings));
    Some(format!("no job has the type `{}`, and nothing serves it{near}", cell(typed, 64)))
}

fn is_unknown(job_type: &str, settings: &Settings) -> bool {
    settings.resolve(job_type).handler(&PluginTypes::read(&settings.plugins)) == HandlerSource::Unknown
}

/// Explains why no jobs of this type run, with a suggestion for a misspelt name.
pub fn unserved(job_type: &str, running: &[Daemon], settings: &Settings, now: Timestamp) -> Option<String> {
    let quoted = cell(job_type, 64);
    let resolved = settings.resolve(job_type);
    if let Some(suspension) = resolved.suspension() {
        return Some(format!("`{quoted}` waits: {}", suspension.with_remedy()));
    }
    match Service::of(&resolved, running) {
        Service::Served | Service::Compiling => no_worker_warning(job_type, running, now),
        Service::Broken => Some(format!("no running daemon can load the plugin of `{quoted}`")),
        Service::Refused => Some(format!("the plugin of `{quoted}` is refused; `jobq plugin list` shows why")),
        Service::Held => Some(format!("`{quoted}` is out of service until its saved settings are in effect")),
        Service::Unserved { .. } => {
            let served: Vec<String> =
                running.iter().flat_map(|daemon| &daemon.plugins).map(|plugin| plugin.job_type.clone()).collect();
            Some(format!("no running daemon serves `{quoted}`{}", suggestion(job_type, &served)))
        }
        Service::NoDaemon if is_unknown(job_type, settings) => {
            Some(format!("nothing serves `{quoted}`{}", suggestion(job_type, &known_types(settings))))
        }
        Service::NoDaemon => None,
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
