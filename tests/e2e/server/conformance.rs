//! Checks a response against the daemon's own OpenAPI document. The tests' clients pass every response through here.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock};

use jsonschema::Validator;
use serde_json::{Value, json};
use ureq::http::HeaderMap;

const PROBLEM: &str = "application/problem+json";

/// The headers of HTTP itself, and those that `guard.rs` adds to the responses of every route.
const GENERAL_HEADERS: [&str; 14] = [
    "allow",
    "cache-control",
    "connection",
    "content-length",
    "content-security-policy",
    "content-type",
    "cross-origin-resource-policy",
    "date",
    "jobq-time",
    "referrer-policy",
    "transfer-encoding",
    "x-accel-buffering",
    "x-content-type-options",
    "x-frame-options",
];

/// Every daemon serves the same document, so all tests share it and its validators.
static DOCUMENT: OnceLock<Document> = OnceLock::new();

struct Document {
    openapi: Value,
    /// The validator of each schema that has been needed, by the schema's text.
    validators: Mutex<HashMap<String, Arc<Validator>>>,
}

/// Gets the document from `fetch`, unless a test has done that before.
pub(super) fn load(fetch: impl FnOnce() -> Value) {
    DOCUMENT.get_or_init(|| {
        let mut openapi = fetch();
        // Clients must accept keys that later versions add, but this version must describe all of its own.
        for schema in openapi["components"]["schemas"].as_object_mut().unwrap().values_mut() {
            if schema.get("properties").is_some() {
                schema["unevaluatedProperties"] = json!(false);
            }
        }
        Document { openapi, validators: Mutex::default() }
    });
}

/// Asserts that the document allows this response to `method` and `target`. `body` is `None` if it hasn't been read.
pub(super) fn assert_fits(method: &str, target: &str, status: u16, headers: &HeaderMap, body: Option<&[u8]>) {
    let path = target.split('?').next().unwrap();
    if let Err(mismatch) = DOCUMENT.get().unwrap().check(method, path, status, headers, body) {
        panic!("the response to {method} {path}, with status {status}, doesn't fit /openapi.json: {mismatch:.2000}");
    }
}

impl Document {
    fn check(
        &self,
        method: &str,
        path: &str,
        status: u16,
        headers: &HeaderMap,
        body: Option<&[u8]>,
    ) -> Result<(), String> {
        let Some(described) = self.response(method, path, status)? else { return Ok(()) };
        self.check_headers(described, headers)?;

        let content_type = headers.get("content-type").map(|value| value.to_str().unwrap());
        let media_type = content_type.and_then(|value| value.split(';').next());
        let content = match (media_type, described.get("content")) {
            (None, None) if body.is_none_or(<[u8]>::is_empty) => return Ok(()),
            (Some(media_type), Some(content)) if content.get(media_type).is_some() => &content[media_type],
            _ => return Err(format!("the content type {content_type:?} isn't documented")),
        };
        let Some(body) = body else { return Ok(()) };
        if method == "HEAD" || !matches!(media_type, Some("application/json" | PROBLEM)) {
            return Ok(());
        }
        let body = serde_json::from_slice(body).map_err(|error| format!("the body isn't JSON: {error}"))?;
        self.validate(&content["schema"], &body)?;
        if media_type == Some(PROBLEM) { self.check_problem(&body, status, headers) } else { Ok(()) }
    }

    /// Returns the description of a response, or `None` if the request wasn't for the API.
    fn response(&self, method: &str, path: &str, status: u16) -> Result<Option<&Value>, String> {
        // The HTTP library refuses such a head before it has read the request's path.
        if status == 431 {
            return Ok(None);
        }
        let paths = &self.openapi["paths"];
        // `/v1/jobs/count` also matches `/v1/jobs/{id}`, but the router prefers a literal segment.
        let templates = paths.as_object().unwrap().keys().filter(|template| matches(template, path));
        let template = templates.min_by_key(|template| template.matches('{').count());
        let method = if method == "HEAD" { "get".to_owned() } else { method.to_lowercase() };
        let Some(operation) = template.and_then(|template| paths[template].get(&method)) else {
            if template.is_none() && method == "get" && !path.starts_with("/v1") {
                return Ok(None);
            }
            let error = &paths["/v1/status"]["get"]["responses"]["default"];
            return if status >= 400 { Ok(Some(error)) } else { Err("the operation isn't documented".to_owned()) };
        };
        match operation["responses"].get(status.to_string()) {
            None if status >= 400 => Ok(Some(&operation["responses"]["default"])),
            None => Err("the status isn't documented".to_owned()),
            described => Ok(described),
        }
    }

    fn check_headers(&self, described: &Value, headers: &HeaderMap) -> Result<(), String> {
        for (name, value) in headers.iter().filter(|(name, _)| !GENERAL_HEADERS.contains(&name.as_str())) {
            let mut documented = described["headers"].as_object().into_iter().flatten();
            let Some((_, header)) = documented.find(|(known, _)| known.eq_ignore_ascii_case(name.as_str())) else {
                return Err(format!("the header {name} isn't documented"));
            };
            let text = String::from_utf8_lossy(value.as_bytes());
            let value = match text.parse::<u64>() {
                Ok(number) if header["schema"]["type"] == "integer" => json!(number),
                _ => json!(text),
            };
            self.validate(&header["schema"], &value).map_err(|mismatch| format!("the header {name}{mismatch}"))?;
        }
        Ok(())
    }

    /// Checks what the document's introduction says about errors.
    fn check_problem(&self, problem: &Value, status: u16, headers: &HeaderMap) -> Result<(), String> {
        let row = format!("| `{}` | {status} |", problem["code"].as_str().unwrap());
        if problem["status"] != status || !self.openapi["info"]["description"].as_str().unwrap().contains(&row) {
            return Err(format!("the table of errors has no row for {problem}"));
        }
        if matches!(status, 429 | 503) && !headers.contains_key("retry-after") {
            return Err("the header Retry-After is missing".to_owned());
        }
        Ok(())
    }

    fn validate(&self, schema: &Value, value: &Value) -> Result<(), String> {
        let compile = || {
            let mut root = schema.clone();
            root["components"] = self.openapi["components"].clone();
            Arc::new(jsonschema::draft202012::options().should_validate_formats(true).build(&root).unwrap())
        };
        let validator = self.validators.lock().unwrap().entry(schema.to_string()).or_insert_with(compile).clone();
        validator.validate(value).map_err(|error| format!("{}: {error}", error.instance_path()))
    }
}

fn matches(template: &str, path: &str) -> bool {
    let fits = |(expected, found): (&str, &str)| expected == found || (expected.starts_with('{') && !found.is_empty());
    template.split('/').count() == path.split('/').count() && template.split('/').zip(path.split('/')).all(fits)
}
