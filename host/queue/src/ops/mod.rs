//! The operations of the queue, each written once for both databases.
//!
//! An operation is a function that takes a [`Tx`](crate::sql::Tx), defined next to its SQL. It reads rows, lets
//! [`policy`](crate::policy) decide, and writes the result. It may run more than once, after a rollback.
//!
//! The backends keep what depends on how a database works: how a claim reads and leases rows, how rows are deleted,
//! and the activity counters.

pub(crate) mod dispatch;
pub(crate) mod fleet;
pub(crate) mod indexes;
pub(crate) mod lifecycle;
pub(crate) mod locks;
pub(crate) mod query;
pub(crate) mod retention;
pub(crate) mod set_aside;
pub(crate) mod tenants;
