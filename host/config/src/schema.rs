//! The JSON Schema of `jobq.toml`, for editors, and the list of its keys. Both come from the declarations of the keys.
//!
//! Descriptions, defaults and examples come from `reference.toml`, which documents every key. The check is
//! stricter than a schema can be: it knows the constraints between keys, and the ranges of durations.

use jobq_queue::{JobType, TypePattern};
use serde_json::{Map, Value, json};

use super::check::DECLARED;
use super::section::DeclaredTable;
use super::section::{DeclaredKey, table_schema};

/// The annotated settings file, which has a comment and a value for every key.
const DOCUMENT: &str = include_str!("../reference.toml");

/// Returns the schema, in JSON Schema 2020-12.
pub fn schema() -> Value {
    let document = Document::read();
    let mut properties = Map::new();
    let mut definitions = Map::new();
    for DeclaredTable { name, keys } in DECLARED.iter() {
        let mut described = Vec::new();
        for key in keys {
            let schema = if matches!(*name, "defaults" | "jobs" | "grants" | "plans") {
                document.of_job_type(name, key, &mut definitions)
            } else {
                document.described(name, key)
            };
            described.push(DeclaredKey { name: key.name, schema });
        }
        let table = table_schema(&described);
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
        "$defs": definitions,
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

    /// Returns a reference to the definition of a job type's key, which several tables share. The first table that has
    /// the key adds it to `definitions`.
    fn of_job_type(&self, table: &str, key: &DeclaredKey, definitions: &mut Map<String, Value>) -> Value {
        definitions.entry(key.name).or_insert_with(|| self.described(table, key));
        json!({ "$ref": format!("#/$defs/{}", key.name) })
    }

    /// Returns the schema of a key, extended with its description and with its default or an example.
    fn described(&self, table: &str, key: &DeclaredKey) -> Value {
        let mut schema = key.schema.clone();
        let Some(entry) = self.find(table, key.name) else { return schema };
        schema["description"] = json!(entry.description);
        if let Some(value) = &entry.value {
            let is_example = entry.section != table;
            if is_example {
                schema["examples"] = json!([value]);
            } else {
                schema["default"] = value.clone();
            }
        }
        schema
    }

    /// Finds the entry for `key` in the section `table`, or in one of its examples, such as `[jobs.invoice]`.
    fn find(&self, table: &str, key: &str) -> Option<&Documented> {
        self.entries.iter().find(|entry| entry.section.split('.').next() == Some(table) && entry.key == key)
    }
}

/// Converts the text of a TOML value to JSON.
fn json_of(value: &str) -> Option<Value> {
    let parsed: toml::Table = toml::from_str(&format!("value = {value}")).ok()?;
    serde_json::to_value(parsed.get("value")?).ok()
}
