//! Writes tables, JSON and log lines.

pub(crate) mod attempts;
mod escaped;
pub(crate) mod loading;
pub(crate) mod log;
pub(crate) mod output;
pub(crate) mod release;
pub(crate) mod render;
pub(crate) mod run;
pub(crate) mod terminal;
