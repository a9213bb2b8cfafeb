//! What the command line and the HTTP interface have in common: the objects of `docs/json.md`, the input that both accept, and
//! the errors that both report.
//!
//! - `job`, `status`, `types`, `plugins`, `schedules`, `pauses`, `daemons`: the queue as JSON objects, made of `words` and
//!   `instant`s.
//! - `parse`, `lookup`, `known_types`: what users type, with errors that say what was expected ([`Failure`]).
//! - `external`: whether programs outside the daemon ask for the jobs that are left to them.
//! - `new_job`, `edit`, `change`: what users do to jobs, checked and carried out.
//! - `why`: why a job doesn't run.
//! - `cell`, `when`: text and times for people.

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
