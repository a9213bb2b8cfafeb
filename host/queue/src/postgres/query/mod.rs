//! Job lookups, lists and searches.

pub(crate) mod bulk_select;
pub(crate) mod by_state;
pub(crate) mod find;
pub(crate) mod history;
pub(crate) mod job_row;
pub(crate) mod list;
pub(crate) mod relatives;
pub(crate) mod search;
