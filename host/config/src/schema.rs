//! The JSON Schema of `jobq.toml`, for editors, and the list of its keys. Both come from the declarations of the keys.
//!
//! Descriptions, defaults and examples come from the `jobq.toml` at the root, which documents every key. The check is
//! stricter than a schema can be: it knows the constraints between keys, and the ranges of durations.

use jobq_queue::{JobType, TypePattern};
use serde_json::{Map, Value, json};

use super::check::{DECLARED, DeclaredTable};
use super::section::{DeclaredKey, table_schema};

/// The annotated `jobq.toml`, which has a comment and a value for every key.
const DOCUMENT: &str = include_str!("../embedded/jobq.toml");

/// Returns the schema, in JSON Schema 2020-12.
pub fn schema() -> Value {
    let document = Document::read();
    let mut properties = Map::new();
    for DeclaredTable { name, keys } in DECLARED.iter() {
        let described = |key: &DeclaredKey| DeclaredKey { name: key.name, schema: document.described(name, key) };
        let table = table_schema(&keys.iter().map(described).collect::<Vec<_>>());
        let schema = match *name {
            "jobs" => by_name("Job types by name, each with its settings and grants.", TypePattern::PATTERN, &table),
            "grants" => by_name("Grants that job types share, by name.", ".", &table),
            "plans" => by_name("Plans by name, each the ceiling of its tenants.", JobType::PATTERN, &table),
            "schedules" => by_name("Schedules by name: what each enqueues, and when.", JobType::PATTERN, &table),
            "hooks" => by_name("Hooks by name: URLs to notify when something goes wrong.", JobType::PATTERN, &table),
            _ => table,
        };
        properties.insert((*name).to_owned(), schema);
    }
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "jobq.toml",
        "description": "The settings file of jobq. `jobq check` finds more problems than this schema can.",
        "type": "object",
        "properties": properties,
        "additionalProperties": false,
    })
}

fn by_name(description: &str, names: &str, table: &Value) -> Value {
    json!({
        "description": description,
        "type": "object",
        "patternProperties": { names: table },
        "additionalProperties": false,
    })
}

/// Returns every key, such as `queue.database`, `defaults.backoff.base` or `jobs.NAME.plugin`. A `[jobs.NAME]` can have
/// those of `[defaults]` too, and a `[grants.NAME]` or a `[plans.NAME]` has some of those of `[jobs.NAME]`.
pub fn keys() -> Vec<String> {
    let has_key = |table: &str, key: &DeclaredKey| {
        DECLARED.iter().any(|it| it.name == table && it.keys.iter().any(|other| other.name == key.name))
    };
    let mut keys = Vec::new();
    for table in DECLARED.iter().filter(|table| table.name != "grants") {
        let is_inherited = |key: &DeclaredKey| match table.name {
            "jobs" => has_key("defaults", key),
            "plans" => has_key("jobs", key),
            _ => false,
        };
        for key in table.keys.iter().filter(|key| !is_inherited(key)) {
            add_keys(format!("{}.{}", table.path(), key.name), &key.schema, &mut keys);
        }
    }
    keys
}

/// Adds `key` to `keys`, followed by the keys of its inline table if it has one.
fn add_keys(key: String, schema: &Value, keys: &mut Vec<String>) {
    let properties = ["/properties", "/items/properties"].iter().find_map(|path| schema.pointer(path)?.as_object());
    keys.push(key.clone());
    let Some(properties) = properties else { return };
    for (name, schema) in properties {
        add_keys(format!("{key}.{name}"), schema, keys);
    }
}

/// The keys that are written in `DOCUMENT`, including those that are commented out.
struct Document {
    entries: Vec<Documented>,
}

struct Documented {
    section: String,
    key: String,
    /// The comment above the key.
    description: String,
    value: Option<Value>,
}

impl Document {
    fn read() -> Self {
        let mut entries = Vec::new();
        let mut section = String::new();
        let mut description = Vec::new();
        for line in DOCUMENT.lines() {
            if let Some(comment) = line.strip_prefix("# ") {
                description.push(comment);
                continue;
            }
            let written = line.strip_prefix('#').unwrap_or(line);
            if let Some(name) = written.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                section = name.to_owned();
            } else if let Some((key, value)) = written.split_once(" = ") {
                let section = section.clone();
                let key = key.to_owned();
                let description = description.join(" ");
                entries.push(Documented { section, key, description, value: json_of(value) });
            }
            description.clear();
        }
        Self { entries }
    }

    /// Returns the schema of a key, extended with its description and with its default or an example.
    fn described(&self, table: &str, key: &DeclaredKey) -> Value {
        let mut schema = key.schema.clone();
        if let Some(entry) = self.own_entry(table, key.name) {
            schema["description"] = json!(entry.description);
            if let Some(value) = &entry.value {
                if matches!(table, "jobs" | "grants" | "plans" | "schedules" | "hooks") {
                    schema["examples"] = json!([value]);
                } else {
                    schema["default"] = value.clone();
                }
            }
        } else if matches!(table, "jobs" | "plans")
            && let Some(entry) = self.find(key.name, |section| section == "defaults")
        {
            schema["description"] = json!(entry.description);
        }
        schema
    }

    /// Finds the entry that documents `key` of `table` in `DOCUMENT`. For the table `jobs`, returns `None` if the key
    /// is documented under `[defaults]` and not in the main `[jobs.NAME]` example.
    fn own_entry(&self, table: &str, key: &str) -> Option<&Documented> {
        match table {
            "jobs" => {
                if let Some(entry) = self.find(key, |section| Some(section) == self.example_of_a_type()) {
                    return Some(entry);
                }
                if self.find(key, |section| section == "defaults").is_some() {
                    return None;
                }
                // Search the other examples of `[jobs.NAME]`. `handler` is documented in a separate example, because
                // `handler = "external"` can't be combined with some keys of the main one.
                self.find(key, |section| section.starts_with("jobs."))
            }
            "grants" => self.own_entry("jobs", key),
            "plans" => self.find(key, |section| section.starts_with("plans.")).or_else(|| self.own_entry("jobs", key)),
            "schedules" | "hooks" => self.find(key, |section| section.split('.').next() == Some(table)),
            _ => self.find(key, |section| section == table),
        }
    }

    fn find(&self, key: &str, is_in_section: impl Fn(&str) -> bool) -> Option<&Documented> {
        self.entries.iter().find(|entry| is_in_section(&entry.section) && entry.key == key)
    }

    /// Returns the main example of a `[jobs.NAME]` table, which is the one that sets `plugin`.
    fn example_of_a_type(&self) -> Option<&str> {
        let example = self.entries.iter().find(|entry| entry.section.starts_with("jobs.") && entry.key == "plugin")?;
        Some(&example.section)
    }
}

/// Converts the text of a TOML value to JSON.
fn json_of(value: &str) -> Option<Value> {
    let parsed: toml::Table = toml::from_str(&format!("value = {value}")).ok()?;
    serde_json::to_value(parsed.get("value")?).ok()
}
