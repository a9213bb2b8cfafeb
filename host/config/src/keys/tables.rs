//! The tables that apply to the whole daemon: `[queue]`, `[worker]`, `[plugins]`, `[http]` and `[retention]`.

use crate::source::variables::Variables;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jobq_queue::{Durability, JobType, Retention, Status, TableName, Tags};
use jobq_sandbox::plugins::{CacheOptions, CompileLimits};
use jobq_sandbox::{HttpProxy, OriginError};
use jobq_worker::{ServedTypes, WorkerOptions};
use serde_json::json;

use super::database::{Database, database};
use crate::kind;
use crate::kind::{Kind, concurrency, duration, job_types, list, size, word};
use crate::problem::shown;
use crate::section::Section;
use crate::setting::Setting;
use crate::settings::Queue;
use crate::source::user_dirs::UserDirs;

const DAY: Duration = Duration::from_secs(86_400);
const LEASE: RangeInclusive<Duration> = Duration::from_millis(100)..=DAY;
const GRACE: RangeInclusive<Duration> = Duration::ZERO..=DAY;
const INTERVAL: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(3600);
const AGE: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(36_525 * 86_400);

/// How long finished jobs are kept unless `[retention]` says otherwise.
pub const DEFAULT_RETENTION: Retention = Retention {
    completed: Some(DAY.saturating_mul(7)),
    cancelled: Some(DAY.saturating_mul(7)),
    dead: Some(DAY.saturating_mul(30)),
};

/// The highest allowed `max_payload`, in bytes. It stays well below 1 GB, the size at which SQLite rejects a value.
pub const MAX_PAYLOAD: usize = 512 << 20;

/// Reads `[queue]`: where the jobs are kept.
pub(crate) fn queue(section: &mut Section<'_, '_>, base: &Path, variables: &Variables) -> Queue {
    let mut queue = Queue {
        database: Database::File(base.join("jobq.db")),
        schema: TableName::parse("jobq").unwrap_or_default(),
        table: TableName::default(),
        durability: Durability::Full,
        max_payload: 1 << 20,
        indexed_tags: Vec::new(),
    };
    section.key("database", database(base, variables), &mut queue.database);
    section.key("schema", schema_name(), &mut queue.schema);
    section.key("table", table_name(), &mut queue.table);
    let durability = word(&[("full", Durability::Full), ("normal", Durability::Normal)]);
    section.key("durability", durability, &mut queue.durability);
    section.key("max_payload", size(1..=MAX_PAYLOAD as u64), &mut queue.max_payload);
    section.key("indexed_tags", indexed_tags(), &mut queue.indexed_tags);
    queue
}

fn schema_name<'k>() -> Kind<'k, TableName> {
    let read = |setting: &Setting<'_>| {
        let name = setting.text("the name of a schema")?;
        let problem =
            |_| setting.problem("is not a valid schema name", "expected 1 to 48 of the characters A-Z a-z 0-9 _");
        TableName::parse(name).map_err(problem)
    };
    Kind::new(json!({ "type": "string", "pattern": "^(?!.*__)[A-Za-z_][A-Za-z0-9_]{0,47}$" }), read)
}

fn table_name<'k>() -> Kind<'k, TableName> {
    let read = |setting: &Setting<'_>| {
        let name = setting.text("the name of a table")?;
        TableName::parse(name).map_err(|_| {
            setting
                .problem("is not a valid table name", "expected 1 to 48 of the characters A-Z a-z 0-9 _")
                .with_help("it must not begin with a digit or sqlite_, contain __, or be jobq_queues")
        })
    };
    Kind::new(json!({ "type": "string", "pattern": "^(?!.*__)[A-Za-z_][A-Za-z0-9_]{0,47}$" }), read)
}

/// The value of `indexed_tags`. SQLite's index names are case-insensitive, so the tags must differ in more than case.
fn indexed_tags<'k>() -> Kind<'k, Vec<String>> {
    let name = Kind::new(json!({ "type": "string", "pattern": JobType::PATTERN }), |setting| {
        let name = setting.text("the name of a tag")?;
        let problem = |_| setting.problem(&format!("names `{}`, which is not a tag", shown(name)), JobType::EXPECTED);
        Tags::check_name(name).map(|()| name.to_owned()).map_err(problem)
    });
    let names = list("a list of tags, such as [\"customer\"]", name);
    Kind::with_findings(names.schema().clone(), move |setting, findings| {
        let mut names = names.read(setting, findings)?;
        let given = names.len();
        names.sort_unstable_by_key(|name| name.to_ascii_lowercase());
        names.dedup_by(|one, other| one.eq_ignore_ascii_case(other));
        if names.len() < given {
            findings
                .problems
                .push(setting.problem("contains a duplicate name", "expected names that are unique, ignoring case"));
        }
        Some(names)
    })
}

/// Reads `[worker]`: how much runs at once, and how the daemon polls for work. Returns the concurrency,
/// unless it is `"auto"`.
pub(crate) fn worker(
    section: &mut Section<'_, '_>,
    options: &mut WorkerOptions,
    auto_reload: &mut bool,
) -> Option<NonZeroU32> {
    let slots = concurrency("a number of attempts, or \"auto\"").map(Some).or_word("auto", None);
    let mut concurrency = None;
    section.key("concurrency", slots.help("\"auto\" is 4 per core"), &mut concurrency);
    section.key("types", served_types(), &mut options.types);
    let min = &mut options.poll_interval;
    let max = &mut options.max_poll_interval;
    section.key("poll_interval", duration(INTERVAL, *min), min);
    section.key("max_poll_interval", duration(INTERVAL, *max), max);
    section.in_order(("poll_interval", *min), ("max_poll_interval", *max));
    section.key("lease", duration(LEASE, options.lease), &mut options.lease);
    let grace = duration(GRACE, options.shutdown_grace).help("\"0s\" stops running attempts immediately");
    section.key("shutdown_grace", grace, &mut options.shutdown_grace);
    section.key("auto_reload", kind::switch(*auto_reload), auto_reload);
    concurrency
}

pub(crate) fn served_types<'k>() -> Kind<'k, ServedTypes> {
    let types = job_types("\"all\", or a list of job types");
    let mut schema = types.schema().clone();
    schema["minItems"] = json!(1);
    let types = Kind::with_findings(schema, move |setting, findings| {
        let problems_before = findings.problems.len();
        let types = types.read(setting, findings)?;
        // Invalid items are reported and then skipped, which can also leave the list empty. Report an empty list only
        // if it was written that way.
        if types.is_empty() && findings.problems.len() == problems_before {
            let expected = "expected \"all\", or a list of job types";
            findings.problems.push(setting.problem("is empty, so no job would run", expected));
        }
        Some(ServedTypes::Only(types))
    });
    types.or_word("all", ServedTypes::All)
}

pub(crate) struct Plugins {
    pub(crate) dir: PathBuf,
    pub(crate) max_loaded: usize,
    pub(crate) cache: CacheOptions,
    pub(crate) compile_limits: CompileLimits,
    pub(crate) wasm_extensions: bool,
}

/// Reads `[plugins]`: where the handlers come from, and how they are compiled.
pub(crate) fn plugins(section: &mut Section<'_, '_>, base: &Path, user_dirs: &UserDirs) -> Plugins {
    let mut dir = base.join("plugins");
    section.key("dir", kind::path("the path of a directory, such as \"plugins\"", base), &mut dir);
    let mut max_loaded = 512 << 20;
    section.key("max_loaded", size(0..=1 << 40), &mut max_loaded);

    let default_dir = user_dirs.cache.clone().unwrap_or_else(|| base.join(".jobq/cache"));
    let mut cache = CacheOptions::new(default_dir, user_dirs.key_file.clone());
    section.key("cache_dir", kind::path("the path of a directory, such as \".jobq/cache\"", base), &mut cache.dir);
    section.key("cache_size", size(1 << 20..=1 << 40).map(|bytes| bytes as u64), &mut cache.max_bytes);

    let mut limits = CompileLimits::default();
    let mut wasm_extensions = true;
    section.key("compiler_memory", size(64 << 20..=1 << 40).map(|bytes| bytes as u64), &mut limits.memory);
    section.key("compiler_cpu_time", duration(Duration::from_secs(1)..=DAY, limits.cpu_time), &mut limits.cpu_time);
    section.key("wasm_extensions", kind::switch(wasm_extensions), &mut wasm_extensions);
    Plugins { dir, max_loaded, cache, compile_limits: limits, wasm_extensions }
}

/// Reads `[http]`: how the requests of handlers reach the network.
pub(crate) fn http(section: &mut Section<'_, '_>) -> Option<HttpProxy> {
    let expected = "\"off\", or a URL such as \"http://proxy.example.com:3128\"";
    let proxy = Kind::new(json!({ "type": "string", "pattern": "^http://[^/?#@]+:[0-9]+/?$" }), move |setting| {
        let text = setting.text(expected)?;
        HttpProxy::parse(text).map(Some).map_err(|error| {
            let help = match error {
                OriginError::Scheme => {
                    "jobq connects to the proxy over plain HTTP: start the URL with http://".to_owned()
                }
                OriginError::ExtraParts => "remove the user name and path".to_owned(),
                OriginError::Port => "add its port, such as :3128".to_owned(),
                other => other.to_string(),
            };
            setting.problem("is not the address of a proxy", format!("expected {expected}")).with_help(help)
        })
    });
    let mut read = None;
    section.key("proxy", proxy.or_word("off", None), &mut read);
    read
}

/// Reads `[retention]`: how long finished jobs are kept.
pub(crate) fn retention(section: &mut Section<'_, '_>, worker: &mut WorkerOptions) {
    worker.retention = DEFAULT_RETENTION;
    let periods = [
        ("completed", Status::Completed, &mut worker.retention.completed),
        ("cancelled", Status::Cancelled, &mut worker.retention.cancelled),
        ("dead", Status::Dead, &mut worker.retention.dead),
    ];
    for (key, status, period) in periods {
        match section.optional(key, age()) {
            Some(chosen) => *period = chosen,
            None => worker.default_periods.push(status),
        }
    }
}

fn age<'k>() -> Kind<'k, Option<Duration>> {
    duration(AGE, DAY).map(Some).or_word("off", None).help("\"off\" keeps them forever")
}
