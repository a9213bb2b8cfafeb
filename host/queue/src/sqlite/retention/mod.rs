//! Deletes jobs and everything that belongs to them.

pub(crate) mod foreign_keys;
pub(crate) mod orphans;
pub(crate) mod prune;
pub(crate) mod vacuum;
