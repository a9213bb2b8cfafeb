//! Log lines and tracing spans about jobs.

pub(crate) mod events;
pub(crate) mod headline;
pub(crate) mod spans;
