//! Per-worker lock files, which prove that a worker on this host has died and record which attempts it had started.

pub(crate) mod started;
pub(crate) mod worker_file;
pub(crate) mod workers;
