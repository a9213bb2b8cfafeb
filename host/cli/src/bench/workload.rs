//! The handler and payload of a benchmark: the built-in no-op or a plugin of the user.

use anyhow::Context as _;
use jobq_queue::{JobType, NewJob, Payload};
use jobq_sandbox::plugins::WASM;
use serde::Serialize;

/// A component whose handler returns at once (source: `tests/support/guests/wat/noop.wat`).
const NOOP: &[u8] = include_bytes!("../../embedded/bench/noop.wasm");

/// A handler and its payload.
#[derive(Clone, Debug)]
pub(crate) struct Workload {
    pub(crate) job_type: JobType,
    /// The extension of the plugin's file, without the dot.
    pub(crate) extension: &'static str,
    /// The content of the plugin's file.
    pub(crate) plugin: Vec<u8>,
    pub(crate) payload: Payload,
}

/// The fields that describe a workload in a report.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct WorkloadSummary {
    pub(crate) plugin: String,
    pub(crate) payload_bytes: usize,
}

/// Returns a JSON string that is `bytes` long, including its quotes. Fails if `bytes` is less than 2.
pub(crate) fn filler(bytes: usize) -> anyhow::Result<Payload> {
    Payload::parse(format!("\"{}\"", "x".repeat(bytes.saturating_sub(2))), bytes).context("a string is a payload")
}

impl Workload {
    /// The built-in no-op handler.
    pub(crate) fn noop(payload: Payload) -> anyhow::Result<Self> {
        Ok(Self { job_type: JobType::parse("noop")?, extension: WASM, plugin: NOOP.to_vec(), payload })
    }

    /// A job with one attempt, so that no retry hides a failure from the report.
    pub(crate) fn job(&self) -> NewJob {
        NewJob { max_attempts: Some(1), ..NewJob::new(self.job_type.clone(), self.payload.clone()) }
    }

    pub(super) fn summary(&self) -> WorkloadSummary {
        WorkloadSummary { plugin: self.job_type.to_string(), payload_bytes: self.payload.as_str().len() }
    }
}
