//! Warns about the settings of a project that its own daemon would use, but that aren't deployed.

use jobq_daemon::config::Settings;

use crate::print::output::print_stderr;

/// The prefixes of the variables that override the settings of job types.
const OVERRIDES: [&str; 2] = ["JOBQ_DEFAULTS__", "JOBQ_JOBS__"];

pub(super) fn warn_about_overrides() {
    for (name, _) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if OVERRIDES.iter().any(|prefix| name.starts_with(prefix)) {
            print_stderr(format!("warning: {name} is ignored, because only what jobq.toml says is deployed"));
        }
    }
}

pub(super) fn warn_about_hooks(settings: &Settings) {
    if !settings.worker.hooks.is_empty() {
        print_stderr("warning: `[hooks]` are not deployed; add them to the daemon's jobq.toml");
    }
}
