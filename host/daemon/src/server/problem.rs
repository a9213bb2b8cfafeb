//! Errors as `application/problem+json` (RFC 9457), each with a stable code.

use axum::Json;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::response::{IntoResponse, Response};
use jobq_config::Role;
use jobq_queue::Digest;
use jobq_queue::StoreError;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::task::JoinError;

use crate::api::jobs::bulk::BulkError;
use crate::api::jobs::change::Interrupted;
use crate::api::jobs::selection::JobRefusal;
use crate::api::jobs::signal::Refusal;
use crate::api::{Code, Failure, RequestError};

/// `detail` is truncated to this many bytes, because it may quote arbitrarily long input.
const MAX_DETAIL: usize = 4 << 10;

/// An error response in the format of RFC 9457.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub(crate) struct Problem {
    /// Always `about:blank`. Use `code` to distinguish errors.
    r#type: &'static str,
    /// The reason phrase of the HTTP status.
    title: &'static str,
    /// The HTTP status code.
    pub(super) status: u16,
    /// A machine-readable error code, such as `bad_request`, `not_found` or `wrong_state`.
    code: &'static str,
    /// A human-readable description of the error.
    pub(super) detail: Box<str>,
    /// How to fix the error, if that is known.
    hint: Option<Box<str>>,
    #[serde(flatten)]
    extensions: Box<Extensions>,
    /// The value of `Retry-After`, in seconds.
    #[serde(skip)]
    retry_after: Option<u32>,
    /// The underlying store error, for the daemon to report.
    #[serde(skip)]
    cause: Option<Box<StoreError>>,
}

/// Members that only some problems have.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
struct Extensions {
    /// The invalid jobs in a bulk request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<ItemProblem>,
    /// The job types in a claim that were refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    types: Vec<String>,
    /// The SHA-256 of each file that a release has to include.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing_code: Vec<String>,
    /// The role that the request needs, if its token is missing or lacks that role.
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'static str>,
}

/// The error for one job in a bulk request.
#[derive(Clone, Debug, Serialize, JsonSchema)]
struct ItemProblem {
    /// The job's position in the request, starting at 0.
    index: usize,
    /// A human-readable description of the error.
    detail: String,
}

impl Problem {
    pub(super) fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Self {
        let mut detail = detail.into();
        detail.truncate(detail.floor_char_boundary(MAX_DETAIL));
        Self {
            r#type: "about:blank",
            title: status.canonical_reason().unwrap_or_default(),
            status: status.as_u16(),
            code,
            detail: detail.into(),
            hint: None,
            extensions: Box::default(),
            cause: None,
            retry_after: None,
        }
    }

    pub(super) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_request", detail)
    }

    pub(super) fn not_found(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "not_found", detail)
    }

    pub(super) fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "forbidden", detail)
    }

    pub(super) fn name_overlap(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, "name_overlap", detail)
    }

    pub(super) fn key_conflict() -> Self {
        let detail = "the `Idempotency-Key` was already used for a request with a different body";
        Self::new(StatusCode::CONFLICT, "key_conflict", detail).hint("use a new key for each request")
    }

    pub(super) fn too_large(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", detail)
    }

    /// A temporary failure. The client may retry after `seconds`.
    pub(super) fn unavailable(detail: impl Into<String>, seconds: u32) -> Self {
        let problem = Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", detail);
        Self { retry_after: Some(seconds), ..problem }
    }

    /// The request would exceed `max_pending` or `disk_reserve`. The client may retry after `seconds`.
    pub(super) fn too_many_requests(detail: impl Into<String>, seconds: u32) -> Self {
        let problem = Self::new(StatusCode::TOO_MANY_REQUESTS, "too_many_requests", detail);
        Self { retry_after: Some(seconds), ..problem }
    }

    /// The handler has panicked.
    pub(crate) fn aborted() -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", "the request was aborted; see the daemon's log")
    }

    /// Another process has held the database's lock for longer than the request's `lock_timeout`.
    pub(super) fn database_locked() -> Self {
        let problem = Self::unavailable("a connection, possibly your own, holds SQLite's write lock", 1);
        Self { code: "database_locked", ..problem }
            .hint("commit or roll back your transaction first, or insert a job or signal in that transaction")
    }

    /// Sets the `types` member of the response, which lists the job types in a claim that were refused.
    pub(super) fn about_types(mut self, types: Vec<String>) -> Self {
        self.extensions.types = types;
        self
    }

    pub(super) fn is_forbidden(&self) -> bool {
        self.status == StatusCode::FORBIDDEN
    }

    pub(super) fn is_not_found(&self) -> bool {
        self.status == StatusCode::NOT_FOUND
    }

    /// Converts a problem with one job of a request. Fails if the problem concerns the whole request.
    pub(super) fn into_refusal(self) -> Result<JobRefusal, Self> {
        let statuses = [StatusCode::BAD_REQUEST, StatusCode::NOT_FOUND, StatusCode::CONFLICT];
        if !statuses.iter().any(|status| *status == self.status) {
            return Err(self);
        }
        Ok(JobRefusal { status: self.status, detail: self.detail.into(), hint: self.hint.map(Into::into) })
    }

    /// Sets the `missing_code` member of the response.
    pub(super) fn about_code(mut self, digests: &[Digest]) -> Self {
        self.extensions.missing_code = digests.iter().map(ToString::to_string).collect();
        self
    }

    pub(super) fn with_detail(self, mut detail: String) -> Self {
        detail.truncate(detail.floor_char_boundary(MAX_DETAIL));
        Self { detail: detail.into(), ..self }
    }

    /// Sets the `role` member of the response.
    pub(super) fn about_role(mut self, role: Role) -> Self {
        self.extensions.role = Some(role.as_str());
        self
    }

    pub(super) fn is_too_large(&self) -> bool {
        self.status == StatusCode::PAYLOAD_TOO_LARGE
    }

    pub(super) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into().into()), ..self }
    }
}

impl IntoResponse for Problem {
    fn into_response(mut self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let retry_after = self.retry_after;
        let cause = self.cause.take();
        let mut response = (status, Json(self)).into_response();
        if let Some(cause) = cause {
            response.extensions_mut().insert(*cause);
        }
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if let Some(seconds) = retry_after {
            headers.insert(RETRY_AFTER, seconds.into());
        }
        response
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let (status, code) = match failure.code() {
            Code::Usage => (StatusCode::BAD_REQUEST, "bad_request"),
            Code::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            Code::Conflict => (StatusCode::CONFLICT, "wrong_state"),
            _ => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        };
        Self { hint: failure.advice().map(Into::into), ..Self::new(status, code, failure.to_string()) }
    }
}

impl From<Refusal> for Problem {
    fn from(Refusal { code, failure }: Refusal) -> Self {
        Self { code, ..failure.into() }
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        let detail = error.to_string();
        let problem = match error {
            StoreError::Refused(_) => return Self::bad_request(detail),
            StoreError::Busy => Self::unavailable(detail, 1),
            StoreError::Unreachable(_) => Self::unavailable(detail, 5),
            StoreError::Full(_) => Self { code: "disk_full", ..Self::unavailable(detail, 30) },
            StoreError::ReadOnly(_) => Self::unavailable(detail, 30),
            StoreError::Gone(_)
            | StoreError::Corrupt(_)
            | StoreError::Rewound { .. }
            | StoreError::NoTable(_)
            | StoreError::Closed => Self::unavailable(detail, 10),
            StoreError::Failed(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", detail),
        };
        Self { cause: Some(Box::new(error)), ..problem }
    }
}

impl From<RequestError> for Problem {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Refused(failure) => failure.into(),
            RequestError::Store(error) => error.into(),
        }
    }
}

impl From<Interrupted> for Problem {
    fn from(error: Interrupted) -> Self {
        let so_far = error.to_string();
        let problem = Self::from(error.source);
        Self { detail: format!("{}; {so_far}", problem.detail).into(), ..problem }
    }
}

impl From<BulkError> for Problem {
    fn from(error: BulkError) -> Self {
        let detail = error.to_string();
        match error {
            BulkError::Denied(denial) => denial.into(),
            BulkError::Syntax(_) => Self::bad_request(detail),
            BulkError::TooMany(..) => Self::too_large(detail).hint("split the jobs into several requests"),
            BulkError::Invalid(errors) => {
                let errors = errors.into_iter().map(|(index, detail)| ItemProblem { index, detail }).collect();
                Self {
                    extensions: Box::new(Extensions { errors, ..Extensions::default() }),
                    ..Self::bad_request(detail)
                }
            }
        }
    }
}

impl From<JoinError> for Problem {
    fn from(_: JoinError) -> Self {
        Self::aborted()
    }
}
