//! Accepts TCP and TLS connections.

pub(crate) mod connections;
mod file_access;
pub(crate) mod peer;
pub(crate) mod slots;
pub(crate) mod tls;
