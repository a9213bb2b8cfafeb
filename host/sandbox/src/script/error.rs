//! Why a script can't be loaded.

use std::time::Duration;

use bytesize::ByteSize;
use thiserror::Error;

/// Why a script isn't a handler that this host can run.
#[derive(Clone, Debug, Error)]
pub enum ScriptError {
    /// The file has nothing but white space.
    #[error("the file is empty")]
    Empty,
    /// The script's job type sets `export`, which only a component supports.
    #[error(transparent)]
    Export(crate::ExportError),
    /// The engine found a mistake in the script. The message names the file and the line.
    #[error("{0}")]
    Invalid(String),
    /// Loading the script reached its time limit.
    #[error(
        "loading it takes more than {} of CPU time; move slow work from its top-level code into `handle`{frames}",
        jobq_duration::format(*.limit)
    )]
    TooSlow {
        /// The time limit.
        limit: Duration,
        /// Where the script was, with a line break in front of each frame.
        frames: String,
    },
    /// Loading the script reached its memory limit.
    #[error(
        "loading it needs more memory than any job type may have ({}); raise `memory` in jobq.toml, and restart the \
         daemon{frames}",
        ByteSize::b(*.limit as u64)
    )]
    OutOfMemory {
        /// The largest memory limit of any job type, in bytes.
        limit: usize,
        /// Where the script was, with a line break in front of each frame.
        frames: String,
    },
    /// The compiled script takes more than this many bytes.
    #[error(
        "it compiles to more than {}, which is the limit for a file of its size; remove code or data from it",
        ByteSize::b(*.0 as u64)
    )]
    TooLarge(usize),
    /// The engine trapped.
    #[error("the engine trapped while loading it: {0}")]
    Trapped(String),
    /// The engine itself can't be compiled or linked.
    #[error("the {language} engine does not load: {reason}")]
    NoEngine {
        /// The name of the script's language.
        language: &'static str,
        /// Why the engine doesn't load.
        reason: String,
    },
    /// The load was stopped, because its result is no longer needed.
    #[error("loading it was stopped")]
    Stopped,
}
