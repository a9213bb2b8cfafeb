//! Jobs that run in other processes, which claim them and report back through the daemon.

pub(crate) mod attempts;
pub(crate) mod claims;
pub(crate) mod continuation;
pub(crate) mod steps;
pub(crate) mod wait_queue;
mod waits;
pub(crate) mod workers;
