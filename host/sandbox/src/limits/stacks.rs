//! Limits the native stacks of one instance, so that it can't take those of another.
//!
//! wasmtime gives each blocked task of a guest its own stack, from a pool that all guests share, and has no limit per
//! store. Every such stack holds a call into the guest that hasn't returned, so the host counts those calls.

use thiserror::Error;

/// The bytes of native stack that a guest's frames may use. An interpreter needs several hundred bytes for each call in
/// its script, and JavaScript libraries expect to recurse several thousand calls deep.
pub(crate) const GUEST_STACK: usize = 4 << 20;

/// The most calls into one guest that can be in progress. A component blocks in one call at a time, so this allows four
/// nested components to block at once. The host needs one more call to pass values to them.
const MAX_CALLS: u32 = 5;

/// The calls that don't count against `memory`. Every guest needs two: its export, and its allocator during an import.
const FREE_CALLS: u32 = 2;

/// The most stacks that a guest can hold: one for each call in progress, and one for the call that is refused.
pub(crate) const STACKS_PER_GUEST: u32 = MAX_CALLS + 1;

/// The error for a guest that needs more than its share of the stacks.
#[derive(Clone, Copy, Debug, Error)]
#[error(
    "it had more than {MAX_CALLS} calls in progress in its nested components, each of which needs a stack; reduce \
     the number of nested components that block"
)]
pub(crate) struct TooManyStacks;

/// Counts the calls into a guest that haven't returned.
#[derive(Default)]
pub(crate) struct Stacks {
    calls: u32,
    peak: u32,
}

impl Stacks {
    pub(crate) fn enter(&mut self) -> Result<(), TooManyStacks> {
        if self.calls == MAX_CALLS {
            return Err(TooManyStacks);
        }
        self.calls += 1;
        self.peak = self.peak.max(self.calls);
        Ok(())
    }

    /// Returns whether no call into the guest is in progress.
    pub(crate) fn is_empty(&self) -> bool {
        self.calls == 0
    }

    pub(crate) fn leave(&mut self) {
        self.calls = self.calls.saturating_sub(1);
    }

    /// Returns the bytes that count against `memory`. The stacks are assumed to be full.
    pub(crate) fn held_bytes(&self) -> usize {
        self.peak.saturating_sub(FREE_CALLS) as usize * GUEST_STACK
    }
}
