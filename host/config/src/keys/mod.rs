//! The keys of `jobq.toml`, one file per table or subject.

pub(super) mod ceiling;
mod command;
pub(crate) mod database;
pub(crate) mod defaults;
pub(crate) mod deployed;
pub(crate) mod grants;
pub(crate) mod hooks;
mod http_grants;
pub(crate) mod jobs;
pub(crate) mod limits;
pub(crate) mod plans;
pub(crate) mod schedules;
pub(crate) mod secrets;
pub(crate) mod server;
pub(crate) mod shared_grants;
mod sqlite_url;
pub(crate) mod tables;
