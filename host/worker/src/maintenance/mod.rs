//! The background loops of a pool, one per file.

pub(crate) mod cleaner;
pub(crate) mod daemon_status;
pub(crate) mod heartbeat;
pub(crate) mod hooks;
pub(crate) mod oldest_due;
pub(crate) mod reaper;
pub(crate) mod repeated_error;
pub(crate) mod requests;
pub(crate) mod scheduler;
pub(crate) mod shared_settings;
mod unserved;
pub(crate) mod versions;
pub(crate) mod writes;
