//! Errors that stop a benchmark or invalidate its results.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// An error that the user can act on. All others are passed on as they are.
#[derive(Debug, Error)]
pub(super) enum BenchError {
    /// A signal asked to stop.
    #[error("interrupted: nothing was measured")]
    Interrupted,
    /// The temporary directory can't be created.
    #[error("cannot create a directory in `{}`: {source}", dir.display())]
    NoWorkspace {
        /// Where the temporary directory should be.
        dir: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// The plugin can't be loaded.
    #[error("the plugin for `{job_type}` does not load: {reason}")]
    BrokenPlugin {
        /// Its type.
        job_type: String,
        /// Why.
        reason: String,
    },
    /// The handler doesn't complete its payload. Thousands of such jobs would measure nothing.
    #[error("the handler of `{job_type}` does not complete this payload: {reason}")]
    FailingHandler {
        /// Its type.
        job_type: String,
        /// How it ended.
        reason: String,
    },
    /// A wait timed out.
    #[error("{0}")]
    Stalled(String),
    /// A job is missing, or was not done exactly once.
    #[error("not every job was done exactly once, so the results are invalid: {0}")]
    NotDeliveredOnce(String),
}
