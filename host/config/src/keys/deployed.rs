//! The settings of a deployment: those keys of `[jobs.NAME]` that its author may choose, as a JSON object.

use std::sync::Arc;

use jobq_sandbox::UnknownImports;
use jobq_worker::JobTypeOptions;
use serde_json::{Map, Value as Json};

use super::{ceiling, command, defaults, grants, jobs, limits};
use crate::kind;
use crate::problem::{Findings, Problem, shown};
use crate::section::Section;
use crate::source::span::{Origin, Source};
use crate::source::tree;

/// The keys of `[jobs.NAME]` that only the operator may set, besides those of the ceiling itself.
const RESERVED: &[&str] = &["secrets", "plugin", "digest", "priority", "disk_reserve"];

/// The most [lookups](jobq_sandbox::Command::lookups) in `args` and `stdin`. The host does them outside the guest's
/// limits.
const MAX_LOOKUPS: usize = 32;

/// The most values in the settings, at any depth. Each can have a problem, and describing one is slow.
const MAX_VALUES: usize = 1_000;

/// What a deployment asks for. It hasn't been compared with the ceiling yet.
pub struct DeployedSettings {
    /// Its limits and grants.
    pub options: JobTypeOptions,
    /// What happens if its code imports functions that jobq doesn't provide.
    pub unknown_imports: UnknownImports,
    /// The typed export that its jobs call.
    pub export: Option<String>,
    /// The first key that only the operator may set.
    pub reserved_key: Option<&'static str>,
    /// A message for each invalid key. Such a key keeps its default.
    pub problems: Vec<String>,
    /// A message for each pair of values that don't fit together. One of the two may be a default.
    pub conflicts: Vec<String>,
}

impl DeployedSettings {
    /// Reads the `settings` of the job type `name`. An absent key keeps its value from `defaults`.
    /// `unknown_imports` is the ceiling's value of that key.
    pub fn read(
        settings: &Map<String, Json>,
        name: &str,
        defaults: JobTypeOptions,
        unknown_imports: UnknownImports,
    ) -> Self {
        let mut reserved = RESERVED.iter().chain(ceiling::CEILING_KEYS).copied();
        let reserved_key = reserved.find(|key| settings.contains_key(*key));
        let mut read = Self {
            options: defaults,
            unknown_imports,
            export: None,
            reserved_key,
            problems: Vec::new(),
            conflicts: Vec::new(),
        };
        if reserved_key.is_some() {
            return read;
        }

        let root = match to_tree(settings) {
            Ok(root) => root,
            Err(problem) => return Self { problems: vec![problem], ..read },
        };
        let mut findings = Findings::default();
        let mut section =
            Section::open("settings".to_owned(), root.get("settings").map(|entry| &entry.value), &mut findings);
        read.read_keys(&mut section, name);
        section.close();

        let unknown = findings.unknown_keys.into_iter().map(|key| key.problem);
        for problem in findings.problems.into_iter().chain(unknown) {
            if problem.is_conflict {
                read.conflicts.push(describe(&problem));
            } else {
                read.problems.push(describe(&problem));
            }
        }

        let lookups = read.options.command.lookups();
        if lookups > MAX_LOOKUPS {
            read.problems.push(format!(
                "the placeholders in `settings.args` and `settings.stdin` have {lookups} keys, but may have at most \
                 {MAX_LOOKUPS}; let the program read the payload from stdin instead"
            ));
        }
        read
    }

    fn read_keys(&mut self, section: &mut Section<'_, '_>, name: &str) {
        let mut options = defaults::read(section, &self.options);
        section.key("concurrency", jobs::type_concurrency().map(Some), &mut options.concurrency);
        section.key("start_within", jobs::start_within().map(Some), &mut options.start_within);
        section.key("unknown_imports", jobs::unknown_imports(), &mut self.unknown_imports);
        section.key("export", jobs::export().map(Some), &mut self.export);
        section.key("read_results", grants::job_types(), &mut options.read_results);
        grants::read_deployed(section, &mut options.grants);
        options.queue_limits = limits::read(section, options.queue_limits);
        options.command = Arc::new(command::read(section, name, &options.grants.dirs));

        options.is_external = section.optional("handler", kind::word(jobs::HANDLERS)).unwrap_or(false);
        if options.is_external {
            let reason = "with handler = \"external\", the jobs don't run in the sandbox";
            section.without_effect(jobs::FOR_PLUGINS, reason);
            section.without_effect(jobs::SANDBOX_KEYS, reason);
        }
        self.options = options;
    }
}

/// Converts the settings to a TOML document with the table `settings`, so that they are read like those in a file.
fn to_tree(settings: &Map<String, Json>) -> Result<tree::Table, String> {
    let values: usize = settings.values().map(count_values).sum();
    if values > MAX_VALUES {
        return Err(format!("`settings` has {values} values, but may have at most {MAX_VALUES}"));
    }

    let mut table = toml::Table::new();
    for (key, value) in settings {
        let value = toml::Value::try_from(value).map_err(|_| {
            format!("`settings.{}` holds a null or too large a number; omit a key to get its default", shown(key))
        })?;
        table.insert(key.clone(), value);
    }
    let document = toml::Table::from_iter([("settings".to_owned(), toml::Value::Table(table))]);
    // This puts each item of a list on its own line. The cost of a problem grows with the length of its line.
    let text = toml::to_string_pretty(&document).map_err(|error| format!("`settings` cannot be read: {error}"))?;
    tree::parse(&Source::new(Origin::File, "settings", text)).map_err(|_| "`settings` is nested too deeply".to_owned())
}

fn count_values(value: &Json) -> usize {
    1 + match value {
        Json::Array(items) => items.iter().map(count_values).sum(),
        Json::Object(fields) => fields.values().map(count_values).sum(),
        _ => 0,
    }
}

/// Describes a problem without its line, which is a line of the converted document.
fn describe(problem: &Problem) -> String {
    let mut text = problem.message().to_owned();
    if let Some(expected) = problem.expected() {
        text += &format!(" ({expected})");
    }
    if let Some(help) = problem.help() {
        text += &format!("; {help}");
    }
    text
}
