//! The data that a queue stores and returns. The main types are re-exported from the crate root.

pub(crate) mod attempt;
pub mod author;
pub(crate) mod claim;
pub(crate) mod daemon;
pub(crate) mod filter;
pub(crate) mod incident;
pub mod job;
pub(crate) mod lease;
pub(crate) mod lease_state;
pub(crate) mod log_line;
pub mod manual_change;
pub(crate) mod new_job;
pub mod page_size;
pub(crate) mod pause;
pub(crate) mod pushed_plugin;
pub(crate) mod request;
pub(crate) mod retention;
pub(crate) mod rules;
pub(crate) mod schedule;
pub(crate) mod search;
pub(crate) mod settings_report;
pub(crate) mod signal;
pub mod stats;
pub(crate) mod step;
pub(crate) mod value;
pub(crate) mod wait;
