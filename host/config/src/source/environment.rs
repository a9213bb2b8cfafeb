//! `JOBQ_SECTION__KEY` variables: each sets one key. Other `JOBQ_*` variables are ignored.

use super::span::Span;
use super::tree::{Shape, Table, from_variable};
use super::user_dirs::UserDirs;
use super::variables::{EnvFileError, Variables};
use crate::problem::ConfigError;
use crate::problem::{Findings, Problem, Scope, shown};
use crate::suggest;
use jobq_queue::JobType;
use std::borrow::Cow;

/// What the settings depend on, besides their file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Environment {
    pub(crate) variables: Variables,
    pub(crate) needs: Needs,
    pub(crate) user_dirs: UserDirs,
    pub(crate) memory_limit: Option<u64>,
}

/// The settings that a command uses. Any other setting falls back to its default if its variable is unset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Needs {
    /// Everything that a daemon uses.
    #[default]
    Everything,
    /// Where the queue is.
    Queue,
    /// Where the daemon listens.
    Server,
    /// Where the queue is, and how its jobs are enqueued, retried and kept.
    Jobs,
    /// Where the plugins are, and which type uses which.
    Files,
    /// Everything that the handler of one type runs with.
    Handler(JobType),
    /// Everything that a release contains.
    Release,
}

impl Environment {
    /// Returns an environment with only `variables`.
    pub fn new(variables: Variables) -> Self {
        Self { variables, ..Self::default() }
    }

    /// Returns the variables.
    pub const fn variables(&self) -> &Variables {
        &self.variables
    }

    /// Returns the variables that the table `section` may use.
    pub(crate) fn variables_for(&self, section: &str) -> Cow<'_, Variables> {
        if section == "queue" { Cow::Owned(self.variables.for_queue()) } else { Cow::Borrowed(&self.variables) }
    }

    /// Replaces the variables.
    #[must_use]
    pub fn with_variables(self, variables: Variables) -> Self {
        Self { variables, ..self }
    }

    /// Reads the env file again.
    ///
    /// # Errors
    ///
    /// Fails if it can no longer be read.
    pub fn reread(&self) -> Result<Self, ConfigError> {
        Ok(Self { variables: self.variables.reread()?, ..self.clone() })
    }

    /// Selects which settings are used. The default is all of them.
    #[must_use]
    pub fn with_needs(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    /// Sets the user's directories. Without them, no compiled code is cached.
    #[must_use]
    pub fn with_user_dirs(self, user_dirs: UserDirs) -> Self {
        Self { user_dirs, ..self }
    }

    /// Sets the memory limit of the process's container, in bytes, which caps `concurrency = "auto"`.
    #[must_use]
    pub fn with_memory_limit(self, memory_limit: Option<u64>) -> Self {
        Self { memory_limit, ..self }
    }

    /// Overrides the keys in `root` that the variables name. `sections` are the names of the valid top-level tables.
    pub(crate) fn overlay(&self, root: &mut Table, sections: &[&str], findings: &mut Findings) {
        for name in self.variables.names() {
            let Some((section, key)) = overridden_by(name) else { continue };
            let written = self.variables_for(&section.to_lowercase()).get(name);
            let text = written.clone().unwrap_or_default().unwrap_or_default();
            let (name_span, value) = from_variable(name, &text.to_string_lossy());
            let path = match path(root, sections, &section.to_lowercase(), key, &name_span) {
                Ok(Some(path)) => path,
                Ok(None) => {
                    if let Some(note) = note_typo(name, sections, section, key) {
                        findings.notes.push(note);
                    }
                    continue;
                }
                Err(problem) => {
                    findings.problems.push(problem);
                    continue;
                }
            };

            if let Err(error) = written {
                findings.problems.push(Problem::new(error.to_string()).with_scope(scope_of(&path)));
                continue;
            }
            if value.span.text().contains('\u{fffd}') {
                let problem = Problem::new(format!("`{name}` is not UTF-8")).at(&value.span, "expected UTF-8");
                findings.problems.push(problem);
                continue;
            }
            let was_set = root.set(&path, &name_span, value);
            if !was_set {
                let problem = Problem::new("the variable does not name a key").at(&name_span, "no such setting");
                findings.problems.push(problem);
            }
        }
    }
}

impl FromIterator<(String, String)> for Environment {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(variables: I) -> Self {
        Self::new(variables.into_iter().collect())
    }
}

impl From<EnvFileError> for ConfigError {
    fn from(error: EnvFileError) -> Self {
        Self::new(vec![Problem::new(error.to_string()).with_help("correct it, or use `--env-file=` to read no file")])
    }
}

/// Returns the `SECTION` and the `KEY` of a variable that is named `JOBQ_SECTION__KEY`.
pub(crate) fn overridden_by(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix("JOBQ_")?.split_once("__")
}

/// Returns what is affected if the key at `path` has no usable value.
fn scope_of(path: &[String]) -> Scope {
    match path {
        [section, ..] if section == "queue" => Scope::Queue,
        [section, job_type, ..] if section == "jobs" => Scope::Type(shown(job_type)),
        _ => Scope::Daemon,
    }
}

/// A section that consists of subtables with user-chosen names, such as `[jobs.NAME]`.
#[derive(Clone, Copy)]
struct NamedTables {
    section: &'static str,
    /// What each table configures, for messages, such as "job type".
    what: &'static str,
}

const NAMED: [NamedTables; 4] = [
    NamedTables { section: "jobs", what: "job type" },
    NamedTables { section: "grants", what: "set of grants" },
    NamedTables { section: "schedules", what: "schedule" },
    NamedTables { section: "hooks", what: "hook" },
];

/// Returns the path of the key that the variable `JOBQ_SECTION__KEY` sets, such as `["worker", "lease"]`. Returns
/// `None` if `section` isn't one of `sections`. `name` is the span of the variable's name, for problems.
fn path(
    root: &Table,
    sections: &[&str],
    section: &str,
    key: &str,
    name: &Span,
) -> Result<Option<Vec<String>>, Problem> {
    if let Some(kind) = NAMED.into_iter().find(|kind| kind.section == section) {
        let (table, key) = named_table(kind, root, key, name)?;
        return Ok(Some([vec![section.to_owned(), table], inner_path(key)].concat()));
    }
    if !sections.contains(&section) {
        return Ok(None);
    }
    Ok(Some([vec![section.to_owned()], inner_path(key)].concat()))
}

/// Splits the end of a variable's name into keys: `BACKOFF__BASE` becomes `backoff.base`. The names after `ENV__` and
/// `SECRETS__` keep their case.
fn inner_path(key: &str) -> Vec<String> {
    match key.split_once("__") {
        Some((first, rest)) if first.eq_ignore_ascii_case("env") => vec!["env".to_owned(), rest.to_owned()],
        Some((first, rest)) if first.eq_ignore_ascii_case("secrets") => match rest.rsplit_once("__") {
            Some((name, key)) => vec!["secrets".to_owned(), name.to_owned(), key.to_lowercase()],
            None => vec!["secrets".to_owned(), rest.to_owned()],
        },
        _ => key.split("__").map(str::to_lowercase).collect(),
    }
}

/// Splits the end of a variable's name, such as `SEND_EMAIL__TIMEOUT`, into a table and a key. The table's name is
/// returned as the settings file spells it, such as `send-email`.
fn named_table<'a>(kind: NamedTables, root: &Table, text: &'a str, name: &Span) -> Result<(String, &'a str), Problem> {
    let tables: Vec<&str> = match root.get(kind.section).map(|section| &section.value.shape) {
        Some(Shape::Table(tables)) => tables.entries.iter().map(|entry| entry.key.as_str()).collect(),
        _ => Vec::new(),
    };
    let key_of = |table: &str| text.get(table.len()..)?.strip_prefix("__");
    let intended =
        |table: &&str| key_of(table).is_some() && variable_name(&text[..table.len()]) == variable_name(table);
    let found: Vec<&str> = tables.iter().copied().filter(intended).collect();
    // A table's name may itself contain `__`, so the longest match wins.
    let longest = found.iter().map(|table| table.len()).max();
    match found.iter().filter(|table| Some(table.len()) == longest).collect::<Vec<_>>()[..] {
        [table] => Ok((table.to_string(), key_of(table).unwrap_or_default())),
        [] => Err(unknown_table(kind, text, &tables, name)),
        _ => {
            let message = format!("the variable could mean several {}s", kind.what);
            Err(Problem::new(message).at(name, found.join(" or ")))
        }
    }
}

/// Returns a table's name as it is spelt in a variable: `send-email` becomes `SEND_EMAIL`.
fn variable_name(table: &str) -> String {
    table.to_uppercase().replace(['-', '.'], "_")
}

fn unknown_table(kind: NamedTables, text: &str, tables: &[&str], name: &Span) -> Problem {
    let NamedTables { section, what } = kind;
    let typed = text.rsplit_once("__").map_or(text, |(table, _)| table);
    let start = format!("JOBQ_{}__", section.to_uppercase());
    let label = match suggest::closest(typed, tables.iter().copied()) {
        Some(near) => format!("did you mean {start}{}__...?", variable_name(near)),
        None => format!("expected {start}NAME__KEY"),
    };
    Problem::new(format!("the variable does not name a {what} in the settings file"))
        .at(name, label)
        .with_help(format!("a variable can change a {what} only if the file has a [{section}.NAME] for it"))
}

/// Returns a note if the variable's section looks like a typo. This isn't an error, because the variable may belong to
/// another program.
fn note_typo(name: &str, sections: &[&str], section: &str, key: &str) -> Option<String> {
    let near = suggest::closest(section, sections.iter().copied())?;
    Some(format!("the variable {name} has no effect: did you mean JOBQ_{}__{key}?", near.to_uppercase()))
}
