//! `[jobs.NAME]`: the limits, the plugin and the grants of one job type, or the ceiling of a pattern.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{JobType, TypeLimits, TypePattern};
use jobq_sandbox::plugins::{TypeOptions, extensions, stem};
use jobq_sandbox::{Grants, UnknownImports, Variables};
use jobq_worker::{Ceiling, JobTypeOptions};
use serde_json::json;

use super::secrets::SecretSource;
use super::shared_grants::SharedGrants;
use super::{ceiling, command, defaults, grants, limits, secrets};
use crate::kind;
use crate::kind::{Kind, concurrency, duration};
use crate::problem::{Findings, Problem, Scope, shown};
use crate::section::{DeclaredKey, Section, subtable_path};
use crate::setting::Setting;
use crate::source::tree::{Entry, Value};

/// The values of `handler`, each paired with whether external workers run the jobs.
pub(super) const HANDLERS: &[(&str, bool)] = &[("plugin", false), ("external", true)];

/// The values of `unknown_imports`.
const UNKNOWN_IMPORTS: &[(&str, UnknownImports)] =
    &[("refuse", UnknownImports::Refuse), ("trap", UnknownImports::Trap)];

/// The keys that describe a plugin file, and are therefore refused with `handler = "external"`.
pub(crate) const FOR_PLUGINS: &[&str] =
    &["plugin", "export", "digest", "unknown_imports", "args", "stdin", "stdout", "fatal_exit_codes"];

/// The limits and grants that only the sandbox enforces. An external type may keep them, so that moving it in or out of
/// the sandbox takes one line.
pub const SANDBOX_KEYS: &[&str] = &[
    "concurrency",
    "fuel",
    "memory",
    "reuse",
    "max_response",
    "max_transfer",
    "max_write",
    "disk_reserve",
    "max_handles",
    "max_table_elements",
    "follow_ups",
    "env",
    "dirs",
    "secrets",
    "http",
    "tcp",
    "private_hosts",
    "enqueue",
    "grants",
];

const START_WITHIN: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(366 * 86_400);

/// The result of reading all `[jobs.NAME]` tables.
#[derive(Debug, Default)]
pub(crate) struct Jobs {
    pub(crate) by_type: BTreeMap<JobType, JobTypeOptions>,
    pub(crate) sources: BTreeMap<String, TypeOptions>,
    pub(crate) ceilings: BTreeMap<TypePattern, Ceiling>,
    /// How the plugins of each pattern are loaded, by its prefix.
    pub(crate) prefixes: BTreeMap<String, TypeOptions>,
    pub(crate) secrets: Vec<SecretSource>,
    /// The keys that a `[jobs.NAME]` table may have. Empty if there are no such tables.
    pub(crate) keys: Vec<DeclaredKey>,
}

/// Reads `[jobs]`. An absent key keeps its value from `default`.
pub(crate) fn read(
    jobs: Option<&Value>,
    default: &JobTypeOptions,
    shared: &SharedGrants<'_>,
    base: &Path,
    findings: &mut Findings,
) -> Jobs {
    let mut read = Jobs::default();
    let Some(value) = jobs else { return read };
    let setting = Setting { path: "jobs".to_owned(), value };
    let Some(table) = findings.take(setting.table("a [jobs.NAME] table for each job type")) else { return read };
    for entry in &table.entries {
        findings.within(&Scope::Type(shown_name(entry)), |findings| match TypePattern::parse(&entry.key) {
            Ok(pattern) => read.add(entry, pattern, default, shared, base, findings),
            Err(_) => findings.problems.push(bad_name(entry)),
        });
    }
    read
}

impl Jobs {
    fn add(
        &mut self,
        entry: &Entry,
        pattern: TypePattern,
        default: &JobTypeOptions,
        shared: &SharedGrants<'_>,
        base: &Path,
        findings: &mut Findings,
    ) {
        let table =
            if pattern.prefix().is_none() { shared.add_to(&entry.value, findings) } else { entry.value.clone() };
        let mut section = Section::open(subtable_path("jobs", &entry.key), Some(&table), findings);
        let is_external = section.optional("handler", kind::word(HANDLERS)).unwrap_or(false);
        let file = section.optional("plugin", plugin());
        let export = section.optional("export", export());
        let mut concurrency = section.optional("concurrency", type_concurrency());
        let start_within = section.optional("start_within", start_within());
        let queue_limits = limits::read(&mut section, TypeLimits::default());
        let bounds = ceiling::read(&mut section);
        let pin = section.optional("digest", digest());
        let unknown_imports = section.optional("unknown_imports", unknown_imports()).unwrap_or_default();
        let (mut grants, mut headers) = grants::read(&mut section, &pattern, base);
        section.optional("grants", shared.names());
        let read_results = section.optional("read_results", grants::job_types()).unwrap_or_default();
        let secrets = section.optional("secrets", secrets::kind(&pattern, base, &grants.env)).unwrap_or_default();
        let variables = Variables::new(&grants.env, secrets.iter().map(SecretSource::name));
        let program = file.as_deref().and_then(stem).unwrap_or(&entry.key);
        let command = Arc::new(command::read(&mut section, program, &grants.dirs));
        let mut inherited = defaults::read(&mut section, default);
        if pattern.prefix().is_none() {
            section.without_effect(ceiling::CEILING_KEYS, "this key is for a pattern, such as [jobs.\"acme.*\"]");
        } else {
            ceiling::refuse_others(&mut section);
            ceiling::cap_max_timeout(&section, &mut inherited);
        }
        if is_external {
            section.without_effect(FOR_PLUGINS, "with handler = \"external\", the jobs don't run in a plugin");
            // The workers read `env` and `secrets` from their own copy of the file.
            grants = Grants::default();
            headers.clear();
            concurrency = None;
        }
        let options = JobTypeOptions {
            is_external,
            concurrency,
            start_within,
            queue_limits,
            grants,
            read_results,
            command,
            ..inherited
        };
        self.keys = section.close();

        self.secrets.extend(secrets);
        self.secrets.extend(headers);
        let source = TypeOptions { file, metering: options.limits.metering(), unknown_imports, export, pin, variables };
        if let Ok(job_type) = JobType::parse(pattern.as_str()) {
            if !is_external {
                self.sources.insert(entry.key.clone(), source);
            }
            self.by_type.insert(job_type, options);
        } else if let Some(prefix) = pattern.prefix() {
            self.prefixes.insert(prefix.to_owned(), source);
            self.ceilings.insert(pattern, Ceiling { options: Arc::new(options), allows_wasm: true, ..bounds });
        }
    }
}

pub(super) fn type_concurrency<'k>() -> Kind<'k, NonZeroU32> {
    concurrency("a number of attempts").help("without this key, only worker.concurrency limits the type")
}

pub(super) fn start_within<'k>() -> Kind<'k, Duration> {
    duration(START_WITHIN, Duration::from_secs(600))
}

pub(super) fn unknown_imports() -> Kind<'static, UnknownImports> {
    kind::word(UNKNOWN_IMPORTS)
}

/// Returns the name of a type. An invalid name is made safe to print.
fn shown_name(entry: &Entry) -> String {
    if TypePattern::parse(&entry.key).is_ok() { entry.key.clone() } else { shown(&entry.key) }
}

fn bad_name(entry: &Entry) -> Problem {
    let expected = if entry.key.contains('*') { TypePattern::EXPECTED } else { JobType::EXPECTED };
    Problem::new(format!("`{}` is not a valid job type name", shown(&entry.key))).at(&entry.key_span, expected)
}

/// A file name in the plugin directory.
fn plugin<'k>() -> Kind<'k, String> {
    let extensions: Vec<&str> = extensions().collect();
    let pattern = format!(r"^[^/\\]+\.({})$", extensions.join("|"));
    Kind::new(json!({ "type": "string", "pattern": pattern }), |setting| {
        let expected = "a file name such as \"send_email.wasm\"";
        let file = setting.text(expected)?;
        let expected = format!("expected {expected}");
        if file.contains(['/', '\\']) {
            let problem = setting.problem("is a path", expected);
            return Err(problem.with_help("plugins must be directly in plugins.dir: write only the file name"));
        }
        if file.chars().any(char::is_control) || stem(file).is_none() {
            return Err(setting.problem("is not the name of a .js, .ts, .py or .wasm plugin", expected));
        }
        Ok(file.to_owned())
    })
}

/// The SHA-256 of a plugin file.
pub(super) fn export<'k>() -> Kind<'k, String> {
    Kind::new(json!({ "type": "string", "pattern": "^([^#\\s]+#)?[^#\\s]+$" }), |setting| {
        let expected = "a function such as \"acme:images/convert#resize\"";
        let name = setting.text(expected)?;
        let is_part = |part: &str| !part.is_empty() && !part.contains(|it: char| it == '#' || it.is_whitespace());
        if !name.splitn(2, '#').all(is_part) {
            let problem = setting.problem("is not the name of a function", format!("expected {expected}"));
            return Err(problem.with_help("`jobq plugin inspect FILE` lists the functions of a plugin"));
        }
        Ok(name.to_owned())
    })
}

fn digest<'k>() -> Kind<'k, [u8; 32]> {
    Kind::new(json!({ "type": "string", "pattern": "^sha256:[0-9a-fA-F]{64}$" }), |setting| {
        let expected = "\"sha256:\" and 64 hexadecimal digits";
        let text = setting.text(expected)?;
        let parse = |digits: &str| <[u8; 32]>::try_from(hex::decode(digits).ok()?).ok();
        text.strip_prefix("sha256:").and_then(parse).ok_or_else(|| {
            let problem = setting.problem("is not the digest of a plugin", format!("expected {expected}"));
            match parse(text) {
                Some(_) => problem.with_help(format!("write \"sha256:{text}\"")),
                None => problem.with_help("`jobq plugin inspect FILE` and `sha256sum FILE` print it"),
            }
        })
    })
}
