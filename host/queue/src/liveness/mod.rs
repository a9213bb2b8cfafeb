//! Detects workers on this host that have died, so that their jobs needn't wait for their leases to expire.
//!
//! Each worker holds a lock on a *worker file* for as long as it lives. It also writes a *start note* to that file for
//! each attempt that it starts. A worker leases some jobs ahead of time, and the notes tell those jobs apart from the
//! ones that really ran.

pub(crate) mod started;
pub(crate) mod worker_file;
pub(crate) mod workers;
