//! `jobq check`: reports problems in the settings, the plugins and the machine, without running a handler.

mod external;
mod findings;
pub(crate) mod memory_limit;
mod plugins;
mod report;
pub(crate) mod requirements;

use std::collections::BTreeSet;

use jobq_config::{Database, Needs, Problem, Settings, Written};
use jobq_daemon::api::format::when;
use jobq_daemon::api::schedules;
use jobq_daemon::preflight::{Unserved, missing_directories, unserved, unused_plugins};
use jobq_hosting::SecretKeys;
use jobq_queue::{OpenMode, ScheduleSpec, Timestamp};
use jobq_sandbox::plugins::{Cache, PluginTypes};
use jobq_worker::Plan;

use self::findings::{Findings, Upcoming};
use self::plugins::check_plugins;
use self::requirements::Obstacle;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output;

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

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    if args.schema {
        output::print(&serde_json::to_string_pretty(&jobq_config::schema())?)?;
        return Ok(Code::Ok);
    }

    let findings = check(args, context)?;
    report::print(&findings, context.format(), args.settings_only)?;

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
