//! Turns the API's error responses into messages and exit codes.

use hyper::StatusCode;
use jobq_daemon::api::jobs::selection::JobRefusal;
use serde::Deserialize;
use thiserror::Error;

use jobq_daemon::api::{Code, Failure};

/// An error response of the API.
#[derive(Debug, Deserialize, Error)]
#[error("{detail}")]
pub(crate) struct Refusal {
    status: u16,
    detail: String,
    hint: Option<String>,
    /// The role that the request needs, if the token is missing or lacks it.
    role: Option<String>,
    /// The SHA-256 of each file that a release has to include.
    #[serde(default)]
    pub(crate) missing_code: Vec<String>,
    /// The invalid jobs of a bulk request.
    #[serde(default)]
    pub(crate) errors: Vec<InvalidJob>,
}

/// Why one job of a bulk request is invalid.
#[derive(Debug, Deserialize)]
pub(crate) struct InvalidJob {
    /// Its position in the request, starting at 0.
    pub(crate) index: usize,
    pub(crate) detail: String,
}

impl Refusal {
    /// Returns the refusal that caused `error`, if any.
    pub(crate) fn behind(error: &anyhow::Error) -> Option<&Self> {
        error.downcast_ref()
    }

    pub(crate) fn exit_code(&self) -> Code {
        exit_code(self.status)
    }

    /// Returns what the user can do.
    pub(crate) fn advice(&self) -> Option<String> {
        match &self.role {
            Some(role) if self.status == StatusCode::UNAUTHORIZED => {
                Some(format!("set JOBQ_TOKEN to a token with the role `{role}`"))
            }
            _ => self.hint.clone(),
        }
    }
}

/// Converts the refusal of one job among several.
pub(crate) fn job_failure(refusal: &JobRefusal) -> Failure {
    let failure = Failure::new(exit_code(refusal.status), &refusal.detail);
    match &refusal.hint {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}

fn exit_code(status: u16) -> Code {
    match StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR) {
        StatusCode::NOT_FOUND => Code::NotFound,
        StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED | StatusCode::TOO_MANY_REQUESTS => Code::Conflict,
        StatusCode::UNPROCESSABLE_ENTITY => Code::Problems,
        status if status.is_client_error() => Code::Usage,
        _ => Code::Unexpected,
    }
}
