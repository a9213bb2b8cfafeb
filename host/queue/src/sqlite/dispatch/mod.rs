//! SQLite's statements for claims.

pub(crate) mod claim;
mod scan;
