//! Why WebAssembly can't be set up.

use std::io;

use thiserror::Error;

/// Why an engine can't be created.
#[derive(Debug, Error)]
pub enum EngineError {
    /// The thread that interrupts guests can't be started.
    #[error("cannot start the thread that interrupts handlers: {0}")]
    Ticker(#[source] io::Error),
    /// WebAssembly can't run on this machine.
    #[error("cannot set up WebAssembly: {0}")]
    Setup(String),
}
