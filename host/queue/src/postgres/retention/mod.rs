//! Deletes jobs and everything that belongs to them.

pub(crate) mod delete;
pub(crate) mod prune;
