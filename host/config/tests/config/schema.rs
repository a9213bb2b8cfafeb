//! The JSON Schema of the settings: the committed copy, its descriptions, and what it accepts.

use std::fs;
use std::path::{Path, PathBuf};

use jobq_config::{keys, schema};
use serde_json::Value;

fn root(name: &str) -> PathBuf {
    jobq_harness::repository().join(name)
}

/// `BLESS=1` updates the committed copy.
#[test]
fn the_committed_copy_is_what_check_prints() {
    let printed = serde_json::to_string_pretty(&schema()).unwrap() + "\n";
    if std::env::var_os("BLESS").is_some() {
        fs::write(root("host/config/jobq.schema.json"), &printed).unwrap();
    }
    let copy = fs::read_to_string(root("host/config/jobq.schema.json")).unwrap_or_default();
    assert!(copy == printed, "jobq.schema.json is out of date: BLESS=1 cargo test -p jobq-config updates it");
}

#[test]
fn every_key_is_described() {
    let schema = expanded_schema();
    let mut count = 0;
    for (section, table) in schema["properties"].as_object().unwrap() {
        if let Some(named) = table["patternProperties"].as_object() {
            let (_, keys) = named.iter().next().unwrap();
            check_descriptions(&format!("{section}.NAME"), keys, &mut count);
        } else {
            check_descriptions(section, table, &mut count);
        }
    }
    assert!(count > keys().len(), "the keys of [defaults] occur twice: {count} of {}", keys().len());
}

/// Returns the schema with each reference replaced by its definition.
pub(super) fn expanded_schema() -> Value {
    fn expand(value: &mut Value, schema: &Value) {
        if let Some(pointer) = value["$ref"].as_str() {
            *value = schema.pointer(pointer.trim_start_matches('#')).unwrap().clone();
        }
        for inner in value.as_object_mut().into_iter().flat_map(|object| object.values_mut()) {
            expand(inner, schema);
        }
    }
    let mut expanded = schema();
    expand(&mut expanded, &schema());
    expanded
}

fn check_descriptions(path: &str, table: &Value, count: &mut usize) {
    assert_eq!(table["additionalProperties"], false, "{path}");
    for (key, shape) in table["properties"].as_object().unwrap() {
        let path = format!("{path}.{key}");
        assert!(shape["description"].as_str().is_some_and(|text| text.ends_with('.')), "{path} has no description");
        let inner = if shape["type"] == "array" { &shape["items"] } else { shape };
        if inner.get("properties").is_some() {
            check_descriptions(&path, inner, count);
        }
        *count += 1;
    }
}

#[test]
fn every_default_and_every_example_fits_its_own_shape() {
    let schema = expanded_schema();
    for section in ["queue", "worker", "plugins", "http", "server", "retention", "defaults"] {
        for (key, shape) in schema["properties"][section]["properties"].as_object().unwrap() {
            let default = shape.get("default").unwrap_or_else(|| panic!("{section}.{key} has no default"));
            assert!(jsonschema::is_valid(shape, default), "{section}.{key} = {default}");
        }
    }
    let jobs = ["plugin", "concurrency", "env", "secrets", "dirs", "http", "enqueue"];
    let schedules = ["type", "payload", "cron", "every", "zone", "missed", "overlap", "jitter"];
    for (section, keys) in [("jobs", &jobs[..]), ("schedules", &schedules[..])] {
        let tables = schema["properties"][section]["patternProperties"].as_object().unwrap();
        let table = tables.values().next().unwrap();
        for key in keys {
            let shape = &table["properties"][key];
            assert!(jsonschema::is_valid(shape, &shape["examples"][0]), "{section}.NAME.{key}");
        }
    }
}

#[test]
fn it_accepts_what_the_check_accepts() {
    let validator = jsonschema::validator_for(&schema()).unwrap();
    let folder = root("host/config/tests/config/accepted");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let documents = files.filter(|path| path.extension().is_some_and(|end| end == "toml")).chain([root("jobq.toml")]);
    for path in documents {
        let problems: Vec<String> = validator
            .iter_errors(&document(&path))
            .map(|error| format!("{}: {error}", error.instance_path()))
            .collect();
        assert!(problems.is_empty(), "{}: {problems:#?}", path.display());
    }
}

#[test]
fn it_refuses_what_an_editor_can_detect() {
    let validator = jsonschema::validator_for(&schema()).unwrap();
    for name in [
        "bad_durations",
        "dead_on",
        "grants",
        "http",
        "http_proxy",
        "job_names",
        "plugins",
        "schedules",
        "secrets",
        "server",
        "table_name",
        "unknown_keys",
        "unknown_sections",
        "worker_types_word",
        "wrong_types",
        "zero_and_minus_one",
    ] {
        let path = root("host/config/tests/config/refused").join(name).with_extension("toml");
        assert!(!validator.is_valid(&document(&path)), "{name} passes");
    }
}

fn document(path: &Path) -> Value {
    let text = fs::read_to_string(path).unwrap();
    let table: toml::Table = toml::from_str(text.trim_start_matches('\u{feff}')).unwrap();
    serde_json::to_value(table).unwrap()
}
