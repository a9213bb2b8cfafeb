//! The rules of the queue as pure functions, shared by all backends. Nothing here reads a clock or does I/O.

pub mod crash;
pub mod dependency;
pub mod expiry;
pub mod key;
pub mod limits;
pub mod lost_together;
pub mod race;
pub mod replace;
pub mod rerun;
pub mod retry;
pub mod round_robin;
pub(crate) mod state;
pub mod stuck;
pub(crate) mod suspicion;
pub(crate) mod turns;
pub mod wait;
