//! `jobq check`: reports problems in the settings, the plugins and the machine, without running a handler.

mod external;
pub(crate) mod memory_limit;
pub(crate) mod requirements;

use jobq_config::Needs;
use std::collections::{BTreeMap, BTreeSet};

use jobq_config::{Database, Problem, RenderStyle, Settings, Written};
use jobq_daemon::api::format::when;
use jobq_daemon::api::schedules;
use jobq_daemon::preflight::{HELP_WITH_PLUGIN, Unserved, missing_directories, unserved, unused_plugins};
use jobq_hosting::SecretKeys;
use jobq_hosting::misfits;
use jobq_queue::{OpenMode, ScheduleSpec, Timestamp};
use jobq_sandbox::plugins::{Cache, LoadFileError, PluginTypes, Source, Version, load_file, pin_refusal};
use jobq_sandbox::table_of;
use jobq_sandbox::{Kind, LoadError, Plugin};
use jobq_worker::Plan;
use serde::Serialize;

use self::requirements::Obstacle;
use super::plugin::needs;
use crate::compiler;
use crate::context::Context;
use crate::exit::Code;
use crate::print::loading::while_loading;
use crate::print::output::Format;
use crate::print::{output, terminal};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Verifies everything that `jobq run` needs, without running any handlers. Exits
with 2 if the settings are invalid, and with 5 if there are other problems.
Notes don't affect the exit code.

Examples:
  jobq check
  jobq check --settings-only              # validate the settings before a reload
  jobq check --config staging.toml -o json
  jobq check --schema > jobq.schema.json  # save the schema for your editor";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Print the JSON Schema of the settings file instead of checking anything
    #[arg(long)]
    schema: bool,
    /// Check only the settings, and skip the plugins and the machine
    #[arg(long, conflicts_with = "schema")]
    settings_only: bool,
}

#[derive(Debug, Default)]
struct Findings {
    /// Problems that stop something from working.
    problems: Vec<Problem>,
    /// Remarks that are printed but don't affect the exit code.
    notes: Vec<String>,
    /// Imports that aren't granted, but that the handler probably never uses because its language's runtime added them.
    /// Only the JSON report lists them.
    ungranted: Vec<String>,
    /// The job types that a daemon with these settings would run with a plugin.
    types: Vec<String>,
    /// Types that external workers run.
    external: Vec<String>,
    schedules: Vec<Upcoming>,
    /// Whether any of the problems makes the settings themselves invalid.
    has_invalid_settings: bool,
}

/// The next occurrences of a configured schedule.
#[derive(Debug, Serialize)]
struct Upcoming {
    name: String,
    upcoming: Vec<String>,
    /// The same times, formatted for display in the schedule's time zone.
    #[serde(skip)]
    shown: String,
}

/// The JSON form of the findings.
#[derive(Debug, Serialize)]
struct Report<'a> {
    problems: Vec<Found<'a>>,
    notes: &'a [String],
    ungranted: &'a [String],
    types: &'a [String],
    external: &'a [String],
    schedules: &'a [Upcoming],
}

/// The JSON form of a problem. It has no location unless it refers to a line in a file.
#[derive(Debug, Serialize)]
struct Found<'a> {
    message: &'a str,
    file: Option<&'a str>,
    line: Option<usize>,
    column: Option<usize>,
    expected: Option<&'a str>,
    help: Option<&'a str>,
}

impl<'a> From<&'a Problem> for Found<'a> {
    fn from(problem: &'a Problem) -> Self {
        let location = problem.location();
        Self {
            message: problem.message(),
            file: location.map(|(file, ..)| file),
            line: location.map(|(_, line, _)| line),
            column: location.map(|(.., column)| column),
            expected: problem.expected(),
            help: problem.help(),
        }
    }
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    if args.schema {
        output::print(&serde_json::to_string_pretty(&jobq_config::schema())?)?;
        return Ok(Code::Ok);
    }

    let findings = check(args, context)?;
    let Findings { problems, notes, ungranted, types, external, schedules, .. } = &findings;
    let problems: Vec<Found<'_>> = problems.iter().map(Found::from).collect();
    let report = Report { problems, notes, ungranted, types, external, schedules };
    match context.format() {
        Format::Table => {
            print_problems(&findings.problems)?;
            output::print(&render_text(&findings, args.settings_only))?;
        }
        format => output::one(format, &report, String::new)?,
    }

    if findings.has_invalid_settings {
        // Every other command exits with `Code::Usage` if the settings are invalid, so this one does too.
        Ok(Code::Usage)
    } else if findings.problems.is_empty() {
        Ok(Code::Ok)
    } else {
        Ok(Code::Problems)
    }
}

/// Checks the settings, and then everything else unless `--settings-only` is given.
fn check(args: &Args, context: &Context) -> anyhow::Result<Findings> {
    let (settings, invalid) = match context.load_valid_parts(Needs::Everything) {
        Ok(loaded) => loaded,
        Err(error) => {
            let problems = error.problems().to_vec();
            return Ok(Findings { problems, has_invalid_settings: true, ..Findings::default() });
        }
    };
    let with_secrets = settings.clone().with_secrets();
    let found = if args.settings_only {
        Findings { notes: settings.notes.clone(), ..Findings::default() }
    } else {
        let mut found = inspect(with_secrets.as_ref().unwrap_or(&settings), &context.deployed_types(&settings))?;
        found.problems.extend(secret_key_problem(&settings, context).map(Problem::new));
        found
    };

    let mut unusable = Vec::new();
    if let Err(error) = with_secrets {
        unusable.extend_from_slice(error.problems());
    }
    unusable.extend(jobq_config::Exposure::default().problems(&settings));

    let has_invalid_settings = !invalid.is_empty() || !unusable.is_empty();
    let problems = [invalid, found.problems, unusable].concat();
    Ok(Findings { problems, has_invalid_settings, ..found })
}

/// Explains why a daemon with this environment couldn't use `JOBQ_SECRET_KEY`. A queue that can't be read is reported
/// elsewhere.
fn secret_key_problem(settings: &Settings, context: &Context) -> Option<String> {
    let keys = match SecretKeys::of(&settings.variables) {
        Ok(keys) => keys,
        Err(error) => return Some(error.to_string()),
    };
    let store = context.open(settings, OpenMode::ReadOnly).ok()?;
    context.block_on(async { Ok(keys.problem(&*store, settings).await?) }).ok()?
}

/// Checks the settings against this machine and its plugin files. `deployed` names the types whose code is in the
/// database.
fn inspect(settings: &Settings, deployed: &BTreeSet<String>) -> anyhow::Result<Findings> {
    let written = Written::of(settings);
    let types = PluginTypes::read(&settings.plugins);
    let mut findings = Findings { notes: settings.notes.clone(), ..Findings::default() };
    check_machine(settings, &written, &types, &mut findings);
    check_directories(settings, &written, deployed, &mut findings);
    check_plugins(settings, &written, &types, deployed, &mut findings)?;
    note_unused_files(settings, &written, &types, &mut findings);
    findings.notes.extend(external::unenforced_settings(settings, &written));
    check_named_types(settings, &written, &types, deployed, &mut findings);
    findings.external = settings.worker.job_types.external().map(ToString::to_string).collect();
    findings.schedules = settings.worker.schedules.iter().flatten().filter_map(next_occurrences).collect();
    Ok(findings)
}

/// Checks what `jobq run` needs from the machine: a writable database, a certificate, a cache and enough memory.
fn check_machine(settings: &Settings, written: &Written, types: &PluginTypes, findings: &mut Findings) {
    match &settings.queue.database {
        Database::File(database) => {
            let in_file = || requirements::table_obstacle(settings.file_options(database.clone(), None));
            if let Some(Obstacle { message, help }) = requirements::database_obstacle(database).or_else(in_file) {
                findings.problems.push(written.problem(&["queue", "database"], message, "cannot be used", &help));
            }
        }
        Database::Postgres(url) => {
            if let Some(Obstacle { message, help }) =
                requirements::server_obstacle(&settings.server_options(url.clone()))
            {
                // A problem is printed with the line of the settings file that it points to. The `database` line may
                // contain a password, so this problem points to the `[queue]` header instead.
                findings.problems.push(written.problem(&["queue"], message, "cannot be used", &help));
            }
        }
    }

    match requirements::check_certificate(&settings.server) {
        Ok(None) => {}
        Ok(Some(note)) => findings.notes.push(written.note(&["server", "tls"], &note)),
        Err(Obstacle { message, help }) => {
            findings.problems.push(written.problem(&["server", "tls"], message, "cannot be used", &help));
        }
    }

    #[cfg(feature = "otlp")]
    if let Err(error) = jobq_daemon::check_otlp_variables() {
        let text = error.to_string();
        let (message, help) = text.split_once("\nhint: ").unwrap_or((&text, ""));
        findings.problems.push(Problem::new(message).with_help(help));
    }

    if let Some(problem) = Cache::open_quietly(&settings.plugins.cache).problem() {
        findings.notes.push(written.note(&["plugins", "cache_dir"], problem));
    }

    let slots = settings.worker.concurrency.get();
    let served = types.names().filter(|name| settings.worker.runs(name));
    let limits = served.map(|name| {
        let options = settings.resolve(name).options;
        (options.limits.memory as u64, options.concurrency.map(|concurrency| concurrency.get()))
    });
    if let Some(note) = requirements::note_memory(slots, limits.collect()) {
        findings.notes.push(written.note(&["worker", "concurrency"], &note));
    }
}

fn check_plugins(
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

fn next_occurrences(spec: &ScheduleSpec) -> Option<Upcoming> {
    let plan = Plan::of(spec).ok()?;
    let times = schedules::upcoming(&plan, None, Timestamp::now());
    let shown = when::in_zone(&times, &plan.zone());
    Some(Upcoming { name: spec.name.clone(), upcoming: times.iter().map(ToString::to_string).collect(), shown })
}

/// Reports types that `worker.types`, a schedule or a grant refers to, but that nothing serves.
fn check_named_types(
    settings: &Settings,
    written: &Written,
    types: &PluginTypes,
    deployed: &BTreeSet<String>,
    findings: &mut Findings,
) {
    for Unserved { path, message, help } in unserved(settings, types) {
        findings.problems.push(written.problem(&path, message, "not served", &help));
    }
    let is_unserved = |name: &str| {
        let is_pattern = name.ends_with('*');
        !is_pattern && !settings.resolve(name).handler(types).may_be_served() && !deployed.contains(name)
    };
    for (name, options) in settings.worker.job_types.tables() {
        for follow_up in options.grants.enqueue.iter().filter(|name| is_unserved(name)) {
            let note = format!("type `{name}` may enqueue `{follow_up}`, which no plugin serves");
            findings.notes.push(written.note(&["jobs", name.as_str(), "enqueue"], &note));
        }
        for parent in options.read_results.iter().filter(|parent| is_unserved(parent.as_str())) {
            let note = format!("type `{name}` may read the results of `{parent}`, which no plugin serves");
            findings.notes.push(written.note(&["jobs", name.as_str(), "read_results"], &note));
        }
    }
}

/// Adds a note for each file in the plugin directory that serves no type.
fn note_unused_files(settings: &Settings, written: &Written, types: &PluginTypes, findings: &mut Findings) {
    for (name, message) in unused_plugins(settings) {
        findings.notes.push(written.note(&["jobs", name, "handler"], &message));
    }
    findings.notes.extend(types.unused().iter().map(ToString::to_string));
}

fn check_directories(settings: &Settings, written: &Written, deployed: &BTreeSet<String>, findings: &mut Findings) {
    let plugins = &settings.plugins.dir;
    let job_types = &settings.worker.job_types;
    let has_other_handlers = !deployed.is_empty() || job_types.has_ceilings() || job_types.external().next().is_some();
    if !plugins.is_dir() && !has_other_handlers {
        let message = format!("there is no plugin directory `{}`", plugins.display());
        let help = "run `jobq plugin build` if your handlers are in jobs/, or create the directory and add your plugins: \
                    NAME.js, NAME.ts, NAME.py or NAME.wasm serves the type NAME";
        findings.problems.push(written.problem(&["plugins", "dir"], message, "does not exist", help));
    }

    for (name, message) in missing_directories(settings) {
        let path = ["jobs", &name, "dirs"];
        findings.problems.push(written.problem(&path, message, "not found", "create it, or remove the grant"));
    }
    for (name, options) in settings.worker.job_types.tables() {
        for dir in options.grants.dirs.iter().filter(|dir| dir.write && dir.host.is_dir()) {
            if let Err(error) = rustix::fs::access(&dir.host, rustix::fs::Access::WRITE_OK) {
                let message = format!("type `{name}` can't write to `{}`: {error}", dir.host.display());
                let help = "make the daemon's user its owner, and run `jobq check` as that user";
                findings.problems.push(written.problem(
                    &["jobs", name.as_str(), "dirs"],
                    message,
                    "not writable",
                    help,
                ));
            }
        }
    }
}

fn print_problems(problems: &[Problem]) -> anyhow::Result<()> {
    let style = if terminal::has_colour(&std::io::stdout()) { RenderStyle::Colour } else { RenderStyle::Plain };
    if problems.is_empty() { Ok(()) } else { output::print_coloured(&jobq_config::render(problems, style)) }
}

fn render_text(findings: &Findings, is_settings_only: bool) -> String {
    let mut parts = Vec::new();
    for note in &findings.notes {
        parts.push(format!("note: {note}\n"));
    }
    for schedule in &findings.schedules {
        parts.push(format!("schedule `{}`: {}, …\n", schedule.name, schedule.shown));
    }

    let count = |count: usize, what: &str| if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") };
    let problems = count(findings.problems.len(), "problem");
    let notes = count(findings.notes.len(), "note");
    if is_settings_only {
        parts.push(format!("{problems}, {notes} in the settings"));
        return parts.concat();
    }
    let types = if findings.types.is_empty() { "none".to_owned() } else { findings.types.join(", ") };
    parts.push(format!("{problems}, {notes}; types that can be served: {types}"));
    if !findings.external.is_empty() {
        parts.push(format!("; by external workers: {}", findings.external.join(", ")));
    }
    parts.concat()
}
