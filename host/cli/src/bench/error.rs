//! Errors that stop a benchmark or invalidate its results.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use crate::exit::{Code, Failure};

/// An error that gets its own exit code or hint.
#[derive(Debug, Error)]
pub(super) enum BenchError {
    /// The process received SIGINT or SIGTERM.
    #[error("interrupted: nothing was measured")]
    Interrupted,
    #[error("cannot create a directory in `{}`: {source}", dir.display())]
    NoWorkspace { dir: PathBuf, source: io::Error },
    #[error("the plugin for `{job_type}` does not load: {reason}")]
    BrokenPlugin { job_type: String, reason: String },
    /// The handler didn't complete a test job with the benchmark's payload. Carrying on would only measure failures.
    #[error("the handler of `{job_type}` does not complete this payload: {reason}")]
    FailingHandler { job_type: String, reason: String },
    /// No attempt has ended for too long, although jobs remain.
    #[error("{0}")]
    Stalled(String),
    #[error("not every job was done exactly once, so the results are invalid: {0}")]
    NotDeliveredOnce(String),
}

/// Attaches an exit code and a hint to a [`BenchError`].
pub(crate) fn explain(error: anyhow::Error) -> anyhow::Error {
    match error.downcast::<BenchError>() {
        Ok(error) => failure(&error).into(),
        Err(other) => other,
    }
}

fn failure(error: &BenchError) -> Failure {
    let with = |code| Failure::new(code, error.to_string());
    match error {
        BenchError::Interrupted => with(Code::Interrupted),
        BenchError::NoWorkspace { .. } => with(Code::Usage).hint("choose an existing, writable directory with `--dir`"),
        BenchError::BrokenPlugin { .. } => with(Code::Problems),
        BenchError::FailingHandler { .. } => with(Code::Unexpected).hint("pass a different payload with `--payload`"),
        BenchError::Stalled(_) | BenchError::NotDeliveredOnce(_) => with(Code::Unexpected),
    }
}
