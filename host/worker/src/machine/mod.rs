//! The worker's decisions as pure state machines: an event and an instant go in, actions come out.
//!
//! Nothing here reads a clock, waits, or calls the store; `tests/e2e/tidy` enforces that. The loops in `pool` and
//! `maintenance` perform the actions, and `simulation` runs the machines against an in-memory store with a fake clock.

pub(crate) mod active_types;
pub(crate) mod clock_jump;
pub(crate) mod dispatch;
pub(crate) mod drain;
pub(crate) mod external_isolation;
pub(crate) mod health;
pub(crate) mod heartbeat;
pub(crate) mod hooks;
pub(crate) mod isolation;
pub(crate) mod leases;
pub(crate) mod log_limit;
pub(crate) mod prefetch;
pub(crate) mod retention;
pub(crate) mod schedule;
pub(crate) mod share;
pub(crate) mod shared_settings;
pub(crate) mod shutdown;
pub(crate) mod steps;
pub(crate) mod uncommitted;
