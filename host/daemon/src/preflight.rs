//! Compares valid settings with the files that they refer to. A daemon logs these findings, and `jobq check` reports
//! them.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use jobq_config::{Settings, suggest};
use jobq_sandbox::plugins::{NotServed, PluginTypes, files_named_after};
use jobq_sandbox::table_of;
use jobq_worker::ServedTypes;

/// The remedy for a type without a working plugin.
pub const HELP_WITH_PLUGIN: &str = "put a working .js, .ts, .py or .wasm file in the plugin directory, run `jobq plugin build` if the \
     handler is in jobs/, or remove the type from the settings";

/// How a JavaScript bundle begins. `guest-sdk/js/bundler/plugin-dir.js` writes this.
const JAVASCRIPT_MARKER: &[u8] = b"// Bundled by jobq from ";

/// A type that the settings need and that nothing serves.
pub struct Unserved<'a> {
    /// The path of the setting that names the type, such as `["worker", "types"]`.
    pub path: Vec<&'a str>,
    /// What is wrong.
    pub message: String,
    /// What to do about it.
    pub help: String,
}

/// Returns the types that `worker.types` or a schedule names, and that nothing serves.
pub fn unserved<'a>(settings: &'a Settings, types: &PluginTypes) -> Vec<Unserved<'a>> {
    let mut named = Vec::new();
    if let ServedTypes::Only(served) = &settings.worker.types {
        for name in served.iter().filter(|name| name.prefix().is_none()) {
            named.push((name.as_str(), vec!["worker", "types"]));
        }
    }
    for spec in settings.worker.schedules.iter().flatten() {
        named.push((spec.job_type.as_str(), vec!["schedules", spec.name.as_str(), "type"]));
    }

    let mut unserved = Vec::new();
    for (name, path) in named {
        if settings.resolve(name).handler(types).may_be_served() {
            continue;
        }
        let Err(why) = types.serving(name) else { continue };
        let setting = path.join(".");
        let help = match (&why, suggest::closest(name, types.names())) {
            // A configured type whose file is missing is reported separately.
            (NotServed::FileMissing { .. }, _) => continue,
            (NotServed::ServesOthers { .. }, _) => {
                format!("add `{}`, or remove `{name}` from `{setting}`", table_of(name))
            }
            (_, Some(near)) => format!("did you mean `{near}`?"),
            (_, None) => HELP_WITH_PLUGIN.to_owned(),
        };
        let message = format!("`{setting}` names `{name}`, but {}", why.message(name));
        unserved.push(Unserved { path, message, help });
    }
    unserved
}

/// Returns the external types that also have a plugin file, each with a message. A bundle doesn't count, because the
/// next build deletes it.
pub fn unused_plugins(settings: &Settings) -> Vec<(&str, String)> {
    let mut unused = Vec::new();
    for name in settings.worker.job_types.external() {
        let table = table_of(name.as_str());
        for file in files_named_after(name.as_str()) {
            let path = settings.plugins.dir.join(&file);
            if path.is_file() && !is_bundle(&path) {
                unused.push((name.as_str(), format!("`{file}` serves nothing: {table} has `handler = \"external\"`")));
            }
        }
    }
    unused
}

/// Returns whether `file` exists, and is a script that a bundler has written.
pub fn is_bundle(file: &Path) -> bool {
    if file.extension().is_some_and(|extension| extension == "pyz") {
        return file.is_file();
    }
    let mut start = [0; JAVASCRIPT_MARKER.len()];
    let is_read = File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok();
    is_read && start == JAVASCRIPT_MARKER
}

/// Returns the job type and a message for each granted directory that doesn't exist. Every attempt of such a type
/// fails.
pub fn missing_directories(settings: &Settings) -> Vec<(String, String)> {
    let mut missing = Vec::new();
    for (name, rule) in settings.worker.job_types.tables_and_patterns() {
        for dir in rule.grants.dirs.iter().filter(|dir| !dir.host.is_dir()) {
            let what = if dir.host.exists() { "is not a directory" } else { "does not exist" };
            let host = dir.host.display();
            missing.push((name.to_string(), format!("type `{name}` is granted the directory `{host}`, which {what}")));
        }
    }
    missing
}

/// Logs a warning for each problem that the checks in this module find, and for each message in `settings.notes`.
pub fn log_warnings(settings: &Settings) {
    for note in &settings.notes {
        tracing::warn!("{note}");
    }
    for Unserved { message, help, .. } in unserved(settings, &PluginTypes::read(&settings.plugins)) {
        tracing::warn!("{message}; {help}");
    }
    let job_types = &settings.worker.job_types;
    if !settings.plugins.dir.is_dir() && !job_types.has_ceilings() && job_types.external().next().is_none() {
        tracing::warn!("there is no plugin directory `{}` yet", settings.plugins.dir.display());
    }
    let unused = unused_plugins(settings).into_iter().map(|(_, message)| message);
    let missing = missing_directories(settings).into_iter().map(|(_, message)| message);
    for message in unused.chain(missing) {
        tracing::warn!("{message}");
    }
}
