//! Errors that stop a benchmark or invalidate its results.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// An error that gets its own exit code or hint.
#[derive(Debug, Error)]
pub(super) enum BenchError {
    /// A signal asked to stop.
    #[error("interrupted: nothing was measured")]
    Interrupted,
    /// The temporary directory can't be created.
    #[error("cannot create a directory in `{}`: {source}", dir.display())]
    NoWorkspace { dir: PathBuf, source: io::Error },
    /// The plugin can't be loaded.
    #[error("the plugin for `{job_type}` does not load: {reason}")]
    BrokenPlugin { job_type: String, reason: String },
    /// The handler doesn't complete its payload. Running it anyway would only measure failures.
    #[error("the handler of `{job_type}` does not complete this payload: {reason}")]
    FailingHandler { job_type: String, reason: String },
    /// A wait timed out.
    #[error("{0}")]
    Stalled(String),
    /// A job is missing, or was not done exactly once.
    #[error("not every job was done exactly once, so the results are invalid: {0}")]
    NotDeliveredOnce(String),
}
