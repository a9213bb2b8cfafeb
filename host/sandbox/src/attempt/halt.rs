//! Why the host has decided to end a running guest.

use std::sync::Arc;
use std::time::Instant;

use thiserror::Error;
use tokio::task::unconstrained;

use crate::attempt_handle::AttemptHandle;
use crate::limits::memory::HostMemoryExceeded;
use crate::limits::stacks::TooManyStacks;
use crate::output::Output;

/// An error that ends an attempt from outside the guest: its time ran out, or its `AttemptHandle` was told to stop it.
#[derive(Clone, Copy, Debug, Error)]
pub(crate) enum Interrupt {
    #[error("the time limit was reached")]
    Deadline,
    #[error("the attempt was stopped")]
    Stopped,
}

/// The name of a host call that can wait, such as `wasi:io/poll#poll`, or of its interface. It is attached as error
/// context to an [`Interrupt`] that ends the call.
#[derive(Clone, Copy, Debug, Error)]
#[error("{0}")]
pub(crate) struct HostCall(pub(crate) &'static str);

/// A host call that ends at the attempt's time limit by trapping, so that the timeout has a backtrace.
///
/// Any other call is ended by dropping the attempt's future, and wasmtime then discards the guest's stack.
pub(crate) struct BlockingCall {
    pub(super) name: HostCall,
    pub(super) output: Arc<Output>,
    pub(super) deadline: Instant,
}

impl BlockingCall {
    pub(crate) async fn run<T>(self, work: impl Future<Output = T>) -> wasmtime::Result<T> {
        let ended = until(self.deadline, self.output.handle(), work).await;
        ended.map_err(|interrupt| wasmtime::Error::from(interrupt).context(self.name))
    }
}

/// Why a running guest must end, as found by a checkpoint: the check of its limits at every epoch tick and before every
/// host call.
#[derive(Clone, Copy)]
pub(super) enum Halt {
    Interrupt(Interrupt),
    Memory(HostMemoryExceeded),
    Stacks(TooManyStacks),
}

impl Halt {
    pub(super) fn error(self) -> wasmtime::Error {
        match self {
            Self::Interrupt(interrupt) => interrupt.into(),
            Self::Memory(exceeded) => exceeded.into(),
            Self::Stacks(exceeded) => exceeded.into(),
        }
    }

    /// Returns the error that ends a halted attempt, whatever the guest's `result` was.
    ///
    /// A guest can finish despite a failed checkpoint, because compiled code ignores some errors. The failed host call
    /// didn't do its work, so the guest's result can't be trusted. If `result` already is the halt's error, that error
    /// is kept, because it has a backtrace.
    pub(super) fn overrule<T>(self, result: wasmtime::Result<T>) -> wasmtime::Error {
        match result {
            Err(error) if error.is::<Interrupt>() || error.is::<HostMemoryExceeded>() => error,
            _ => self.error(),
        }
    }
}

/// Runs `work` until it ends, the deadline passes or the attempt is stopped. Pass a large future pinned, so that it
/// isn't copied into this one.
pub(crate) async fn until<T>(
    deadline: Instant,
    handle: &AttemptHandle,
    work: impl Future<Output = T>,
) -> Result<T, Interrupt> {
    // `work` may use up the task's cooperative budget in every poll, and tokio's timers would then never fire.
    tokio::select! {
        biased;
        done = work => Ok(done),
        () = unconstrained(handle.wait_for_stop()) => Err(Interrupt::Stopped),
        () = unconstrained(handle.wait_for_timeout(deadline)) => Err(Interrupt::Deadline),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::time::Duration;

    use tokio::task::coop::consume_budget;

    use super::*;

    #[tokio::test]
    async fn work_that_uses_up_every_budget_still_times_out() {
        let busy = async {
            let give_up = Instant::now() + jobq_harness::TIMEOUT;
            while Instant::now() < give_up {
                consume_budget().await;
            }
        };
        let deadline = Instant::now() + Duration::from_millis(1);
        assert_matches!(until(deadline, &AttemptHandle::default(), busy).await, Err(Interrupt::Deadline));
    }
}
