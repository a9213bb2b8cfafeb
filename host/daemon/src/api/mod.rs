//! The requests, responses and errors of the HTTP API.
//!
//! The handlers validate input and build responses here, and the command line uses the same types as a client. Start
//! with [`jobs::new_job`] for a request and [`jobs::job`] for a response. User errors are reported as a [`Failure`].
//! The JSON formats are documented in `docs/reference/json.md`.

pub(crate) mod addition;
pub mod deployments;
mod failure;
pub mod fleet;
pub mod format;
pub mod jobs;
pub mod new_schedule;
pub mod recent;
pub mod releases;
pub mod schedules;
pub mod status;
pub mod token;

pub use self::failure::{Code, Failure, RequestError};
