//! Parses text into [`Settings`], reading every section and collecting every problem.

use super::section::DeclaredTable;
use crate::expansion;
use std::path::Path;
use std::sync::LazyLock;

use jobq_sandbox::plugins::PluginOptions;
use jobq_worker::{JobTypeOptions, JobTypes, WorkerOptions};

use super::keys::shared_grants::SharedGrants;
use super::keys::{defaults, hooks, jobs, plans, schedules, server, tables};
use super::problem::{ConfigError, Findings, Problem, Scope, UnknownKey, shown};
use super::section::Section;
use super::settings::Settings;
use super::source::environment::Environment;
use super::source::span::{Origin, Source};
use super::source::tree;
use super::source::tree::{Entry, Shape, Table};
use super::{problem, suggest};

/// Validates the text of a settings file without reading any files. `name` identifies the text in messages, and
/// relative paths are resolved against `base`.
///
/// # Errors
///
/// Returns every problem in the text and the environment variables. If there are syntax errors, only those are
/// returned.
pub fn check(text: &str, name: &str, base: &Path, environment: &Environment) -> Result<Settings, ConfigError> {
    match check_valid_parts(text, name, base, environment)? {
        (settings, problems) if problems.is_empty() => Ok(settings),
        (_, problems) => Err(ConfigError::new(problems)),
    }
}

/// Validates the text of a settings file, and returns the settings together with their problems. Each invalid setting
/// is replaced by its default.
///
/// # Errors
///
/// Fails on a syntax error.
pub fn check_valid_parts(
    text: &str,
    name: &str,
    base: &Path,
    environment: &Environment,
) -> Result<(Settings, Vec<Problem>), ConfigError> {
    let source = Source::new(Origin::File, name, text.to_owned());
    let mut root = tree::parse(&source).map_err(ConfigError::new)?;
    let declared = DECLARED.as_slice();
    let mut findings = Findings::default();
    environment.overlay(&mut root, &names(declared), &mut findings);
    findings.problems.extend(expansion::expand(&mut root, declared, environment));
    let mut settings =
        Reader { root: &root, findings: &mut findings, declared: &mut Vec::new() }.read(base, environment);

    // An unknown key is often a known key in the wrong table, so the hints name the table that has it.
    for entry in root.entries.iter().filter(|entry| !names(declared).contains(&entry.key.as_str())) {
        findings.problems.push(unknown_section(entry, declared));
    }
    for UnknownKey { key, problem, help } in std::mem::take(&mut findings.unknown_keys) {
        let help = match tables_with(declared, &key)[..] {
            [] => help,
            ref others => format!("`{key}` belongs in {}", others.join(" or ")),
        };
        findings.problems.push(problem.with_help(help));
    }
    settings.notes = findings.notes;
    if let Some(limit) = environment.memory_limit {
        settings.fit_concurrency(limit);
    }
    problem::sort(&mut findings.problems);
    Ok((settings, findings.problems))
}

/// Every table with the keys that it may have.
pub(crate) static DECLARED: LazyLock<Vec<DeclaredTable>> = LazyLock::new(collect_declarations);

/// Returns every table with the keys that it may have.
///
/// There is no separate list of keys: the code that reads a key also declares it. This function therefore reads a
/// document whose tables are all empty, and collects the declarations.
fn collect_declarations() -> Vec<DeclaredTable> {
    let example = "[jobs.NAME]\n[grants.NAME]\n[plans.NAME]\n[schedules.NAME]\n[hooks.NAME]".to_owned();
    let root = tree::parse(&Source::new(Origin::File, "", example)).unwrap_or_default();
    let mut declared = Vec::new();
    let mut findings = Findings::default();
    Reader { root: &root, findings: &mut findings, declared: &mut declared }
        .read(Path::new(""), &Environment::default());
    declared
}

fn names(declared: &[DeclaredTable]) -> Vec<&'static str> {
    declared.iter().map(|table| table.name).collect()
}

/// Returns the header of each table that declares `key`, such as `[jobs.NAME]`.
fn tables_with(declared: &[DeclaredTable], key: &str) -> Vec<String> {
    let tables = declared.iter().filter(|table| table.keys.iter().any(|known| known.name == key));
    tables.map(|table| format!("[{}]", table.path())).collect()
}

/// Reads a document, table by table.
struct Reader<'a> {
    root: &'a Table,
    findings: &'a mut Findings,
    declared: &'a mut Vec<DeclaredTable>,
}

impl Reader<'_> {
    fn read(mut self, base: &Path, environment: &Environment) -> Settings {
        let Environment { variables, user_dirs, .. } = environment;
        let queue = self.section("queue", |section| tables::queue(section, base, &variables.for_queue()));
        let mut worker = WorkerOptions::default();
        let mut auto_reload = true;
        let concurrency = self.section("worker", |section| tables::worker(section, &mut worker, &mut auto_reload));
        worker.concurrency = concurrency.unwrap_or(worker.concurrency);
        let tables::Plugins { dir, max_loaded, mut cache, compile_limits, wasm_extensions } =
            self.section("plugins", |section| tables::plugins(section, base, user_dirs));
        let proxy = self.section("http", tables::http);
        let server = self.section("server", |section| server::read(section, base));
        self.section("retention", |section| tables::retention(section, &mut worker));

        let default = self.section("defaults", |section| defaults::read(section, &JobTypeOptions::default()));
        cache.disk_reserve = default.limits.disk_reserve;
        let metering = default.limits.metering();
        let shared = self.findings.within(&Scope::Daemon, |findings| SharedGrants::read(self.root, base, findings));
        let jobs = jobs::read(self.root.get("jobs").map(|entry| &entry.value), &default, &shared, base, self.findings);
        self.declared.push(DeclaredTable { name: "jobs", keys: jobs.keys });
        self.declared.push(DeclaredTable { name: "grants", keys: shared.keys });
        let plans = self.findings.within(&Scope::Daemon, |findings| plans::read(self.root, &default, base, findings));
        self.declared.push(DeclaredTable { name: "plans", keys: plans.keys });
        worker.job_types = JobTypes::new(default);
        worker.job_types.max_payload = queue.max_payload;
        worker.job_types.completed_kept = worker.retention.completed;
        for (job_type, options) in jobs.by_type {
            worker.job_types.set_table(job_type, options);
        }
        for (pattern, ceiling) in jobs.ceilings {
            worker.job_types.set_pattern(pattern, ceiling);
        }
        for (name, plan) in plans.by_name {
            worker.job_types.set_plan(name, plan);
        }

        let schedules = self.findings.within(&Scope::Daemon, |findings| {
            schedules::read(self.root.get("schedules").map(|entry| &entry.value), queue.max_payload, findings)
        });
        self.declared.push(DeclaredTable { name: "schedules", keys: schedules.keys });
        worker.schedules = Some(schedules.specs);

        let rejected: Vec<Scope> = self.findings.problems.iter().map(|problem| problem.scope().clone()).collect();
        let hooks = self.findings.within(&Scope::Daemon, |findings| {
            hooks::read(self.root.get("hooks").map(|entry| &entry.value), &worker.job_types, &rejected, findings)
        });
        self.declared.push(DeclaredTable { name: "hooks", keys: hooks.keys });
        worker.hooks = hooks.all;

        note_unused_limits(&worker, self.findings);
        note_network_grants(&worker.job_types, proxy.is_some(), &server, self.findings);

        let external = worker.job_types.external().map(ToString::to_string).collect();
        let plugins = PluginOptions { dir, cache, types: jobs.sources, external, prefixes: jobs.prefixes, metering };
        Settings {
            file: None,
            variables: variables.clone(),
            queue,
            worker,
            is_concurrency_auto: concurrency.is_none(),
            auto_reload,
            plugins,
            max_loaded,
            user_cache: user_dirs.cache.clone(),
            compile_limits,
            wasm_extensions,
            proxy,
            server,
            secrets: [jobs.secrets, plans.headers].concat(),
            notes: Vec::new(),
        }
    }

    fn section<T>(&mut self, name: &'static str, read: impl FnOnce(&mut Section<'_, '_>) -> T) -> T {
        let table = self.root.get(name).map(|entry| &entry.value);
        let scope = if name == "queue" { Scope::Queue } else { Scope::Daemon };
        self.findings.within(&scope, |findings| {
            let mut section = Section::open(name.to_owned(), table, findings);
            let value = read(&mut section);
            self.declared.push(DeclaredTable { name, keys: section.close() });
            value
        })
    }
}

fn unknown_section(entry: &Entry, declared: &[DeclaredTable]) -> Problem {
    let key = shown(&entry.key);
    let problem = match entry.value.shape {
        Shape::Table(_) => Problem::new(format!("unknown section [{key}]")),
        _ => Problem::new(format!("`{key}` is not in a section")),
    };
    let problem = if may_name_queue(entry) { problem } else { problem.with_scope(Scope::Daemon) };
    let elsewhere = tables_with(declared, &entry.key);
    if !elsewhere.is_empty() {
        return problem.at(&entry.key_span, format!("belongs in {}", elsewhere.join(" or ")));
    }
    let names = names(declared);
    match suggest::closest(&entry.key, names.iter().copied()) {
        Some(near) => problem.at(&entry.key_span, format!("did you mean [{near}]?")),
        None => {
            let problem = problem.at(&entry.key_span, "no such section");
            problem.with_help(format!("the sections are {}", names.join(", ")))
        }
    }
}

/// Returns whether an unknown top-level entry may have been meant to say which queue to use.
fn may_name_queue(entry: &Entry) -> bool {
    match &entry.value.shape {
        Shape::Table(table) => table.entries.iter().any(|entry| problem::names_queue(&entry.key)),
        _ => problem::names_queue(&entry.key),
    }
}

/// Warns about network grants that jobq can't enforce because of a proxy, or that it will refuse at run time.
fn note_network_grants(job_types: &JobTypes, has_proxy: bool, server: &server::Server, findings: &mut Findings) {
    let of_types = job_types.tables().map(|(name, options)| (name.as_str(), options));
    let of_patterns = job_types.patterns().map(|(pattern, ceiling)| (pattern.as_str(), &*ceiling.options));
    let of_plans = job_types.plans().map(|(name, plan)| (name, &*plan.options));
    for (name, options) in of_types.chain(of_patterns).chain(of_plans) {
        if has_proxy && let Some(grant) = options.grants.http.iter().find(|grant| grant.is_any_public_host()) {
            findings.notes.push(format!(
                "`{name}` is granted {grant}, but `http.proxy` resolves the names, so the proxy must block private addresses"
            ));
        }
        if let Some(address) = server.unauthenticated_address()
            && options.grants.names_listener(address)
        {
            findings.notes.push(format!(
                "`{name}` is granted the daemon's own address, {address}, which is refused while no tokens are set; \
                 create one with `jobq token new NAME`"
            ));
        }
    }
}

/// Notes limits that have no effect: a type's concurrency above the daemon's, or an outcome's `max_attempts` above the
/// type's.
fn note_unused_limits(options: &WorkerOptions, findings: &mut Findings) {
    for (name, own_options) in options.job_types.tables() {
        let type_max = own_options.policy.max_attempts;
        for (outcome, policy) in own_options.policy.by_outcome.iter() {
            if let Some(outcome_max) = policy.max_attempts
                && outcome_max > type_max
            {
                findings.notes.push(format!(
                    "`{name}` allows {outcome_max} attempts with the outcome {outcome}, but its max_attempts is {type_max}"
        ));
            }
        }

        let total = options.concurrency;
        if let Some(own) = own_options.concurrency
            && own > total
        {
            findings.notes.push(format!("`{name}` has a concurrency of {own}, but worker.concurrency is {total}"));
        }
    }
}
