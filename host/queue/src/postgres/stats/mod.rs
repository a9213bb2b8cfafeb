//! Counts and activity, maintained incrementally where a scan would be slow.

pub(crate) mod activity;
pub(crate) mod completed;
pub(crate) mod health;
pub(crate) mod upkeep;
mod usage;
