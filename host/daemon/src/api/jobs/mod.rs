//! Enqueuing, inspecting and changing jobs.

pub mod authorize;
pub mod bulk;
pub mod change;
pub mod dead_groups;
pub mod edit;
mod error_pattern;
pub mod job;
pub mod link;
pub mod lookup;
pub mod new_job;
pub mod recovery;
pub mod selection;
pub mod signal;
pub mod step;
pub mod waits;
pub mod why;
