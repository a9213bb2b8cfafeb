//! The JSON Schema of `jobq.toml`, for editors, and the list of its keys. Both come from the declarations of the keys.
//!
//! Descriptions, defaults and examples come from the `jobq.toml` at the root, which documents every key. The check is
//! stricter than a schema can be: it knows the constraints between keys, and the ranges of durations.

use jobq_queue::JobType;
use serde_json::{Map, Value, json};

use super::check::{DeclaredTable, declared};
use super::section::{DeclaredKey, table_schema};

/// The settings file that documents every key.
const DOCUMENT: &str = include_str!("../../embedded/jobq.toml");

/// Returns the schema, in JSON Schema 2020-12.
pub fn schema() -> Value {
    let document = Document::read();
    let mut properties = Map::new();
    for DeclaredTable { name, keys } in declared() {
        let described = |key: DeclaredKey| DeclaredKey { schema: document.described(name, &key), ..key };
        let table = table_schema(&keys.into_iter().map(described).collect::<Vec<_>>());
        let schema = match name {
            "jobs" => by_name("Job types by name, each with its settings and grants.", &table),
            "schedules" => by_name("Schedules by name: what each enqueues, and when.", &table),
            "hooks" => by_name("Hooks by name: URLs to notify when something goes wrong.", &table),
            _ => table,
        };
        properties.insert(name.to_owned(), schema);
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

fn by_name(description: &str, table: &Value) -> Value {
    json!({
        "description": description,
        "type": "object",
        "patternProperties": { JobType::PATTERN: table },
        "additionalProperties": false,
    })
}

/// Returns every key, such as `queue.database`, `defaults.backoff.base` or `jobs.NAME.plugin`. A `[jobs.NAME]` can have
/// those of `[defaults]` too.
pub fn keys() -> Vec<String> {
    let declared = declared();
    let defaults = declared.iter().find(|table| table.name == "defaults").map_or(&[][..], |table| &table.keys);
    let mut keys = Vec::new();
    for table in &declared {
        let is_inherited =
            |key: &DeclaredKey| table.name == "jobs" && defaults.iter().any(|other| other.name == key.name);
        for key in table.keys.iter().filter(|key| !is_inherited(key)) {
            add_keys(format!("{}.{}", table.path(), key.name), &key.schema, &mut keys);
        }
    }
    keys
}

/// Adds a key, and those of its inline table.
fn add_keys(key: String, schema: &Value, keys: &mut Vec<String>) {
    let properties = ["/properties", "/items/properties"].iter().find_map(|path| schema.pointer(path)?.as_object());
    let inner = properties.into_iter().flatten();
    let inner: Vec<_> = inner.map(|(name, schema)| (format!("{key}.{name}"), schema)).collect();
    keys.push(key);
    inner.into_iter().for_each(|(key, schema)| add_keys(key, schema, keys));
}

/// The keys of the documented settings file, including those that are commented out.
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

    /// The schema of a key with its description, and its default or an example.
    fn described(&self, table: &str, key: &DeclaredKey) -> Value {
        let mut schema = key.schema.clone();
        let find = |is_own: &dyn Fn(&str) -> bool| {
            self.entries.iter().find(|entry| is_own(&entry.section) && entry.key == key.name)
        };
        let own = match table {
            "jobs" => find(&|section| Some(section) == self.example_of_a_type()).or_else(|| {
                // `handler` excludes most of the other keys, so it has an example of its own.
                find(&|section| section.starts_with("jobs."))
                    .filter(|_| find(&|section| section == "defaults").is_none())
            }),
            "schedules" | "hooks" => find(&|section| section.split('.').next() == Some(table)),
            _ => find(&|section| section == table),
        };
        if let Some(entry) = own {
            schema["description"] = json!(entry.description);
            if let Some(value) = &entry.value {
                let is_example = matches!(table, "jobs" | "schedules" | "hooks");
                let (name, value) = if is_example { ("examples", json!([value])) } else { ("default", value.clone()) };
                schema[name] = value;
            }
        } else if let Some(entry) = find(&|section| section == "defaults").filter(|_| table == "jobs") {
            schema["description"] = json!(entry.description);
        }
        schema
    }

    /// The table that documents the keys of a `[jobs.NAME]`: the one with `plugin`.
    fn example_of_a_type(&self) -> Option<&str> {
        let example = self.entries.iter().find(|entry| entry.section.starts_with("jobs.") && entry.key == "plugin")?;
        Some(&example.section)
    }
}

/// A TOML value as JSON.
fn json_of(value: &str) -> Option<Value> {
    let parsed: toml::Table = toml::from_str(&format!("value = {value}")).ok()?;
    serde_json::to_value(parsed.get("value")?).ok()
}
