//! Why the host has decided to end a running guest.

use thiserror::Error;

use crate::limits::memory::HostMemoryExceeded;

/// Why the host interrupted a guest.
#[derive(Clone, Copy, Debug, Error)]
pub(crate) enum Interrupt {
    #[error("the time limit was reached")]
    Deadline,
    #[error("the attempt was stopped")]
    Stopped,
}

#[derive(Clone, Copy)]
pub(super) enum Halt {
    Interrupt(Interrupt),
    Memory(HostMemoryExceeded),
}

impl Halt {
    pub(super) fn error(self) -> wasmtime::Error {
        match self {
            Self::Interrupt(interrupt) => interrupt.into(),
            Self::Memory(exceeded) => exceeded.into(),
        }
    }

    /// Replaces the result of a guest that ended by itself before the error reached it. The call that failed didn't do
    /// its work, so that result can't be trusted.
    pub(super) fn overrule<T>(self, result: wasmtime::Result<T>) -> wasmtime::Error {
        match result {
            Err(error) if error.is::<Interrupt>() || error.is::<HostMemoryExceeded>() => error,
            _ => self.error(),
        }
    }
}
