//! Limits how many commands keep waiting for a lock.
//!
//! A waiting command ties up resources of its caller, such as one of the HTTP server's permits, and an application can
//! hold a lock indefinitely. But daemons also block each other for a moment when they write to the same jobs, and a
//! burst of such commands should succeed. So commands beyond the limit fail only once the others have stopped finishing.

use std::cell::Cell;

use tokio::sync::{Semaphore, SemaphorePermit};

/// The maximum number of commands that keep waiting for a lock that isn't released.
const MAX_BLOCKED: usize = 32;

/// Commands without a permit fail once this many tries have been blocked and no permit has become free. That takes
/// about two seconds. Tries are counted instead of time, so that a slow machine isn't mistaken for a held lock.
const MAX_STALLED_TRIES: u32 = 500;

/// The commands that are waiting to try again for a lock.
pub(super) struct BlockedCommands {
    permits: Semaphore,
    /// How many tries of any command have been blocked since a permit was last acquired.
    stalled_tries: Cell<u32>,
}

impl BlockedCommands {
    pub(super) fn new() -> Self {
        Self { permits: Semaphore::new(MAX_BLOCKED), stalled_tries: Cell::new(0) }
    }

    /// Records that a command was blocked, and returns whether it may try again.
    ///
    /// `permit` belongs to the command and starts as `None`. It is set as soon as a permit is free.
    pub(super) fn may_retry<'a>(&'a self, permit: &mut Option<SemaphorePermit<'a>>) -> bool {
        self.stalled_tries.update(|tries| tries.saturating_add(1));
        if permit.is_some() {
            return true;
        }
        if let Ok(acquired) = self.permits.try_acquire() {
            *permit = Some(acquired);
            self.stalled_tries.set(0);
            return true;
        }
        self.stalled_tries.get() <= MAX_STALLED_TRIES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Blocks as many commands as there are permits, and returns their permits.
    fn fill(blocked: &BlockedCommands) -> Vec<Option<SemaphorePermit<'_>>> {
        let mut permits = Vec::new();
        for _ in 0..MAX_BLOCKED {
            let mut permit = None;
            assert!(blocked.may_retry(&mut permit));
            permits.push(permit);
        }
        permits
    }

    /// Blocks a command as often as is allowed while no other command finishes.
    fn stall<'a>(blocked: &'a BlockedCommands, permit: &mut Option<SemaphorePermit<'a>>) {
        for _ in 0..MAX_STALLED_TRIES {
            assert!(blocked.may_retry(permit));
        }
    }

    #[test]
    fn only_commands_beyond_the_limit_fail_once_no_other_finishes() {
        let blocked = BlockedCommands::new();
        let mut permits = fill(&blocked);
        stall(&blocked, &mut permits[0]);
        assert!(!blocked.may_retry(&mut None));
        assert!(blocked.may_retry(&mut permits[0]));
    }

    #[test]
    fn a_command_that_finishes_lets_the_others_keep_trying() {
        let blocked = BlockedCommands::new();
        let mut permits = fill(&blocked);
        stall(&blocked, &mut None);
        permits.pop();
        let mut next = None;
        assert!(blocked.may_retry(&mut next));
        assert!(next.is_some());
        stall(&blocked, &mut None);
        assert!(!blocked.may_retry(&mut None));
    }
}
