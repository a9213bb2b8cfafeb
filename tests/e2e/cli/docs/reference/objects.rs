//! Describes the JSON Schemas of the OpenAPI document.

use serde_json::Value;

use super::markdown::{codes, prose, sentence, table};
use crate::cli::docs::links::anchor;

/// A named schema, as a section of `http.md`.
pub(super) fn section(name: &str, schema: &Value) -> [String; 3] {
    let definition =
        if schema["properties"].is_object() { fields(schema) } else { format!("Type: {}.", type_of(schema)) };
    let paragraphs = text(&schema["description"]).split("\n\n").map(sentence);
    [format!("### {name}"), paragraphs.collect::<Vec<_>>().join("\n\n"), definition]
}

/// The fields of an object: the required ones in the order of their declaration, then the others by name.
fn fields(schema: &Value) -> String {
    let position = |name: &str| items(&schema["required"]).position(|required| required == name);
    let mut fields: Vec<_> = entries(&schema["properties"]).collect();
    fields.sort_by_key(|(name, _)| position(name).unwrap_or(usize::MAX));
    let row = |(name, field): (&String, &Value)| {
        let kind = match position(name) {
            Some(_) => type_of(field),
            None => format!("{}, optional", type_of(field).trim_end_matches(" or null")),
        };
        [codes([name]), kind, sentence(text(&field["description"]))]
    };
    table(["Field", "Type", "Description"], fields.into_iter().map(row))
}

/// A type in words, with links to named schemas.
pub(super) fn type_of(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        return format!("[{name}](#{})", anchor(name));
    }
    if let Some(value) = schema["const"].as_str() {
        return codes([value]);
    }
    if schema["enum"].is_array() {
        return format!("one of {}", codes(items(&schema["enum"]).map(text)));
    }
    let simple = |kind: &Value| match text(kind) {
        "array" => format!("array of {}", type_of(&schema["items"])),
        "object" if schema["additionalProperties"].is_object() => {
            format!("map of {}", type_of(&schema["additionalProperties"]))
        }
        "object" if schema["properties"].is_object() => {
            format!("object with {}", codes(entries(&schema["properties"]).map(|(name, _)| name)))
        }
        other => prose(other),
    };
    let alternatives: Vec<String> = match (&schema["type"], schema.get("anyOf").or(schema.get("oneOf"))) {
        (_, Some(schemas)) => items(schemas).map(type_of).collect(),
        (Value::Array(kinds), None) => kinds.iter().map(simple).collect(),
        (Value::Null, None) => vec!["any JSON".into()],
        (kind, None) => vec![simple(kind)],
    };
    alternatives.join(" or ")
}

/// A string, or nothing if the value is missing.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
