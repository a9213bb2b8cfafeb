//! Finds, lists and counts jobs.

pub(crate) mod counts;
pub(crate) mod find;
pub(crate) mod job_row;
pub(crate) mod list;
pub(crate) mod origins;
mod positions;
mod search;
pub(crate) mod select;
pub(crate) mod usage;
pub(crate) mod waiting;
