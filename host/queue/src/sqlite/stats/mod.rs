//! Counts and activity, maintained incrementally where a scan would be slow.

pub(crate) mod activity;
pub(crate) mod completed;
pub(crate) mod new_jobs;
pub(crate) mod upkeep;
mod usage;
