//! The environment overrides the file, which overrides the defaults. Every key has an effect.

use std::path::Path;

use jobq_config::{check, keys};
use serde_json::{Value, json};

use super::schema::expanded_schema;
use super::{check_text, environment};

const FILE: &str = "[queue]\ndatabase = 'file.db'\n[worker]\nconcurrency = 3\n";

#[test]
fn each_layer_overrides_the_one_below() {
    let variables = [("JOBQ_WORKER__CONCURRENCY", "5"), ("JOBQ_QUEUE__DATABASE", "variable.db")];
    let read = |text, variables: &[_]| {
        let settings = check(text, "jobq.toml", Path::new("conf"), &environment(variables)).unwrap();
        (settings.worker.concurrency.get(), settings.queue.database.to_string())
    };
    assert_eq!(read("", &[]).1, "conf/jobq.db");
    assert_eq!(read(FILE, &[]), (3, "conf/file.db".into()));
    assert_eq!(read(FILE, &variables), (5, "conf/variable.db".into()));
}

#[test]
fn the_key_of_a_type_overrides_a_default_set_by_a_variable() {
    let text = "[jobs.a]\ntimeout = '5s'\n[jobs.b]\n";
    let rules = check_text(text, &[("JOBQ_DEFAULTS__TIMEOUT", "7s")]).unwrap().worker.job_types;
    assert_eq!(rules.resolve("a").options.limits.timeout.as_secs(), 5);
    assert_eq!(rules.resolve("b").options.limits.timeout.as_secs(), 7);
    assert_eq!(rules.resolve("dropped").options.limits.timeout.as_secs(), 7);
}

#[test]
fn variables_of_other_programs_are_ignored() {
    let others = [("JOBQ_CONFIG", "x"), ("JOBQ_JOB_ID", "7"), ("JOBQ_", ""), ("JOBQ_MY_APP__KEY", "1"), ("HOME", "/")];
    let settings = check_text("", &others).unwrap();
    assert_eq!(
        jobq_config::Settings { variables: jobq_config::Variables::default(), ..settings },
        check_text("", &[]).unwrap()
    );
}

#[test]
fn an_empty_variable_counts_as_set() {
    let error = check_text("", &[("JOBQ_QUEUE__DATABASE", "")]).unwrap_err().to_string();
    assert!(error.contains("JOBQ_QUEUE__DATABASE="), "{error}");
}

#[test]
fn a_string_variable_is_taken_literally() {
    for text in ["5#x", "true", "1979-05-27", "[x", "a = b", "12\nb = 3", " x "] {
        let settings = check_text("", &[("JOBQ_PLUGINS__CACHE_DIR", text)]).unwrap();
        assert_eq!(settings.plugins.cache.dir.display().to_string(), format!("conf/{text}"));
    }
}

/// Returns a value that `schema` allows and that differs from `default`, as the text of an environment variable.
fn another_value(schema: &Value, default: &Value) -> String {
    if let Some(example) = schema.pointer("/examples/0") {
        return toml_of(example);
    }
    let words = schema.get("enum").or_else(|| schema.pointer("/items/enum")).and_then(Value::as_array);
    if let Some(word) = words.into_iter().flatten().find(|word| *word != default) {
        return word.as_str().unwrap().to_owned();
    }
    let has_default = default.as_object().is_some_and(|table| !table.is_empty());
    if !has_default && let Some(properties) = schema["properties"].as_object() {
        let (key, inner) = properties.iter().next().unwrap();
        let value = another_value(inner, &Value::Null);
        return if inner["type"] == "string" {
            format!("{{ {key} = '{value}' }}")
        } else {
            format!("{{ {key} = {value} }}")
        };
    }
    match default {
        Value::Bool(given) => (!given).to_string(),
        Value::Number(number) if number.is_f64() => (number.as_f64().unwrap() * 2.0).to_string(),
        Value::Number(number) => (number.as_i64().unwrap() + 1).to_string(),
        Value::Object(table) => {
            let (key, inner) = table.iter().next().unwrap();
            let value = another_value(&schema["properties"][key], inner);
            if inner.is_string() { format!("{{ {key} = '{value}' }}") } else { format!("{{ {key} = {value} }}") }
        }
        Value::String(text) if text.starts_with(|c: char| c.is_ascii_digit()) => {
            let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
            format!("{}{unit}", number.parse::<u64>().unwrap() * 2)
        }
        _ if schema.pointer("/oneOf/1/type") == Some(&json!("integer")) => "5".to_owned(),
        _ if schema["type"] == "integer" => "5".to_owned(),
        _ if schema.pointer("/oneOf/1/oneOf/1/type") == Some(&json!("integer")) => "5".to_owned(),
        _ if schema["type"] == "number" => "0.5".to_owned(),
        _ if schema["pattern"].as_str().is_some_and(|pattern| pattern.contains('µ')) => "7s".to_owned(),
        _ if schema.to_string().contains("^http://") => "http://other:3128".to_owned(),
        _ => "other".to_owned(),
    }
}

/// A JSON value as TOML, in one line.
fn toml_of(value: &Value) -> String {
    match value {
        Value::String(text) => format!("{text:?}"),
        Value::Array(items) => format!("[{}]", items.iter().map(toml_of).collect::<Vec<_>>().join(", ")),
        Value::Object(table) => {
            let entries = table.iter().map(|(key, value)| format!("{key} = {}", toml_of(value)));
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

/// Returns a key's schema and its default. A key in an inline table takes its default from the table's default.
fn described(key: &str) -> (Value, Value) {
    let schema = expanded_schema();
    let mut parts = key.split('.');
    let mut table = &schema["properties"][parts.next().unwrap()];
    if let Some(named) = table["patternProperties"].as_object() {
        table = named.values().next().unwrap();
        parts.next();
    }
    let outer = &table["properties"][parts.next().unwrap()];
    let default = outer.get("default").cloned().unwrap_or_default();
    parts.fold((outer.clone(), default), |(outer, default), inner| {
        (outer["properties"][inner].clone(), default[inner].clone())
    })
}

/// Returns whether only the table of a pattern has this key.
fn is_for_patterns(key: &str) -> bool {
    let key = key.strip_prefix("jobs.NAME.");
    matches!(key, Some("max_types" | "max_schedules" | "max_pending" | "max_code"))
}

#[test]
fn every_key_of_a_pattern_changes_something() {
    let before = check_text("[jobs.'acme.*']", &[]).unwrap();
    for line in ["max_types = 5", "max_schedules = 5", "max_pending = 5", "max_code = '5KiB'"] {
        assert_ne!(check_text(&format!("[jobs.'acme.*']\n{line}"), &[]).unwrap(), before, "{line}");
    }
}

#[test]
fn every_key_changes_something_by_its_variable() {
    let is_inner = |key: &str| ["jobs.NAME.dirs.", "jobs.NAME.per_group."].iter().any(|table| key.starts_with(table));
    for key in keys().iter().filter(|key| *key != "server.listen" && !is_inner(key) && !is_for_patterns(key)) {
        let variable = format!("JOBQ_{}", key.replace('.', "__").to_uppercase());
        let (schema, default) = described(key);
        let value = match key.as_str() {
            "server.tls" => "{ cert = 'a', key = 'b' }".to_owned(),
            "server.tokens" => format!("{{ a = {{ sha256 = '{}', roles = ['read'] }} }}", "0".repeat(64)),
            "jobs.NAME.stdout" => "/out/a".to_owned(),
            "hooks.NAME.on" => "['dead']".to_owned(),
            "hooks.NAME.type" => "post".to_owned(),
            _ => another_value(&schema, &default),
        };
        let times = if key == "schedules.NAME.every" { "every = '1h'" } else { "cron = '@daily'" };
        let dirs = if key.ends_with("stdout") { "dirs = [{ host = 'out', guest = '/out', write = true }]" } else { "" };
        // Some keys need others: a burst needs a rate, `stdout` needs a writable directory, and a hook needs a URL that
        // its plugin may reach.
        let text = format!(
            "[jobs.NAME]\nrate = '7/1h'\n{dirs}\n[schedules.NAME]\ntype = 'a'\n{times}\n\
             [grants.database]\ntcp = ['db:5432']\n[grants.NAME]\n[plans.NAME]\n[jobs.sharing]\ngrants = ['NAME']\n\
             [jobs.webhook]\nhttp = ['https://hooks.example.com']\n\
             [jobs.post]\nplugin = 'webhook.wasm'\nhttp = ['https://hooks.example.com']\n[hooks.NAME]\nurl = 'https://hooks.example.com/'\n"
        );
        let after = check_text(&text, &[(&variable, &value)]).unwrap_or_else(|error| panic!("{error}"));
        assert_ne!(check_text(&text, &[]).unwrap(), after, "{key} = {value}");
    }
}

#[test]
fn every_default_can_be_changed_for_one_type() {
    let text = "[jobs.NAME]\n";
    let before = check_text(text, &[]).unwrap();
    for key in keys().iter().filter_map(|key| key.strip_prefix("defaults.")) {
        let variable = format!("JOBQ_JOBS__NAME__{}", key.replace('.', "__").to_uppercase());
        let (schema, default) = described(&format!("defaults.{key}"));
        let value = another_value(&schema, &default);
        let after = check_text(text, &[(&variable, &value)]).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(before.worker.job_types.defaults(), after.worker.job_types.defaults(), "{key}");
        assert_ne!(before.resolve("NAME").options, after.resolve("NAME").options, "{key} = {value}");
    }
}
