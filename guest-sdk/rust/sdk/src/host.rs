//! The host of a handler: the real one in WebAssembly builds, a fake in native builds.
//!
//! The hosts are two types with the same methods, not implementations of a trait object. The linker can then drop the
//! imports that a handler never calls, so `jobq check` can report which ones it needs.

use std::time::Duration;

#[cfg(not(target_arch = "wasm32"))]
pub(crate) use crate::testing::{Body, Recorder as Host, start_tls, system_roots, wait_for_io};
#[cfg(target_arch = "wasm32")]
pub(crate) use crate::wasm::{Body, Imports as Host, start_tls, system_roots, wait_for_io};

/// One attempt of a job.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) id: String,
    pub(crate) job_type: String,
    pub(crate) payload: String,
    pub(crate) attempt: u32,
    pub(crate) max_attempts: u32,
}

/// Converts to milliseconds, rounding up so that a delay is never shorter than requested.
pub(crate) fn milliseconds(delay: Duration) -> u64 {
    let rest = u64::from(delay.subsec_nanos()).div_ceil(1_000_000);
    delay.as_secs().saturating_mul(1_000).saturating_add(rest)
}
