//! `[grants.NAME]`: grants and secrets that several job types share.
//!
//! Their entries are copied into the table of each type that lists them, before that table is read. Nothing else knows
//! that they were shared.

use std::collections::BTreeMap;
use std::path::Path;

use jobq_queue::TypePattern;
use serde_json::json;

use super::{grants, secrets};
use crate::kind::{self, Kind};
use crate::problem::{Findings, Problem, shown};
use crate::section::{DeclaredKey, Section, subtable_path};
use crate::setting::Setting;
use crate::source::tree::{Entry, Shape, Table, Value};
use crate::suggest;

/// The result of reading all `[grants.NAME]` tables.
#[derive(Default)]
pub(crate) struct SharedGrants<'a> {
    /// An invalid table is `None`, so that its problems aren't reported again for each type.
    tables: BTreeMap<&'a str, Option<&'a Table>>,
    /// The keys that such a table may have. Empty if there is none.
    pub(crate) keys: Vec<DeclaredKey>,
}

impl<'a> SharedGrants<'a> {
    /// Reads and validates `[grants]` of the document `root`.
    pub(crate) fn read(root: &'a Table, base: &Path, findings: &mut Findings) -> Self {
        let mut shared = Self::default();
        let Some(entry) = root.get("grants") else { return shared };
        let setting = Setting { path: "grants".to_owned(), value: &entry.value };
        let Some(table) = findings.take(setting.table("a [grants.NAME] table for each set of grants")) else {
            return shared;
        };
        for entry in &table.entries {
            let problems_before = findings.problems.len() + findings.unknown_keys.len();
            shared.keys = validate(entry, base, findings);
            let is_valid = findings.problems.len() + findings.unknown_keys.len() == problems_before;
            let table = match &entry.value.shape {
                Shape::Table(table) if is_valid => Some(table),
                _ => None,
            };
            shared.tables.insert(&entry.key, table);
        }
        shared
    }

    /// Returns the table of a job type with the entries of the grants that it lists. [`names`](Self::names) reports a
    /// list that is invalid.
    pub(crate) fn add_to(&self, of_type: &Value, findings: &mut Findings) -> Value {
        let mut expanded = of_type.clone();
        let Shape::Table(table) = &mut expanded.shape else { return expanded };
        let Some(listed) = table.get("grants") else { return expanded };
        let names = items_of(&listed.value).unwrap_or_default();
        for name in names {
            if let Shape::Text(name) = &name.shape
                && let Some(Some(shared)) = self.tables.get(name.as_str())
            {
                shared.entries.iter().for_each(|entry| merge(entry, table, findings));
            }
        }
        expanded
    }

    /// The value of `grants` in the table of a job type.
    pub(super) fn names(&self) -> Kind<'_, Vec<()>> {
        let name = Kind::new(json!({ "type": "string" }), |setting| {
            let name = setting.text("the name of a [grants.NAME] table")?;
            if self.tables.contains_key(name) {
                return Ok(());
            }
            let help = match suggest::closest(name, self.tables.keys().copied()) {
                Some(near) => format!("did you mean \"{near}\"?"),
                None => format!("add a [grants.{}] table", shown(name)),
            };
            let what = format!("names `{}`, which doesn't exist", shown(name));
            Err(setting.problem(&what, "expected the name of a [grants.NAME] table").with_help(help))
        });
        kind::list("a list such as [\"database\"]", name)
    }
}

/// Reads a table as that of a job type would be read, and returns the keys that it may have.
fn validate(entry: &Entry, base: &Path, findings: &mut Findings) -> Vec<DeclaredKey> {
    let any_type = TypePattern::any();
    let mut section = Section::open(subtable_path("grants", &entry.key), Some(&entry.value), findings);
    let (grants, _) = grants::read(&mut section, &any_type, base);
    section.optional("secrets", secrets::kind(&any_type, base, &grants.env));
    section.close()
}

/// Adds a shared entry to a type's table. Lists are joined, and so are tables, which can't both have the same name.
fn merge(shared: &Entry, table: &mut Table, findings: &mut Findings) {
    let Some(own) = table.entries.iter_mut().find(|own| own.key == shared.key) else {
        return table.entries.push(shared.clone());
    };
    if let Shape::Table(own) = &mut own.value.shape
        && let Shape::Table(added) = &shared.value.shape
    {
        for entry in &added.entries {
            if own.get(&entry.key).is_none() {
                own.entries.push(entry.clone());
                continue;
            }
            let problem = Problem::new(format!("a job type gets `{}.{}` twice", shared.key, shown(&entry.key)));
            let help = "remove it from the type's own table, or from all but one of its `grants`";
            findings.problems.push(problem.at(&entry.key_span, "set again here").with_help(help));
        }
    } else if let Ok(items) = items_of(&own.value)
        && let Ok(added) = items_of(&shared.value)
    {
        own.value.shape = Shape::List([items, added].concat());
    }
}

fn items_of(value: &Value) -> Result<Vec<Value>, Problem> {
    Setting { path: String::new(), value }.list("a list")
}
