//! Job lookups, lists and searches.

pub(crate) mod bulk_select;
pub(crate) mod find;
pub(crate) mod list;
pub(crate) mod search;
pub(crate) mod tag_indexes;
