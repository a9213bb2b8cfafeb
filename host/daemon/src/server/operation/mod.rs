//! Describes the routes for `/openapi.json`: what each does, accepts and returns. Bodies and responses come from the
//! handler's [`signature`].

pub(super) mod details;
pub(super) mod signature;

use axum::http::Method;
use axum::http::request::Parts;
use jobq_config::{Role, Settings};
use schemars::generate::{SchemaGenerator, SchemaSettings};
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

use super::limits::capacity::Lane;
use super::limits::unsent::WhenFull;
use super::problem::Problem;
use super::request::admission::Policy;
use crate::api::jobs::filter::JobFilter;
use crate::api::jobs::new_job::JobFields;

/// The JSON pointer to the schema definitions in the OpenAPI document.
const SCHEMAS: &str = "/components/schemas";

/// The lower bound, in bytes, of the default size limit for request bodies. That limit is derived from `max_payload`,
/// so without a lower bound, a low `max_payload` would also restrict logs, error messages and step values.
const MIN_BODY_LIMIT: usize = 1 << 20;

/// The description of the `lock_timeout` parameter.
pub(super) const LOCK_TIMEOUT: &str =
    "Fail if another process holds the SQLite write lock for this long, such as `5s`.";

/// A function that generates the JSON Schema of a request or response body.
type MakeSchema = fn(&mut SchemaGenerator) -> Schema;

/// A route's entry in the OpenAPI document, together with who may call the route and which limits apply.
pub(super) struct Operation {
    pub(super) method: Method,
    pub(super) path: &'static str,
    summary: &'static str,
    details: Option<&'static str>,
    parameters: Vec<Value>,
    has_filter: bool,
    body: Option<MakeSchema>,
    response: Option<MakeSchema>,
    /// The content type of a non-JSON response.
    text: Option<&'static str>,
    /// Whether an error may be text of that type, instead of a problem.
    fails_with_text: bool,
    /// The headers of a successful response, by name.
    response_headers: Map<String, Value>,
    /// The statuses that a successful response can have.
    statuses: &'static [u16],
    /// Describes when a client gets status 204 instead of the response, if it can.
    no_content: Option<&'static str>,
    /// Whether middleware applies the `lock_timeout` parameter to the handler.
    pub(super) limits_lock_wait: bool,
    pub(super) policy: Policy,
}

impl Operation {
    /// Describes the route for `method` and `path`, with the default role and limits.
    pub(super) fn new(method: Method, path: &'static str, summary: &'static str) -> Self {
        // Splitting at braces puts the names of the path parameters at the odd positions.
        let named = path.split(['{', '}']).skip(1).step_by(2);
        let parameter = |name| json!({ "name": name, "in": "path", "required": true, "schema": { "type": "string" } });
        let role = if method.is_safe() { Role::Read } else { Role::Operate };
        let when_full = WhenFull::of(&method);
        Self {
            method,
            path,
            summary,
            details: None,
            parameters: named.map(parameter).collect(),
            has_filter: false,
            body: None,
            response: None,
            text: None,
            fails_with_text: false,
            response_headers: Map::new(),
            statuses: &[200],
            no_content: None,
            limits_lock_wait: false,
            policy: Policy {
                is_open_locally: false,
                role: Some(role),
                is_scoped: false,
                lane: |_| Lane::Ordinary,
                max_body: None,
                max_files: 0,
                when_full,
            },
        }
    }

    /// Requires this role instead of the default, which is `read` for safe methods and `operate` for others.
    pub(super) fn for_role(self, role: Role) -> Self {
        Self { policy: Policy { role: Some(role), ..self.policy }, ..self }
    }

    /// Lets clients call the route without a token.
    pub(super) fn unauthenticated(self) -> Self {
        Self { policy: Policy { role: None, ..self.policy }, ..self }
    }

    /// Lets every local user call the route while the daemon has no tokens.
    pub(super) fn open_locally(self) -> Self {
        Self { policy: Policy { is_open_locally: true, ..self.policy }, ..self }
    }

    /// Allows tokens that are limited to some job types to call the route. The handler must then neither show nor
    /// change anything that belongs to other types.
    pub(super) fn scoped(self) -> Self {
        Self { policy: Policy { is_scoped: true, ..self.policy }, ..self }
    }

    /// Chooses the concurrency limit of each request. Default: [`Lane::Ordinary`].
    pub(super) fn lane(self, lane: fn(&Parts) -> Lane) -> Self {
        Self { policy: Policy { lane, ..self.policy }, ..self }
    }

    /// Sets the maximum size of the request body in bytes. The default is the maximum size of one job as JSON, or
    /// [`MIN_BODY_LIMIT`] if that is larger.
    pub(super) fn max_body(self, limit: fn(&Settings) -> usize) -> Self {
        Self { policy: Policy { max_body: Some(limit), ..self.policy }, ..self }
    }

    /// Leaves room in the body for this many files of the largest size that the client may deploy.
    pub(super) fn max_files(self, max_files: usize) -> Self {
        Self { policy: Policy { max_files, ..self.policy }, ..self }
    }

    /// Declares that a client can repeat the request and get the same response, even though its method isn't safe. A
    /// large response is then refused if there is no memory for it, instead of waiting.
    pub(super) fn repeatable(self) -> Self {
        Self { policy: Policy { when_full: WhenFull::Refuse, ..self.policy }, ..self }
    }

    /// Adds a longer description, in Markdown.
    pub(super) fn details(self, details: &'static str) -> Self {
        Self { details: Some(details), ..self }
    }

    /// Documents a query parameter. A route that documents none rejects requests that have any.
    pub(super) fn query(self, name: &str, about: &str) -> Self {
        self.parameter(name, "query", about)
    }

    /// Accepts `lock_timeout` as the route's only query parameter, and applies it to the handler's writes.
    pub(super) fn lock_timeout(self) -> Self {
        Self { limits_lock_wait: true, ..self.query("lock_timeout", LOCK_TIMEOUT) }
    }

    pub(super) fn header(self, name: &str, about: &str) -> Self {
        self.parameter(name, "header", about)
    }

    /// Documents a header that a successful response may have.
    pub(super) fn response_header(mut self, name: &str, about: &str) -> Self {
        self.response_headers.insert(name.to_owned(), json!({ "description": about, "schema": { "type": "string" } }));
        self
    }

    fn parameter(mut self, name: &str, location: &str, about: &str) -> Self {
        self.parameters
            .push(json!({ "name": name, "in": location, "description": about, "schema": { "type": "string" } }));
        self
    }

    /// Adds the fields of [`JobFilter`] as query parameters.
    pub(super) fn filter(self) -> Self {
        Self { has_filter: true, ..self }
    }

    /// Declares the request body as JSON of type `T`.
    fn takes<T: JsonSchema>(self) -> Self {
        let limit = self.policy.max_body.unwrap_or(|settings| JobFields::max_len(settings).max(MIN_BODY_LIMIT));
        Self { body: Some(SchemaGenerator::subschema_for::<T>), ..self.max_body(limit) }
    }

    /// Declares the response as JSON of type `T`.
    fn responds_with<T: JsonSchema>(self) -> Self {
        Self { response: Some(SchemaGenerator::subschema_for::<T>), ..self }
    }

    /// Declares the response as text with the given content type.
    fn responds_with_text(self, text: &'static str) -> Self {
        Self { text: Some(text), ..self }
    }

    /// Returns whether the route accepts any query parameters.
    pub(super) fn takes_parameters(&self) -> bool {
        self.has_filter || self.parameters.iter().any(|parameter| parameter["in"] == "query")
    }

    /// Sets the statuses that a successful response can have. The default is 200.
    fn with_statuses(self, statuses: &'static [u16]) -> Self {
        Self { statuses, ..self }
    }
}

/// The OpenAPI document as it is being built.
pub(super) struct Description {
    paths: Map<String, Value>,
    /// Generates request schemas, in which fields with a default are optional.
    requests: SchemaGenerator,
    /// Generates response schemas, in which fields with a default are still required.
    responses: SchemaGenerator,
}

impl Default for Description {
    fn default() -> Self {
        let settings = || SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = SCHEMAS.into());
        let requests = settings().for_deserialize();
        let responses = settings().for_serialize();
        Self { paths: Map::new(), requests: requests.into_generator(), responses: responses.into_generator() }
    }
}

impl Description {
    pub(super) fn add(&mut self, operation: &Operation) {
        let mut parameters = operation.parameters.clone();
        if operation.has_filter {
            parameters.extend(self.filter_parameters());
        }
        let mut described = json!({
            "summary": operation.summary,
            "parameters": parameters,
            "responses": self.responses_of(operation),
        });
        if let Some(details) = operation.details {
            described["description"] = json!(details);
        }
        if let Some(role) = operation.policy.role {
            described["security"] = json!([{ "token": [role.as_str()] }]);
        }
        if let Some(body) = operation.body {
            described["requestBody"] =
                json!({ "content": { "application/json": { "schema": body(&mut self.requests) } } });
        }
        let path = self.paths.entry(operation.path).or_insert_with(|| json!({}));
        path[operation.method.as_str().to_lowercase()] = described;
    }

    /// Describes the responses of `operation`, by status.
    fn responses_of(&mut self, operation: &Operation) -> Value {
        let mut success = json!({ "description": operation.summary });
        let mut failure = json!({
            "description": "An error",
            "headers": {
                "Retry-After": { "description": "Seconds to wait before a retry.", "schema": { "type": "integer" } },
                "WWW-Authenticate": { "description": "`Bearer`, with status 401.", "schema": { "type": "string" } },
            },
            "content": { "application/problem+json": { "schema": self.responses.subschema_for::<Problem>() } },
        });
        if let Some(response) = operation.response {
            success["content"]["application/json"] = json!({ "schema": response(&mut self.responses) });
        }
        if let Some(text) = operation.text {
            success["content"][text] = json!({ "schema": { "type": "string" } });
            if operation.fails_with_text {
                failure["content"][text] = success["content"][text].clone();
            }
        }
        if !operation.response_headers.is_empty() {
            success["headers"] = operation.response_headers.clone().into();
        }

        let mut responses = json!({});
        for status in operation.statuses {
            responses[status.to_string()] = success.clone();
        }
        if let Some(about) = operation.no_content {
            responses["204"] = json!({ "description": about });
        }
        responses["default"] = failure;
        responses
    }

    /// Converts the filter's fields to query parameters. Lists and objects become strings.
    fn filter_parameters(&mut self) -> Vec<Value> {
        let schema = JobFilter::json_schema(&mut self.requests);
        let fields = schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
        let mut parameters = Vec::new();
        for (name, field) in fields {
            let about = &field["description"];
            parameters
                .push(json!({ "name": name, "in": "query", "description": about, "schema": { "type": "string" } }));
        }
        parameters
    }

    pub(super) fn document(mut self) -> Value {
        let mut schemas = self.requests.take_definitions(true);
        schemas.extend(self.responses.take_definitions(true));
        json!({
            "openapi": "3.1.0",
            "info": {
                "title": "jobq",
                "summary": "Background jobs in SQLite or PostgreSQL, handled by WebAssembly components.",
                "description": details::OVERVIEW,
                "version": env!("CARGO_PKG_VERSION"),
            },
            "paths": self.paths,
            "components": {
                "schemas": schemas,
                "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
            },
        })
    }
}
