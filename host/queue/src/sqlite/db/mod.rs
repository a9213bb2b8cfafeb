//! Connections, transactions, column decoding and errors.

pub(crate) mod error;
pub(crate) mod lock_wait;
pub(crate) mod open;
pub(crate) mod row;
pub(crate) mod session;
