//! Enqueuing, inspecting and changing jobs.

pub(crate) mod authorize;
pub mod automatic_key;
pub mod bulk;
pub mod change;
pub mod change_one;
pub mod counts;
pub mod dead_groups;
pub mod edit;
mod error_pattern;
pub mod filter;
pub mod job;
pub mod job_set;
pub mod link;
pub mod list;
pub mod lookup;
pub mod new_job;
pub mod operations;
pub(crate) mod recovery;
pub mod replay;
pub mod selection;
pub mod signal;
pub mod step;
pub mod waits;
pub mod watch;
pub mod why;
