//! Reads a table. A section declares each key as it reads it, so the known keys and the parsed keys can't diverge.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};

use super::keys::secrets;
use super::kind::Kind;
use super::problem::{Findings, Problem, UnknownKey, shown};
use super::setting::Setting;
use super::source::span::Origin;
use super::source::tree::{Entry, Shape, Table, Value};
use super::suggest;

/// A table that is being read. An invalid value is recorded as a problem, and reading continues.
#[derive(Debug)]
pub(crate) struct Section<'a, 'f> {
    path: String,
    table: Option<&'a Table>,
    declared: Vec<DeclaredKey>,
    findings: &'f mut Findings,
}

/// A key that a table may have.
#[derive(Clone, Debug)]
pub(crate) struct DeclaredKey {
    pub(crate) name: &'static str,
    /// The JSON Schema of the key's value.
    pub(crate) schema: Json,
}

/// A top-level table of the settings, with the keys that it may have. If it [has names](Self::has_names), these
/// are the keys of each subtable, such as `[jobs.NAME]`.
#[derive(Debug)]
pub(crate) struct DeclaredTable {
    pub(crate) name: &'static str,
    pub(crate) keys: Vec<DeclaredKey>,
}

impl DeclaredTable {
    /// Returns whether the keys belong to named subtables, such as `[jobs.NAME]`.
    pub(crate) fn has_names(&self) -> bool {
        matches!(self.name, "jobs" | "grants" | "plans" | "schedules" | "hooks")
    }

    /// The table's name as it is written in a header.
    pub(crate) fn path(&self) -> String {
        if self.has_names() { format!("{}.NAME", self.name) } else { self.name.to_owned() }
    }
}

impl<'a, 'f> Section<'a, 'f> {
    /// Starts reading the table `value`. A missing table is read as an empty one.
    pub(crate) fn open(path: String, value: Option<&'a Value>, findings: &'f mut Findings) -> Self {
        let table = value.and_then(|value| {
            let expected = format!("a [{path}] table");
            findings.take(Setting { path: path.clone(), value }.table(&expected))
        });
        Self { path, table, declared: Vec::new(), findings }
    }

    /// Declares a key and reads it into `slot`. `slot` is left unchanged if the key is absent or invalid.
    pub(crate) fn key<T>(&mut self, name: &'static str, kind: Kind<'_, T>, slot: &mut T) {
        if let Some(value) = self.optional(name, kind) {
            *slot = value;
        }
    }

    /// Declares a key and reads it. Returns `None` if the key is absent or invalid.
    pub(crate) fn optional<T>(&mut self, name: &'static str, kind: Kind<'_, T>) -> Option<T> {
        self.declared.push(DeclaredKey { name, schema: kind.schema().clone() });
        let setting = self.setting(name)?;
        kind.read(&setting, self.findings)
    }

    /// Reports a problem if the duration of the key `low` is longer than that of the key `high`.
    pub(crate) fn in_order(&mut self, (low, low_value): (&str, Duration), (high, high_value): (&str, Duration)) {
        if low_value <= high_value {
            return;
        }
        let written: Vec<_> = [low, high].iter().filter_map(|name| self.setting(name)).collect();
        let Some(setting) = written.first() else { return };
        let set_both = if written.len() < 2 { ": set both" } else { "" };
        let low_value = jobq_duration::format(low_value);
        let high_value = jobq_duration::format(high_value);
        let mut problem = setting
            .problem("conflicts with another setting", format!("expected {low} <= {high}"))
            .with_help(format!("{low} is {low_value} and {high} is {high_value}{set_both}"));
        problem.is_conflict = true;
        self.findings.problems.push(problem);
    }

    /// Reports a problem if the key `name` is set but `other` is not.
    pub(crate) fn requires(&mut self, name: &str, other: &str) {
        if let Some(setting) = self.setting(name)
            && self.setting(other).is_none()
        {
            let problem = setting.problem("has no effect", format!("expected {other} to be set too"));
            self.findings.problems.push(problem);
        }
    }

    /// Reports each of the keys `names` that is set as having no effect, for the reason `why`.
    pub(crate) fn without_effect(&mut self, names: &[&str], why: &str) {
        for name in names {
            self.refuse(name, |setting| setting.problem("has no effect", why));
        }
    }

    /// Reports the problem that `problem` builds, if the key `name` is set. Use this for a value that is valid by
    /// itself but conflicts with other keys.
    pub(crate) fn refuse(&mut self, name: &str, problem: impl FnOnce(&Setting<'_>) -> Problem) {
        if let Some(setting) = self.setting(name) {
            self.findings.problems.push(problem(&setting));
        }
    }

    /// Adds a warning at the value of the key `name`, if that key is set.
    pub(crate) fn note(&mut self, name: &str, note: &str) {
        if let Some(setting) = self.setting(name) {
            self.findings.note(&setting.value.span, note);
        }
    }

    /// Returns whether the table has the key `name`.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.setting(name).is_some()
    }

    fn setting(&self, name: &str) -> Option<Setting<'a>> {
        let entry = self.table?.get(name)?;
        Some(Setting { path: format!("{}.{name}", self.path), value: &entry.value })
    }

    /// Reports the table's unknown keys, and returns the declared keys.
    pub(crate) fn close(self) -> Vec<DeclaredKey> {
        for entry in self.table.into_iter().flat_map(|table| &table.entries) {
            let is_declared = self.declared.iter().any(|key| key.name == entry.key);
            if !is_declared {
                self.unknown(entry).report(self.findings);
            }
        }
        self.declared
    }

    fn unknown(&self, entry: &Entry) -> Unknown {
        let what = format!("unknown key `{}` in [{}]", shown(&entry.key), self.path);
        if suggest::closest(&entry.key, ["secrets"]).is_some() && secrets::holds_a_value(&entry.value) {
            // This looks like a misspelt `secrets` that contains a secret's value, so don't quote the line.
            let (line, _) = entry.key_span.line_and_column();
            let what = format!("{}:{line}: {what}", entry.key_span.source.text.name());
            let help = "`secrets` belongs under [jobs.NAME], and says where to find each secret";
            return Unknown::Explained(Problem::new(what).with_help(help));
        }
        let problem = Problem::new(what);
        let names = || self.declared.iter().map(|key| key.name);
        let Some(near) = suggest::closest(&entry.key, names()) else {
            let problem = problem.at(&entry.key_span, "no such setting");
            if let Some(name) = self.path.strip_prefix("jobs.")
                && matches!(entry.value.shape, Shape::Table(_))
            {
                let quoted = format!("[jobs.\"{name}.{}\"]", shown(&entry.key));
                return Unknown::Explained(
                    problem.with_help(format!("a type with a dot in its name needs quotes: {quoted}")),
                );
            }
            let help = format!("keys of [{}]: {}", self.path, names().collect::<Vec<_>>().join(", "));
            return Unknown::Unrelated(UnknownKey { key: entry.key.clone(), problem, help });
        };
        let label = if entry.key_span.origin() == Origin::Variable {
            let path = format!("{}.{near}", self.path).replace('.', "__");
            format!("did you mean `JOBQ_{}`?", path.to_uppercase())
        } else {
            format!("did you mean `{near}`?")
        };
        Unknown::Explained(problem.at(&entry.key_span, label))
    }
}

/// The diagnosis of an unknown key.
enum Unknown {
    /// The cause is clear, such as a typo of one of this table's keys.
    Explained(Problem),
    /// The key resembles none of this table's keys, so it may belong in another table.
    Unrelated(UnknownKey),
}

impl Unknown {
    fn report(self, findings: &mut Findings) {
        match self {
            Self::Explained(problem) => findings.problems.push(problem),
            Self::Unrelated(key) => findings.unknown_keys.push(key),
        }
    }
}

/// Creates the kind of an inline table. `declare` declares its keys and reads them into `T::default()`.
pub(crate) fn table<'k, T: Default + 'k>(declare: impl Fn(&mut Section<'_, '_>, &mut T) + 'k) -> Kind<'k, T> {
    let read = move |path: String, value: Option<&Value>, findings: &mut Findings| {
        let mut read = T::default();
        let mut section = Section::open(path, value, findings);
        declare(&mut section, &mut read);
        (read, section.close())
    };
    // The schema needs the table's keys, but `declare` only declares them while it reads a table. So run it once on an
    // empty table, to collect the keys.
    let (_, keys) = read(String::new(), None, &mut Findings::default());
    Kind::with_findings(table_schema(&keys), move |setting, findings| {
        let (value, _) = read(setting.path.clone(), Some(setting.value), findings);
        Some(value)
    })
}

/// Creates the kind of an inline table in which the keys in `required` must be present. `declare` declares its keys and
/// reads them into `T::default()`. `expected` describes the table if the value is of another type.
pub(crate) fn complete_table<'k, T: Default + 'k>(
    expected: &'static str,
    required: &'static [&'static str],
    declare: impl Fn(&mut Section<'_, '_>, &mut T) + 'k,
) -> Kind<'k, T> {
    let table = table(declare);
    let mut schema = table.schema().clone();
    schema["required"] = json!(required);
    Kind::with_findings(schema, move |setting, findings| {
        let written = findings.take(setting.table(expected))?;
        for key in required.iter().filter(|key| written.get(key).is_none()) {
            findings.problems.push(setting.problem(&format!("has no `{key}`"), format!("expected {key} = ...")));
        }
        table.read(setting, findings)
    })
}

/// Returns the path of a named subtable as TOML writes it, such as `jobs.resize` or `jobs."image.resize"`.
pub(crate) fn subtable_path(table: &str, name: &str) -> String {
    if name.contains(['.', '*']) { format!("{table}.\"{name}\"") } else { format!("{table}.{name}") }
}

/// Returns the JSON Schema of a table that allows only `keys`.
pub(crate) fn table_schema(keys: &[DeclaredKey]) -> Json {
    let properties: Map<String, Json> = keys.iter().map(|key| (key.name.to_owned(), key.schema.clone())).collect();
    json!({ "type": "object", "properties": properties, "additionalProperties": false })
}
