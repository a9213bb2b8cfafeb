//! A request to the API.

use std::fmt::Display;

use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderName};
use hyper::{Method, Request};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode_byte, utf8_percent_encode};
use serde::Serialize;

/// The characters that are encoded in a path segment or a query value.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

/// A request to a daemon or to the router in this process.
#[derive(Clone)]
pub(crate) struct Call {
    method: Method,
    /// The path and the query.
    target: String,
    headers: Vec<(HeaderName, String)>,
    body: Bytes,
    pub(super) repetition: Repetition,
}

/// Whether a request may be sent again if its response is lost.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Repetition {
    /// It changes nothing.
    Harmless,
    /// It may be repeated if it has an `Idempotency-Key`.
    WithKey,
    /// It makes the daemon load code, which may take longer than a proxy waits. With an `Idempotency-Key`, a repeat
    /// waits for the same work, so it is repeated for as long as the daemon is there.
    WhileLoading,
    /// It might be applied twice, or be refused because it has already been applied.
    Never,
}

impl Call {
    pub(crate) fn new(method: Method, path: impl Into<String>) -> Self {
        let repetition = if method.is_safe() { Repetition::Harmless } else { Repetition::Never };
        Self { method, target: path.into(), headers: Vec::new(), body: Bytes::new(), repetition }
    }

    pub(crate) fn get(path: impl Into<String>) -> Self {
        Self::new(Method::GET, path)
    }

    pub(crate) fn post(path: impl Into<String>) -> Self {
        Self::new(Method::POST, path)
    }

    /// Adds a query parameter.
    pub(crate) fn query(mut self, name: &str, value: impl Display) -> Self {
        let separator = if self.target.contains('?') { '&' } else { '?' };
        self.target += &format!("{separator}{name}={}", segment(&value.to_string()));
        self
    }

    /// Adds a query parameter if it has a value.
    pub(crate) fn optional_query(self, name: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.query(name, value),
            None => self,
        }
    }

    pub(crate) fn header(mut self, name: HeaderName, value: String) -> Self {
        self.headers.push((name, value));
        self
    }

    pub(crate) fn body(self, content_type: &str, body: impl Into<Bytes>) -> Self {
        Self { body: body.into(), ..self }.header(CONTENT_TYPE, content_type.to_owned())
    }

    pub(crate) fn json(self, body: &impl Serialize) -> serde_json::Result<Self> {
        Ok(self.body("application/json", serde_json::to_vec(body)?))
    }

    /// Declares that the request changes nothing, although its method isn't safe.
    pub(crate) fn harmless(self) -> Self {
        Self { repetition: Repetition::Harmless, ..self }
    }

    /// Declares that the route accepts an `Idempotency-Key`.
    pub(crate) fn keyed(self) -> Self {
        Self { repetition: Repetition::WithKey, ..self }
    }

    /// Declares that the route loads code.
    pub(crate) fn loading(self) -> Self {
        Self { repetition: Repetition::WhileLoading, ..self }
    }

    /// Builds the request. `base` is the URL of the API, or is empty.
    pub(super) fn to_request(&self, base: &str) -> hyper::http::Result<Request<Bytes>> {
        let mut request = Request::builder().method(&self.method).uri(format!("{base}{}", self.target));
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        request.body(self.body.clone())
    }
}

/// Encodes a name for use in a path.
pub(crate) fn segment(name: &str) -> impl Display {
    utf8_percent_encode(name, RESERVED)
}

/// Returns the path of the job `id`. An application may choose any id, so an id that isn't a UUID is fully encoded to
/// distinguish it from a route such as `/v1/jobs/count`.
pub(crate) fn job_path(id: &str) -> String {
    if id.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-') {
        return format!("/v1/jobs/{id}");
    }
    format!("/v1/jobs/{}", id.bytes().map(percent_encode_byte).collect::<String>())
}
