//! Connections, transactions, column decoding and errors.

pub(crate) mod deletions;
pub(crate) mod error;
pub(crate) mod lock_wait;
pub(crate) mod open;
pub(crate) mod session;
mod statement;
pub(crate) mod tag_indexes;
pub(crate) mod tx;
