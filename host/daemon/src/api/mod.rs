//! The requests, JSON objects and errors that the command line and the HTTP API share.
//!
//! Both validate input and build responses here, so they behave the same. Start with [`jobs::new_job`] for a request
//! and [`jobs::job`] for a response. User errors are reported as a [`Failure`]. The JSON formats are documented in
//! `docs/reference/json.md`.

pub mod addition;
pub mod deployments;
mod failure;
pub mod fleet;
pub mod format;
pub mod jobs;
pub mod new_schedule;
pub mod schedules;
pub mod status;
pub mod token;

pub use self::failure::{Code, Failure, RequestError};
