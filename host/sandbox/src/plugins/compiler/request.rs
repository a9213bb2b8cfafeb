//! The protocol between the daemon and a compiler process.
//!
//! The process reads the request from stdin as a line of JSON, followed by the component if it is to compile one. Its
//! stdout is a file, which holds the compiled code. To refuse a component, the process replaces that file's content
//! with a [`Refusal`] as JSON, and exits with [`REFUSED`].

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::budget::Budget;
use crate::load::compile::Rules;
use crate::plugins::cache::function_store::Functions;
use crate::{CodeSettings, LoadError};

/// The exit status of a compiler process that has written a [`Refusal`] to stdout.
pub(crate) const REFUSED: u8 = 5;

/// The maximum length of the request line, in bytes.
pub(crate) const MAX_REQUEST: u64 = 64 << 10;

/// The resource limits of a compiler process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompileLimits {
    /// Memory in bytes. Default 4 GiB. The compiled code may take at most an eighth of this.
    pub memory: u64,
    /// CPU time, rounded down to whole seconds. Default 10 minutes.
    pub cpu_time: Duration,
}

impl Default for CompileLimits {
    fn default() -> Self {
        Self { memory: 4 << 30, cpu_time: Duration::from_secs(600) }
    }
}

/// The line of JSON that precedes the component on a compiler process's stdin.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CompileRequest {
    pub(crate) settings: CodeSettings,
    pub(crate) limits: CompileLimits,
    pub(crate) budget: Budget,
    pub(crate) task: Task,
}

/// What a compiler process does.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Task {
    /// Compiles the component that follows the request.
    Compile {
        /// The size of the component in bytes.
        len: u64,
        rules: Rules,
        /// The functions of earlier compilations. `None` if the component is small or there is no cache.
        functions: Option<Functions>,
    },
    /// Loads the code that an earlier process wrote, to find out how much memory that would cost the daemon, and writes
    /// the number of bytes to stderr. This needs a new process, because a compiler would reuse the memory that it has
    /// freed.
    Measure,
}

/// Why a component can't be compiled.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Refusal {
    /// The compiled code exceeds its budget, for this reason.
    OverBudget(String),
    Invalid(LoadError),
}
