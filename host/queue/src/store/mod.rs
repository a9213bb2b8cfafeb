//! The interface that every backend implements, as one trait per kind of caller.

pub(crate) mod admin;
pub(crate) mod deployments;
pub(crate) mod error;
pub(crate) mod executor;
pub(crate) mod fleet;
pub(crate) mod inspector;
pub(crate) mod long_poll;
pub(crate) mod maintenance;
pub(crate) mod manual_clock;
pub(crate) mod monitor;
pub(crate) mod options;
pub(crate) mod producer;
pub(crate) mod results;
pub(crate) mod scheduler;
pub(crate) mod tenants;

use async_trait::async_trait;

use crate::{Admin, Deployments, Executor, Fleet, Inspector, Maintenance, Monitor, Producer, Scheduler, Tenants};

/// A durable job queue.
///
/// The methods are on the supertraits. They can be called on a `dyn Store` directly; for a concrete backend, import the
/// [`prelude`](crate::prelude). A function that needs only one of the traits should take that one.
///
/// Every backend guarantees the following:
///
/// - A write returns only after its transaction is as durable as configured.
/// - Callers pass durations, which the backend turns into timestamps with its own clock.
/// - Text is returned byte for byte.
#[async_trait]
pub trait Store:
    Producer + Executor + Inspector + Monitor + Admin + Scheduler + Maintenance + Fleet + Deployments + Tenants
{
    /// Finishes pending calls and closes the database. Later calls fail.
    async fn close(&self);
}
