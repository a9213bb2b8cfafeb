//! The requests, JSON objects and errors that the command line and the HTTP API share.
//!
//! Both validate input and build responses here, so they behave the same. Start with [`new_job`] for a request and
//! [`job`] for a response. User errors are reported as a [`Failure`]. The JSON formats are documented in
//! `docs/json.md`.

pub mod cell;
pub mod change;
pub mod daemons;
pub mod dead_groups;
pub mod edit;
pub mod external;
mod failure;
pub(crate) mod instant;
pub mod job;
pub mod known_types;
pub mod log_reader;
pub mod lookup;
pub mod new_job;
pub mod parse;
pub mod pauses;
pub mod plugins;
pub mod schedules;
pub mod status;
pub mod types;
pub mod when;
pub mod why;
pub mod words;

pub use self::failure::{Code, Failure, RequestError};
