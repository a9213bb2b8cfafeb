//! `http.md`, from the daemon's OpenAPI document.

use serde_json::Value;

use super::markdown::{codes, prose, sentence, table};
use super::objects::{self, entries, text, type_of};
use crate::cli::docs::links::anchor;

const INTRODUCTION: &str = "A daemon serves this reference as an OpenAPI 3.1 document at `/openapi.json`. \
    [Expose the HTTP API](../guides/http.md) explains tokens and roles.";

/// The sections of the page, each with the path segments after `/v1` that select its endpoints.
const SECTIONS: [(&str, &[&str]); 7] = [
    ("Job endpoints", &["jobs", "signals", "dead"]),
    ("Queue endpoints", &["status", "events", "history", "usage", "limits", "types", "deployments", "plugins"]),
    ("Release endpoints", &["releases"]),
    ("Schedule endpoints", &["schedules"]),
    ("Tenant endpoints", &["tenants"]),
    ("External worker endpoints", &["work", "workers"]),
    ("Daemon endpoints", &["daemons", "session", "livez", "readyz", "metrics"]),
];

struct Endpoint<'a> {
    /// The method and path, such as `GET /v1/jobs`.
    name: String,
    resource: &'a str,
    operation: &'a Value,
}

pub(super) fn page(openapi: &Value) -> Vec<String> {
    let mut blocks = vec![INTRODUCTION.to_owned(), prose(text(&openapi["info"]["description"]))];
    let mut remaining = endpoints(openapi);
    for (heading, resources) in SECTIONS {
        let mut own: Vec<Endpoint> = Vec::new();
        for resource in resources {
            own.extend(remaining.extract_if(.., |endpoint| endpoint.resource == *resource));
        }
        blocks.extend([format!("## {heading}"), table(["Endpoint", "Description"], own.iter().map(index_row))]);
        blocks.extend(own.iter().flat_map(section));
    }
    assert!(remaining.is_empty(), "add `{}` to SECTIONS", remaining[0].resource);
    blocks.push("## Objects".into());
    blocks.extend(entries(&openapi["components"]["schemas"]).flat_map(|(name, schema)| objects::section(name, schema)));
    blocks
}

fn endpoints(openapi: &Value) -> Vec<Endpoint<'_>> {
    let mut endpoints = Vec::new();
    for (path, methods) in entries(&openapi["paths"]) {
        let resource = path.trim_start_matches("/v1").split('/').nth(1).unwrap();
        for (method, operation) in entries(methods) {
            endpoints.push(Endpoint { name: format!("{} {path}", method.to_uppercase()), resource, operation });
        }
    }
    endpoints
}

fn index_row(Endpoint { name, operation, .. }: &Endpoint) -> [String; 2] {
    [format!("[`{name}`](#{})", anchor(name)), sentence(text(&operation["summary"]))]
}

fn section(Endpoint { name, operation, .. }: &Endpoint) -> [String; 5] {
    let facts = [
        ("Role", codes(operation["security"][0]["token"][0].as_str())),
        ("Request body", content(&operation["requestBody"]).unwrap_or_default()),
        ("Response", responses(operation)),
    ];
    let facts = facts.iter().filter(|(_, value)| !value.is_empty());
    [
        format!("### `{name}`"),
        sentence(text(&operation["summary"])),
        facts.map(|(label, value)| format!("- **{label}:** {value}\n")).collect(),
        prose(text(&operation["description"])),
        parameters(operation),
    ]
}

/// The successful responses. Errors are the same for every endpoint.
fn responses(operation: &Value) -> String {
    let describe = |(status, response): (&String, &Value)| match content(response) {
        Some(body) => format!("{status} with {body}"),
        None if response["description"] == operation["summary"] => format!("{status} with no body"),
        None => format!("{status} ({})", text(&response["description"]).to_lowercase()),
    };
    let successes = entries(&operation["responses"]).filter(|(status, _)| *status != "default");
    successes.map(describe).collect::<Vec<_>>().join(", or ")
}

/// The type of a request or response body.
fn content(message: &Value) -> Option<String> {
    let (media_type, content) = entries(&message["content"]).next()?;
    Some(if media_type == "application/json" { type_of(&content["schema"]) } else { codes([media_type]) })
}

fn parameters(operation: &Value) -> String {
    let row = |parameter: &Value| {
        [codes([text(&parameter["name"])]), text(&parameter["in"]).into(), sentence(text(&parameter["description"]))]
    };
    let parameters = operation["parameters"].as_array().into_iter().flatten();
    table(["Parameter", "In", "Description"], parameters.filter(|parameter| parameter["in"] != "path").map(row))
}
