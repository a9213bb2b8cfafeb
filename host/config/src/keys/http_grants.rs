//! `http`: the origins that a job type may send requests to, each with optional secret headers.

use std::path::Path;

use jobq_queue::TypePattern;
use jobq_sandbox::HttpGrant;
use serde_json::json;

use super::secrets::{self, SecretSource};
use crate::kind::{Kind, list};
use crate::problem::{Findings, shown};
use crate::section;
use crate::setting::Setting;
use crate::source::tree::{Shape, Value};

/// One item of `http`: an origin with its secret headers.
#[derive(Default)]
struct Item {
    origin: Option<HttpGrant>,
    headers: Vec<SecretSource>,
}

/// The value of `http`: the granted origins, and where to find the values of their secret headers.
pub(super) fn kind<'k>(job_type: &'k TypePattern, base: &'k Path) -> Kind<'k, (Vec<HttpGrant>, Vec<SecretSource>)> {
    let items = list("a list such as [\"https://api.example.com\"]", item(job_type, base));
    Kind::with_findings(items.schema().clone(), move |setting, findings| {
        // If the settings contain a secret's value, report nothing else. Other messages quote the line that they refer
        // to, and could reveal the secret.
        if let Some(value) = literal_header(setting.value) {
            findings.problems.push(secrets::written_out(&format!("{}.headers", setting.path), &value.span));
            return None;
        }
        let mut origins = Vec::new();
        let mut headers = Vec::<SecretSource>::new();
        for item in items.read(setting, findings)? {
            if let Some(origin) = item.origin {
                origins.push(origin);
            }
            for header in item.headers {
                if headers.iter().any(|other| other.is_same_header(&header)) {
                    findings.problems.push(header.problem("is set twice for this origin", "remove one of them"));
                }
                headers.push(header);
            }
        }
        Some((origins, headers))
    })
}

/// Searches the value of `http` for a `headers` table in which a secret is written out, instead of a reference such as
/// `{ env = "NAME" }`. Tables under other keys are checked too, in case the user misspelt `headers`.
fn literal_header(value: &Value) -> Option<&Value> {
    match &value.shape {
        Shape::List(items) => items.iter().find_map(literal_header),
        Shape::Table(table) => {
            let headers = table
                .entries
                .iter()
                .filter(|entry| entry.key == "headers" || matches!(entry.value.shape, Shape::Table(_)));
            headers.map(|entry| &entry.value).find(|value| secrets::holds_a_value(value))
        }
        _ => None,
    }
}

fn item<'k>(job_type: &'k TypePattern, base: &'k Path) -> Kind<'k, Item> {
    let table = section::complete_table("a table", &["origin"], move |section, item: &mut Item| {
        item.origin = section.optional("origin", origin().doc("The origin that requests may be sent to."));
        let headers = secrets::headers(job_type, base, item.origin.as_ref());
        section.key("headers", headers.doc("Headers that jobq adds. The handler can't read them."), &mut item.headers);
    });
    let schema = json!({ "oneOf": [origin().schema(), table.schema()] });
    Kind::with_findings(schema, move |setting: &Setting<'_>, findings: &mut Findings| match setting.value.shape {
        Shape::Table(_) => table.read(setting, findings),
        _ => Some(Item { origin: origin().read(setting, findings), headers: Vec::new() }),
    })
}

/// The value of `http` without secret headers.
pub(crate) fn origins<'k>() -> Kind<'k, Vec<HttpGrant>> {
    list("a list such as [\"https://api.example.com\"]", origin())
}

fn origin<'k>() -> Kind<'k, HttpGrant> {
    Kind::new(json!({ "type": "string", "pattern": "^https?://[^/?#@]+$" }), |setting| {
        let text = setting.text("a string such as \"https://api.example.com\"")?;
        HttpGrant::parse(text).map_err(|error| {
            let what = format!("names `{}`, which is not an origin", shown(text));
            let expected = "expected scheme://host[:port]; the host may be * or start with *.";
            setting.problem(&what, expected).with_help(error.to_string())
        })
    })
}
