//! `json.md`, from what the commands print: a link if the HTTP API has the same object, and an example otherwise.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::commands;
use super::json_samples::{self, Example, Shared};
use super::markdown::{code_block, codes, table};
use super::objects::entries;
use crate::cli::docs::links::anchor;

const INTRODUCTION: &str = "With `-o json`, a command prints one object, or an array if it lists things. \
    With `-o ndjson`, it prints one object per line. Errors are always text on stderr, with an \
    [exit code](commands.md#exit-codes). Values follow the [conventions of the HTTP API](http.md#conventions), \
    and many commands print its objects:";

/// Commands that print no JSON, or only benchmark figures.
const UNDOCUMENTED: [&str; 10] =
    ["bench throughput", "completions", "dev", "engine build", "health", "man", "migrate", "run", "schema", "top"];

pub(super) fn page(openapi: &Value) -> Vec<String> {
    let shared = json_samples::shared();
    let examples = json_samples::examples();
    let usages = shared.iter().map(|sample| sample.usages).chain(examples.iter().map(|sample| sample.usages));
    assert_complete(&usages.flatten().copied().collect::<Vec<_>>());
    let rows = shared.iter().map(|sample| row(sample, &openapi["components"]["schemas"]));
    let mut blocks = vec![INTRODUCTION.to_owned(), table(["Command", "Object"], rows)];
    blocks.extend(examples.into_iter().flat_map(section));
    blocks
}

fn assert_complete(usages: &[&str]) {
    for command in commands::descendants(&commands::root()).into_iter().filter(|command| !command.has_subcommands()) {
        let name = commands::name(command).trim_start_matches("jobq ");
        let has_sample = usages.iter().any(|usage| format!("{usage} ").starts_with(&format!("{name} ")));
        assert!(has_sample || UNDOCUMENTED.contains(&name), "add a sample of `jobq {name} -o json`");
    }
}

fn command_lines(usages: &[&str]) -> String {
    codes(usages.iter().map(|usage| format!("jobq {usage}")))
}

fn row(Shared { usages, schema, output }: &Shared, schemas: &Value) -> [String; 2] {
    let keys = |object: &Value| entries(object).map(|(key, _)| key.clone()).collect::<BTreeSet<_>>();
    let printed = keys(output);
    let documented = keys(&schemas[*schema]["properties"]);
    assert!(!printed.is_empty() && printed.is_subset(&documented), "{schema} doesn't describe {output}");
    let description = |key: &str| schemas[*schema]["properties"][key]["description"].as_str().unwrap_or_default();
    let omitted = codes(documented.difference(&printed).filter(|key| !description(key).contains("Only present if")));
    let link = format!("[{schema}](http.md#{})", anchor(schema));
    [command_lines(usages), if omitted.is_empty() { link } else { format!("{link} without {omitted}") }]
}

fn section(Example { usages, note, mut output }: Example) -> [String; 4] {
    normalise("", &mut output);
    let others = command_lines(&usages[1..]);
    [
        format!("## jobq {}", usages[0]),
        code_block("json", &serde_json::to_string_pretty(&output).unwrap()),
        note.to_owned(),
        if others.is_empty() { others } else { format!("Also printed by {others}.") },
    ]
}

/// Shortens arrays of objects to one item, and replaces the values that vary between runs or machines.
fn normalise(key: &str, value: &mut Value) {
    match value {
        Value::Object(object) => object.iter_mut().for_each(|(key, value)| normalise(key, value)),
        Value::Array(items) => {
            if items.first().is_some_and(|item| item.is_object() || stand_in(key).is_some()) {
                items.truncate(1);
            }
            items.iter_mut().for_each(|item| normalise(key, item));
        }
        Value::Null => {}
        _ => *value = stand_in(key).unwrap_or_else(|| value.take()),
    }
}

fn stand_in(key: &str) -> Option<Value> {
    Some(match key {
        "id" => json!("0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"),
        "time" | "upcoming" | "released_at" => json!("2026-12-01T02:30:00.000Z"),
        "digest" | "sha256" => json!("9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"),
        "released_by" => json!("ci@192.0.2.7"),
        "after" => json!("…"),
        "token" => json!("jobq_…"),
        "notes" | "ungranted" | "result" | "version" => json!("…"),
        "bytes" | "size_bytes" | "minimum_bytes" | "peak_memory_bytes" => json!(1_245_184),
        "fuel" => json!(1_312_000),
        "duration_ms" => json!(24),
        "computed_ms" => json!(3),
        "waited_ms" => json!(21),
        "load_ms" => json!(7.2),
        "cached" => json!(true),
        _ => return None,
    })
}
