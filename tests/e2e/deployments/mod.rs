//! Handlers that are deployed over HTTP, within a ceiling.

mod ceiling;
mod command;
mod deadlines;
mod fleet;
mod idle;
mod interrupted;
mod lost_responses;
mod payloads;
mod releases;
pub(crate) mod retention;
mod schedules;
mod secrets;
pub(crate) mod support;
mod usage;
mod variables;
mod versions;
mod whole_project;
