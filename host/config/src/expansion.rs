//! Replaces `${NAME}` in the strings of the settings file, before they are validated.
//!
//! Only a file is ever expanded. The settings of a deployment never pass through here, so they can't read the daemon's
//! variables.

use serde_json::Value as Json;

use crate::keys::jobs::{FOR_PLUGINS, SANDBOX_KEYS};
use crate::problem::{Problem, Scope, shown};
use crate::section::DeclaredTable;
use crate::section::subtable_path;
use crate::source::environment::{Environment, Needs};
use crate::source::span::{Origin, Span};
use crate::source::tree::{Shape, Table, Value};
use crate::source::variables::{ExpansionBudget, VariableError};

/// The keys that have placeholders of their own.
const NOT_EXPANDED: [&str; 2] = ["args", "stdin"];

/// Expands one string.
type ExpandText<'a> = dyn FnMut(&str) -> Result<String, VariableError> + 'a;

/// A key of a table such as `[queue]` or `[jobs.NAME]`.
#[derive(Clone)]
struct Key {
    section: &'static str,
    /// The `NAME`, if the section has named tables.
    table: Option<String>,
    name: String,
}

/// A string that couldn't be expanded.
struct Failure {
    key: Key,
    span: Span,
    error: VariableError,
}

/// Expands `root`, and returns a problem for each failure in a setting that the command needs. Every setting that fails
/// is removed, except for `env`, so that it causes no further problems.
pub(crate) fn expand(root: &mut Table, declared: &[DeclaredTable], environment: &Environment) -> Vec<Problem> {
    let mut budget = ExpansionBudget::default();
    let mut failures = Vec::new();
    for section in declared {
        let Some(table) = root.table_mut(section.name) else { continue };
        let variables = environment.variables_for(section.name);
        let mut expand_text = |text: &str| variables.expand(text, &mut budget);
        if !section.has_names() {
            failures.extend(expand_table(table, section, None, &mut expand_text));
            continue;
        }
        for entry in &mut table.entries {
            if let Shape::Table(table) = &mut entry.value.shape {
                failures.extend(expand_table(table, section, Some(&entry.key), &mut expand_text));
            }
        }
    }

    let needed = failures.iter().filter(|failure| failure.key.is_needed(&environment.needs, root));
    let problems = needed.map(|failure| failure.problem(&environment.needs)).collect();
    for failure in &failures {
        failure.key.remove_from(root);
    }
    problems
}

fn expand_table(
    table: &mut Table,
    section: &DeclaredTable,
    name: Option<&str>,
    expand_text: &mut ExpandText<'_>,
) -> Vec<Failure> {
    let mut failures = Vec::new();
    for entry in table.entries.iter_mut().filter(|entry| !NOT_EXPANDED.contains(&entry.key.as_str())) {
        let Some(declared) = section.keys.iter().find(|key| key.name == entry.key) else { continue };
        let key = Key { section: section.name, table: name.map(str::to_owned), name: entry.key.clone() };
        expand_value(&mut entry.value, &declared.schema, expand_text, &mut |span, error| {
            failures.push(Failure { key: key.clone(), span: span.clone(), error });
        });
    }
    failures
}

fn expand_value(
    value: &mut Value,
    schema: &Json,
    expand_text: &mut ExpandText<'_>,
    fail: &mut dyn FnMut(&Span, VariableError),
) {
    match &mut value.shape {
        Shape::Text(text) if value.span.origin() == Origin::File && text.contains("${") => match expand_text(text) {
            Ok(expanded) => value.shape = shape_of(expanded, schema),
            Err(error) => fail(&value.span, error),
        },
        Shape::List(items) => {
            for item in items {
                expand_value(item, &schema["items"], expand_text, fail);
            }
        }
        Shape::Table(table) => {
            for entry in &mut table.entries {
                expand_value(&mut entry.value, &schema["properties"][&entry.key], expand_text, fail);
            }
        }
        _ => {}
    }
}

/// Converts `text` to a number or a boolean if the setting takes one, because a reference in TOML must be quoted.
fn shape_of(text: String, schema: &Json) -> Shape {
    if accepts(schema, "integer")
        && let Ok(number) = text.parse()
    {
        return Shape::Integer(Some(number));
    }
    if accepts(schema, "number")
        && let Ok(number) = text.parse()
    {
        return Shape::Float(number);
    }
    if accepts(schema, "boolean")
        && let Ok(is_true) = text.parse()
    {
        return Shape::Boolean(is_true);
    }
    Shape::Text(text)
}

fn accepts(schema: &Json, json_type: &str) -> bool {
    let mut alternatives = schema["oneOf"].as_array().into_iter().flatten();
    schema["type"] == json_type || alternatives.any(|alternative| accepts(alternative, json_type))
}

impl Key {
    fn is_needed(&self, needs: &Needs, root: &Table) -> bool {
        let section = self.section;
        let mut types = root.table("jobs").into_iter().flat_map(|jobs| &jobs.entries);
        match (section, needs) {
            ("jobs", _) => types
                .any(|it| self.table.as_ref() == Some(&it.key) && self.is_needed_of_type(&it.key, &it.value, needs)),
            ("grants", _) => {
                types.any(|it| self.is_shared_with(&it.value) && self.is_needed_of_type(&it.key, &it.value, needs))
            }
            (_, Needs::Everything) => true,
            (_, Needs::Queue) => section == "queue",
            (_, Needs::Server) => section == "server",
            ("defaults" | "plans", Needs::Jobs) => !SANDBOX_KEYS.contains(&self.name.as_str()),
            (_, Needs::Jobs) => matches!(section, "queue" | "retention"),
            (_, Needs::Files) => section == "plugins",
            (_, Needs::Handler(_)) => matches!(section, "plugins" | "defaults" | "http"),
            (_, Needs::Release) => matches!(section, "plugins" | "defaults" | "schedules"),
        }
    }

    /// Returns whether this key is needed as part of `table`, the table of `job_type`.
    fn is_needed_of_type(&self, job_type: &str, table: &Value, needs: &Needs) -> bool {
        let name = self.name.as_str();
        let is_external = table.get("handler").is_some_and(|handler| handler.is_text("external"));
        match needs {
            // The workers read those keys themselves, on hosts that have other variables.
            Needs::Everything | Needs::Release => !(is_external && SANDBOX_KEYS.contains(&name)),
            Needs::Queue | Needs::Server => false,
            Needs::Jobs => !SANDBOX_KEYS.contains(&name),
            Needs::Files => name == "handler" || FOR_PLUGINS.contains(&name),
            Needs::Handler(wanted) => {
                jobq_queue::TypePattern::parse(job_type).is_ok_and(|it| it.matches(wanted.as_str()))
            }
        }
    }

    fn is_shared_with(&self, job_type: &Value) -> bool {
        match (job_type.get("grants").map(|names| &names.shape), &self.table) {
            (Some(Shape::List(names)), Some(own)) => names.iter().any(|name| name.is_text(own)),
            _ => false,
        }
    }

    fn remove_from(&self, root: &mut Table) {
        match (self.section, &self.table) {
            // The other keys of these tables make no sense by themselves.
            ("server", _) => root.remove("server"),
            ("schedules" | "hooks", Some(table)) => {
                if let Some(section) = root.table_mut(self.section) {
                    section.remove(table);
                }
            }
            // Any text is valid here, and a build checks the names.
            _ if self.name == "env" => {}
            (section, table) => {
                let mut found = root.table_mut(section);
                if let Some(table) = table {
                    found = found.and_then(|section| section.table_mut(table));
                }
                if let Some(table) = found {
                    table.remove(&self.name);
                }
            }
        }
    }
}

impl Failure {
    fn problem(&self, needs: &Needs) -> Problem {
        let Key { section, table, name } = &self.key;
        let path = table.as_ref().map_or_else(|| (*section).to_owned(), |table| subtable_path(section, &shown(table)));
        let mut problem = Problem::new(format!("`{path}.{name}` cannot be expanded: {}", self.error));
        // The text written for a secret may be the secret itself.
        if name != "secrets" {
            problem = problem.at(&self.span, "used here");
        }
        if let VariableError::Unset(variable) = &self.error {
            problem = problem.with_help(format!(
                "set it in the environment, in .env or with `--env-file`, or write ${{{variable}:-default}}"
            ));
        }
        if let VariableError::Unreadable(_) = &self.error {
            problem =
                problem.with_help("set the variable, make the file readable, or use `--env-file=` to read no file");
        }
        match (*section, table, needs) {
            ("queue", ..) | (_, _, Needs::Server | Needs::Handler(_)) => problem.with_scope(Scope::Queue),
            ("jobs", Some(job_type), _) => problem.with_scope(Scope::Type(shown(job_type))),
            _ => problem.with_scope(Scope::Daemon),
        }
    }
}
