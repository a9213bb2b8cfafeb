//! PostgreSQL's statements for claims, and for completing many jobs at once.

pub(crate) mod claim;
pub(crate) mod complete;
mod lease;
mod scan;
