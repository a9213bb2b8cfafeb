//! The validated settings, in the form of the options that the queue, the worker pool and the sandbox take.

use crate::source::variables::Variables;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::path::PathBuf;

use jobq_queue::{Durability, JobType, TableName, TypePattern};
use jobq_sandbox::{EngineError, HttpProxy, Limits, NetworkOptions, Sandbox, SandboxOptions, Secret, plugins};
use jobq_worker::{JobTypeOptions, ResolvedType};

use super::keys::database::Database;
use super::keys::secrets::SecretSource;
use super::keys::server::Server;
use super::kind::size_text;
use super::problem::{ConfigError, Findings, Problem};

/// The memory that a daemon needs besides that of its guests, in bytes. See "Size memory" in `docs/guides/systemd.md`.
const BASE_MEMORY: u64 = 200_000_000;

/// Everything that `jobq.toml` and the variables set, with defaults for the rest.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// The file that was read, or `None` if there was no file.
    pub file: Option<PathBuf>,
    /// The variables that the file was read with, which also hold the secrets.
    pub variables: Variables,
    /// Where the jobs are kept.
    pub queue: Queue,
    /// How jobs are run: concurrency, polling, leases, retention, and the options of each type.
    pub worker: jobq_worker::WorkerOptions,
    /// Whether `worker.concurrency` is `"auto"`.
    pub is_concurrency_auto: bool,
    /// Whether a daemon reloads the settings when they are saved. Default: `true`.
    pub auto_reload: bool,
    /// Where the handlers are, and which type uses which.
    pub plugins: plugins::PluginOptions,
    /// The most memory for deployed handlers that stay loaded while they are idle, in bytes. Default 512 MiB.
    pub max_loaded: usize,
    /// The cache that this user's projects share, unless they set `plugins.cache_dir`.
    pub user_cache: Option<PathBuf>,
    /// Resource limits for the compiler process.
    pub compile_limits: plugins::CompileLimits,
    /// Whether plugins may use exceptions, GC, 64-bit memories and wide arithmetic. Default: `true`.
    pub wasm_extensions: bool,
    /// The proxy for the requests of handlers.
    pub proxy: Option<HttpProxy>,
    /// The HTTP interface.
    pub server: Server,
    /// Where to find the secrets of the types. Only [`with_secrets`](Self::with_secrets) adds them to the grants.
    pub secrets: Vec<SecretSource>,
    /// Warnings that aren't errors, one per line.
    pub notes: Vec<String>,
}

/// `[queue]`: where the jobs are kept.
#[derive(Clone, Debug, PartialEq)]
pub struct Queue {
    /// The SQLite file or the PostgreSQL server. Default: the file `jobq.db`.
    pub database: Database,
    /// The schema of the table, if it is in PostgreSQL. Default `jobq`.
    pub schema: TableName,
    /// The name of the jobs table. Default `jobs`.
    pub table: TableName,
    /// How durable an acknowledged write is. By default, each commit is synced to disk.
    pub durability: Durability,
    /// The maximum size of a payload in bytes. Defaults to 1 MiB. It isn't enforced for jobs inserted with SQL.
    pub max_payload: usize,
    /// The tags that are indexed for fast filtering. Empty by default.
    pub indexed_tags: Vec<String>,
}

impl Settings {
    /// Looks up a job type in the [catalogue](jobq_worker::JobTypes::resolve).
    pub fn resolve<'a>(&'a self, job_type: &'a str) -> ResolvedType<'a> {
        self.worker.job_types.resolve(job_type)
    }

    /// Returns the names of a type's secret variables, whether or not their values have been read.
    pub fn secret_names(&self, job_type: &str) -> impl Iterator<Item = &str> {
        self.secret_variables(job_type).map(SecretSource::name)
    }

    /// Returns where to find each of a type's secret variables.
    pub fn secret_variables(&self, job_type: &str) -> impl Iterator<Item = &SecretSource> {
        let variables = self.secrets.iter().filter(|source| source.origin().is_none());
        variables.filter(move |source| source.job_type().as_str() == job_type)
    }

    /// Creates a sandbox that runs up to `slots` guests at once.
    ///
    /// # Errors
    ///
    /// Fails if the sandbox can't start its thread.
    pub fn sandbox(&self, slots: u32) -> Result<Sandbox, EngineError> {
        let sandbox = Sandbox::new(SandboxOptions {
            slots,
            max_memory: self.max_memory(),
            max_table_elements: self.max_table_elements(),
            wasm_extensions: self.wasm_extensions,
            // Guests' `/tmp` directories are created in the cache directory. No grant may include the cache, so a guest
            // can't reach another guest's temporary files.
            tmp_dir: Some(self.plugins.cache.dir.clone()),
        })?;
        let sandbox = sandbox.with_network(NetworkOptions::through(self.proxy.clone()));
        sandbox.set_unauthenticated_api(self.server.unauthenticated_address());
        Ok(sandbox)
    }

    /// Returns the highest memory limit of all types in bytes, which each slot of the sandbox's pool reserves.
    pub fn max_memory(&self) -> usize {
        self.highest(|limits| limits.memory)
    }

    /// Lowers an automatic concurrency to the attempts that fit in `limit` bytes of memory, but to no less than one.
    pub(crate) fn fit_concurrency(&mut self, limit: u64) {
        let per_slot = self.max_memory() as u64;
        let fitting = limit.saturating_sub(BASE_MEMORY) / per_slot.max(1);
        let slots = NonZeroU32::new(u32::try_from(fitting).unwrap_or(u32::MAX)).unwrap_or(NonZeroU32::MIN);
        let wanted = self.worker.concurrency;
        if self.is_concurrency_auto && slots < wanted {
            self.worker.concurrency = slots;
            self.notes.push(format!(
                "`worker.concurrency` is {slots} instead of {wanted}, because the container's memory limit is {} and an \
                 attempt may use {}",
                size_text(limit),
                size_text(per_slot)
            ));
        }
    }

    fn max_table_elements(&self) -> usize {
        self.highest(|limits| limits.max_table_elements)
    }

    fn highest(&self, limit: fn(&Limits) -> usize) -> usize {
        let job_types = &self.worker.job_types;
        let of_tables = job_types.tables().map(|(_, options)| options);
        let of_ceilings = job_types.ceilings().map(|ceiling| &*ceiling.options);
        let all = of_tables.chain(of_ceilings).chain([job_types.defaults()]);
        all.map(|options| limit(&options.limits)).max().unwrap_or(0)
    }

    /// Returns the keys whose change in `new` requires a restart. `self` must be the settings that the daemon started
    /// with.
    ///
    /// Lowering memory or concurrency needs no restart, because it fits into the existing pool.
    pub fn needs_restart(&self, new: &Self) -> Vec<&'static str> {
        let is_still_auto = self.is_concurrency_auto && new.is_concurrency_auto;
        [
            ("queue.database", self.queue.database != new.queue.database),
            ("queue.schema", self.queue.schema != new.queue.schema),
            ("queue.table", self.queue.table != new.queue.table),
            ("queue.durability", self.queue.durability != new.queue.durability),
            ("queue.indexed_tags", self.queue.indexed_tags != new.queue.indexed_tags),
            ("plugins.dir", self.plugins.dir != new.plugins.dir),
            ("plugins.cache_dir", self.plugins.cache.dir != new.plugins.cache.dir),
            ("plugins.cache_size", self.plugins.cache.max_bytes != new.plugins.cache.max_bytes),
            ("plugins.compiler_memory", self.compile_limits.memory != new.compile_limits.memory),
            ("plugins.compiler_cpu_time", self.compile_limits.cpu_time != new.compile_limits.cpu_time),
            ("plugins.wasm_extensions", self.wasm_extensions != new.wasm_extensions),
            ("http.proxy", self.proxy != new.proxy),
            ("server.listen", self.server.listen != new.server.listen),
            ("worker.concurrency", self.worker.concurrency < new.worker.concurrency && !is_still_auto),
            ("memory", self.max_memory() < new.max_memory()),
            ("max_table_elements", self.max_table_elements() < new.max_table_elements()),
        ]
        .into_iter()
        .filter(|(_, differs)| *differs)
        .map(|(key, _)| key)
        .collect()
    }

    /// Returns the tables and job types that differ in `new`, including types that only inherit a change to
    /// `[defaults]`.
    pub fn changes(&self, new: &Self) -> Vec<String> {
        // The worker and plugin options include settings from other tables, such as `[jobs]` and `[retention]`. Clear
        // those settings here, so that a change is reported only for the table in which it was made.
        let without_types = |settings: &Self| {
            let mut worker = settings.worker.clone();
            let mut plugins = settings.plugins.clone();
            worker.job_types = jobq_worker::JobTypes::default();
            worker.retention = jobq_queue::Retention::default();
            worker.default_periods.clear();
            worker.schedules = None;
            worker.hooks.clear();
            plugins.types.clear();
            plugins.external.clear();
            plugins.prefixes.clear();
            plugins.cache.disk_reserve = jobq_sandbox::DiskReserve::default();
            (worker, (plugins, settings.max_loaded, settings.compile_limits.clone(), settings.wasm_extensions))
        };
        let (worker, plugins) = without_types(self);
        let (new_worker, new_plugins) = without_types(new);
        let jobs = &self.worker.job_types;
        let new_jobs = &new.worker.job_types;
        let is_chosen_differently = self.worker.default_periods != new.worker.default_periods;
        let tables = [
            ("[queue]", self.queue != new.queue),
            ("[plugins]", plugins != new_plugins),
            ("[worker]", worker != new_worker || self.auto_reload != new.auto_reload),
            ("[http]", self.proxy != new.proxy),
            ("[server]", self.server != new.server),
            ("[retention]", self.worker.retention != new.worker.retention || is_chosen_differently),
            ("[schedules]", self.worker.schedules != new.worker.schedules),
            ("[hooks]", self.worker.hooks != new.worker.hooks),
            ("[plans]", jobs.plans().ne(new_jobs.plans())),
            ("[defaults]", jobs.defaults() != new_jobs.defaults()),
        ];
        let mut changes: Vec<String> =
            tables.into_iter().filter(|(_, differs)| *differs).map(|(table, _)| table.to_owned()).collect();
        for name in self.changed_types(new) {
            changes.push(match (self.resolve(name.as_str()).has_table(), new.resolve(name.as_str()).has_table()) {
                (true, false) => format!("type `{name}` (removed)"),
                (false, true) => format!("type `{name}` (added)"),
                _ => format!("type `{name}`"),
            });
        }
        changes.extend(self.changed_patterns(new).iter().map(|pattern| format!("pattern `{pattern}`")));
        changes
    }

    /// Returns the patterns whose table, including what it inherits, differs in `new`.
    fn changed_patterns(&self, new: &Self) -> Vec<TypePattern> {
        let ceilings = BTreeMap::from_iter(self.worker.job_types.patterns());
        let new_ceilings = BTreeMap::from_iter(new.worker.job_types.patterns());
        let patterns: BTreeSet<&TypePattern> = ceilings.keys().chain(new_ceilings.keys()).copied().collect();
        let differs = |pattern: &&TypePattern| {
            let prefix = pattern.prefix().unwrap_or_default();
            ceilings.get(*pattern) != new_ceilings.get(*pattern)
                || self.plugins.prefixes.get(prefix) != new.plugins.prefixes.get(prefix)
        };
        patterns.into_iter().filter(differs).cloned().collect()
    }

    /// Returns the options in the table that has the secret `source`.
    fn table_with(&mut self, source: &SecretSource) -> Option<&mut JobTypeOptions> {
        match source.plan() {
            Some(plan) => self.worker.job_types.plan_mut(plan),
            None => self.worker.job_types.table_mut(source.job_type()),
        }
    }

    /// Returns the types whose `[jobs.NAME]` table, including what it inherits, differs in `new`.
    pub fn changed_types(&self, new: &Self) -> Vec<JobType> {
        let options = BTreeMap::from_iter(self.worker.job_types.tables());
        let new_options = BTreeMap::from_iter(new.worker.job_types.tables());
        let names: BTreeSet<&JobType> = options.keys().chain(new_options.keys()).copied().collect();
        let differs = |name: &&JobType| {
            options.get(*name) != new_options.get(*name)
                || self.plugins.types.get(name.as_str()) != new.plugins.types.get(name.as_str())
        };
        names.into_iter().filter(differs).cloned().collect()
    }

    /// Drops the secrets of every other type, for a command that runs only this type's guests.
    #[must_use]
    pub fn with_secrets_of_none_but(mut self, job_type: &JobType) -> Self {
        let pattern = self.resolve(job_type.as_str()).ceiling().map(|(pattern, _)| pattern);
        let table = pattern.unwrap_or_else(|| job_type.into());
        self.secrets.retain(|source| *source.job_type() == table);
        self
    }

    /// Reads the secrets of every type and adds them to its grants.
    ///
    /// # Errors
    ///
    /// Returns a problem for each secret that is missing or unusable, for example because it is too short to redact.
    pub fn with_secrets(mut self) -> Result<Self, ConfigError> {
        ConfigError::unless_empty(self.read_secrets())?;
        Ok(self)
    }

    /// Adds the usable secrets to the grants of their types, and returns a problem for each of the others.
    pub fn read_secrets(&mut self) -> Vec<Problem> {
        let mut variables = BTreeMap::<TypePattern, Vec<(String, Secret)>>::new();
        let mut findings = Findings::default();
        for source in &self.secrets.clone() {
            // A worker has its own environment. If the daemon has a value too, it redacts that from the worker's reports.
            if self.resolve(source.job_type().as_str()).options.is_external {
                if source.origin().is_none()
                    && let Ok(value) = source.value(&self.variables)
                {
                    let of_type = variables.entry(source.job_type().clone()).or_default();
                    of_type.push((source.name().to_owned(), Secret::new(&value)));
                }
                continue;
            }
            let Some(value) = findings.take(source.value(&self.variables)) else { continue };
            if let Some(origin) = source.origin() {
                if let Some(header) = findings.take(source.header(origin, &value))
                    && let Some(options) = self.table_with(source)
                {
                    options.grants.headers.push(header);
                }
            } else {
                let of_type = variables.entry(source.job_type().clone()).or_default();
                of_type.push((source.name().to_owned(), Secret::new(&value)));
            }
            source.note_if_world_readable(&mut findings);
        }
        self.notes.extend(findings.notes);
        for (job_type, secrets) in variables {
            if let Some(options) = self.worker.job_types.table_mut(&job_type) {
                options.grants.secrets = secrets.into_iter().collect();
            }
        }
        findings.problems
    }
}
