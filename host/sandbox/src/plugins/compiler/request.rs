//! The protocol between the daemon and a compiler process.
//!
//! The process reads the request from stdin as a line of JSON, followed by the component. It writes the compiled code
//! to stdout, or writes a [`Refusal`] as JSON and exits with [`REFUSED`].

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::CodeSettings;

/// The exit status of a compiler process that has written a [`Refusal`] to stdout.
pub(crate) const REFUSED: u8 = 5;

/// The maximum length of the request line, in bytes.
pub(crate) const MAX_REQUEST: u64 = 64 << 10;

/// The resource limits of a compiler process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompileLimits {
    /// Memory in bytes. Default 4 GiB.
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
    /// Where to find the functions of earlier compilations. `None` if the component is small or there is no cache.
    pub(crate) functions: Option<Functions>,
    /// The size of the component in bytes.
    pub(crate) len: u64,
}

/// The location of the functions that earlier compilations have stored.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Functions {
    pub(crate) dir: PathBuf,
    /// The hash of the engine settings. Only functions that were compiled with the same settings are reused.
    pub(crate) settings: String,
}

/// Why a component can't be compiled.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Refusal {
    OutOfMemory,
    /// The file is a core module that can't be converted to a component.
    Unconvertible(String),
    Invalid {
        text: String,
        root_cause: String,
    },
}
