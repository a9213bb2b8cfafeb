//! Implements the [`Store`](crate::Store) traits once for both databases, by sending [`ops`](crate::ops) to a backend.

mod admin;
pub(crate) mod backend;
mod executor;
mod fleet;
mod inspector;
mod maintenance;
mod monitor;
mod producer;
mod scheduler;
