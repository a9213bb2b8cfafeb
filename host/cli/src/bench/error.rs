//! Errors that stop a benchmark or invalidate its results.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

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
