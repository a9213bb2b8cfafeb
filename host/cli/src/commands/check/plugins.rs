//! Loads each plugin, and checks it against its type's settings.

use std::collections::{BTreeMap, BTreeSet};

use jobq_config::{Problem, Settings, Written};
use jobq_daemon::preflight::HELP_WITH_PLUGIN;
use jobq_hosting::misfits;
use jobq_sandbox::plugins::{Cache, LoadFileError, PluginTypes, Source, Version, load_file, pin_refusal};
use jobq_sandbox::table_of;
use jobq_sandbox::{Kind, LoadError, Plugin};

use super::findings::Findings;
use crate::commands::plugin::needs;
use crate::compiler;
use crate::print::loading::while_loading;

pub(super) fn check_plugins(
    settings: &Settings,
    written: &Written,
    types: &PluginTypes,
    deployed: &BTreeSet<String>,
    findings: &mut Findings,
) -> anyhow::Result<()> {
    let sandbox = settings.sandbox(1)?;
    let cache = Cache::open_quietly(&settings.plugins.cache);
    let compiler = compiler::child_process(settings);
    let unservable = |name: &str, message: String, help: &str| {
        written.problem(&["jobs", name, "plugin"], message, "this type cannot be served", help)
    };

    // Several types can share a plugin file, so it is loaded only once for each set of options. `None` marks a file
    // that failed to load.
    let mut loaded: BTreeMap<_, Option<Version>> = BTreeMap::new();
    for name in types.names().filter(|name| !settings.resolve(name).options.is_external) {
        let source = match types.serving(name) {
            Ok(source) => source,
            Err(_) if deployed.contains(name) => continue,
            Err(why) => {
                findings.problems.push(unservable(name, why.message(name), &help_for(name, types, settings)));
                continue;
            }
        };

        let file = &source.file;
        let key = (file.clone(), source.options.clone());
        if !loaded.contains_key(&key) {
            let path = settings.plugins.dir.join(file);
            let result = while_loading(&path, || load_file(&path, source.options.clone(), &sandbox, &cache, &compiler));
            if let Err(error) = &result {
                let message = format!("plugin `{file}` of type `{name}`: {error}");
                let is_about_export = matches!(error, LoadFileError::Invalid(LoadError::Export(_)));
                findings.problems.push(if is_about_export && source.options.export.is_some() {
                    let help = format!("`jobq plugin inspect {}` lists its functions", path.display());
                    written.problem(&["jobs", name, "export"], message, "cannot be called", &help)
                } else {
                    unservable(name, message, HELP_WITH_PLUGIN)
                });
            }
            loaded.insert(key.clone(), result.ok());
        }
        let Some(version) = &loaded[&key] else { continue };
        if let Some(problem) = wrong_digest(name, source, version, written) {
            findings.problems.push(problem);
            continue;
        }
        check_imports(name, types, settings, version, written, findings);
        check_fit(name, settings, version.plugin(), written, findings);

        if settings.worker.types.includes(name) {
            findings.types.push(name.to_owned());
        }
    }
    Ok(())
}

/// Reports a plugin file that doesn't match the digest that its type pins.
fn wrong_digest(name: &str, source: &Source, version: &Version, written: &Written) -> Option<Problem> {
    let found = version.digest();
    let reason = pin_refusal(found, source.pin)?;
    let message = format!("plugin `{}` of type `{name}` is refused: {reason}", source.file);
    let help = format!("set `digest = \"sha256:{}\"` to accept it, or restore the pinned version", hex::encode(found));
    Some(written.problem(&["jobs", name, "digest"], message, "another version is pinned here", &help))
}

/// Returns a hint for a type without a plugin. A likely cause is a misspelt `[jobs.NAME]`, which leaves the intended
/// plugin without its grants.
fn help_for(name: &str, types: &PluginTypes, settings: &Settings) -> String {
    let unnamed = types.names().filter(|other| !settings.resolve(other).has_table());
    match jobq_config::suggest::closest(name, unnamed) {
        Some(near) if settings.resolve(name).has_table() => {
            let file = types.file(near);
            let table = table_of(near);
            format!("did you mean `{table}`? Without it, {file} runs with the defaults and without these grants")
        }
        _ => HELP_WITH_PLUGIN.to_owned(),
    }
}

/// Reports the plugin's imports for which the job type `name` has no grant. Such a plugin still runs, but its calls to
/// those imports are denied.
fn check_imports(
    name: &str,
    types: &PluginTypes,
    settings: &Settings,
    version: &Version,
    written: &Written,
    findings: &mut Findings,
) {
    let table = table_of(name);
    let missing_for = |name| needs::missing(&needs::needs(version.plugin(), name, settings));
    let sharing: Vec<_> = types.names().filter(|other| types.file(other) == types.file(name)).collect();
    for missing in missing_for(name) {
        // If another type of the same plugin has the grant, the import may be only for that type.
        let is_granted_elsewhere = || sharing.iter().any(|other| !missing_for(other).contains(&missing));
        if missing.is_implicit || is_granted_elsewhere() {
            findings.ungranted.push(format!("`{name}` imports {}, not granted under `{table}`", missing.text));
        } else {
            let note = format!("type `{name}` needs a grant under `{table}` to use {}", missing.text);
            findings.notes.push(written.note(&["jobs", name], &note));
        }
    }
}

/// Reports a type's settings that are incompatible with its plugin.
fn check_fit(name: &str, settings: &Settings, plugin: &Plugin, written: &Written, findings: &mut Findings) {
    let options = settings.resolve(name).options;
    if plugin.kind() != Kind::Program
        && let Some(setting) = options.command.program_setting()
    {
        let message = format!("`{setting}` only applies to programs, but the plugin of type `{name}` is a handler");
        findings.problems.push(written.problem(&["jobs", name, setting], message, "fails every attempt", "remove it"));
    }

    // In `[defaults]` or a pattern, the setting is meant for the plugins that support it.
    if options.reuse && !plugin.is_reusable() && written.has_key(name, "reuse") {
        let mut reason = "doesn't declare itself reusable";
        let mut help = "remove it, or rebuild the handler with the SDK for Rust or Go, or for the world \
                        `reusable-job-handler`";
        if plugin.is_async() {
            reason = "is asynchronous";
            help = "remove it; only a synchronous handler can be reused";
        }
        let message = format!("type `{name}` has `reuse`, but its plugin {reason}");
        findings.problems.push(written.problem(&["jobs", name, "reuse"], message, "has no effect", help));
    }

    for schedule in settings.worker.schedules.iter().flatten().filter(|schedule| schedule.job_type == name) {
        if let Some(message) = misfits::of_schedule(plugin, schedule) {
            let path = ["schedules", &schedule.name, "payload"];
            let help = "`jobq plugin inspect` shows the function's parameters";
            findings.problems.push(written.problem(&path, message, "doesn't fit", help));
        }
    }

    if let Some(warning) = plugin.warning() {
        findings.notes.push(written.note(&["jobs", name], &format!("the plugin of type `{name}`: {warning}")));
    }

    let elements = plugin.minimum_table();
    if elements > options.limits.max_table_elements as u64 {
        let message = format!("type `{name}` starts with a table that exceeds its limit");
        let help = format!("add `max_table_elements = {elements}`");
        findings.problems.push(written.problem(&["jobs", name], message, "every attempt ends as out_of_memory", &help));
    }

    let minimum = plugin.minimum_memory();
    if minimum > options.limits.memory as u64 {
        let message =
            format!("type `{name}` starts with {} MiB of memory, more than its limit", minimum.div_ceil(1 << 20));
        let help = "raise its `memory`";
        findings.problems.push(written.problem(&["jobs", name], message, "every attempt ends as out_of_memory", help));
    }
}
