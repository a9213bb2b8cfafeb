//! Implements the [`Store`](crate::Store) traits once for both databases. Most methods ask the backend to run a
//! function from [`ops`](crate::ops) in a transaction.

mod admin;
pub(crate) mod backend;
mod deployments;
mod executor;
mod fleet;
mod inspector;
mod maintenance;
mod monitor;
mod producer;
mod scheduler;
mod tenants;
