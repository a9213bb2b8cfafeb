//! The memory limit of one instance: its memories and tables, and what the host holds on its behalf.

use bytesize::ByteSize;
use thiserror::Error;
use wasmtime::ResourceLimiter;

use super::Limits;
use super::host_shortage::is_shortage;
use super::parts::{CORE_INSTANCES, MEMORIES, TABLES};

/// The size of one table element, in bytes.
const ELEMENT: usize = size_of::<usize>();

/// The bytes of host memory that don't count against the limit, so that a guest at its limit can still use a few
/// streams.
const HOST_ALLOWANCE: usize = 4 << 20;

/// The error for a guest whose own memory, plus the host memory that its open handles use, exceeds its memory limit.
#[derive(Clone, Copy, Debug, Error)]
#[error(
    "it held {guest} and kept another {host} in open streams, tasks, listings and HTTP messages, more than `memory` \
     allows ({limit}); close them after use, or keep fewer open at once"
)]
pub(crate) struct HostMemoryExceeded {
    guest: ByteSize,
    host: ByteSize,
    limit: ByteSize,
}

/// The error for a typed export whose arguments or return value don't fit into its memory limit.
#[derive(Clone, Copy, Debug, Error)]
pub(crate) enum ValuesExceedMemory {
    #[error("its arguments")]
    Arguments,
    #[error("its return value")]
    Result,
}

/// Adds up the memory that a guest uses, and refuses growth beyond the limit.
///
/// A growth that this limiter allows stays counted even if it then fails. wasmtime 48 also reports failed growths that
/// it never asked the limiter about, so subtracting failures would let a guest lower its count. No upstream report is
/// known. Failures can be subtracted once wasmtime reports only the growths that it asked about.
#[derive(Debug)]
pub(crate) struct Memory {
    limit: usize,
    max_table_elements: usize,
    /// The bytes that count against `limit`.
    used: usize,
    /// The part of `used` that is host memory.
    in_host: usize,
    /// The part of `used` that the arguments of a typed export take in the host.
    arguments: usize,
    /// The bytes reserved for a typed export's result, once it may have returned.
    reserved: Option<usize>,
    peak: usize,
    refused: Option<Refused>,
    /// The error from the first growth that was within the limit, but that the operating system refused.
    refused_by_host: Option<String>,
    /// Whether a refused growth of a memory traps, instead of being reported to the guest.
    is_refusal_fatal: bool,
}

/// The first growth that a limit refused, kept to explain a later trap.
#[derive(Clone, Copy, Debug)]
enum Refused {
    Bytes { used: usize, wanted: usize, arguments: usize },
    Table { elements: usize },
}

impl Memory {
    pub(crate) fn new(limits: &Limits) -> Self {
        let limit = limits.memory;
        let max_table_elements = limits.max_table_elements;
        Self {
            limit,
            max_table_elements,
            used: 0,
            in_host: 0,
            arguments: 0,
            reserved: None,
            peak: 0,
            refused: None,
            refused_by_host: None,
            is_refusal_fatal: false,
        }
    }

    /// Starts to measure the next attempt of the instance.
    pub(crate) fn start_attempt(&mut self) {
        self.peak = self.used;
        self.refused = None;
        self.refused_by_host = None;
    }

    /// Makes the guest trap when it reaches the limit. An interpreter would turn the refusal into an exception, and a
    /// script that catches all errors could then complete with a part of its work missing.
    pub(crate) fn trap_on_refusal(&mut self) {
        self.is_refusal_fatal = true;
    }

    /// Sets how much host memory the guest's handles use. Fails if that takes the guest over its limit.
    pub(crate) fn set_host_bytes(&mut self, bytes: usize) -> Result<(), HostMemoryExceeded> {
        let guest = self.used - self.in_host;
        self.in_host = bytes.saturating_sub(HOST_ALLOWANCE);
        self.used = guest + self.in_host;
        self.peak = self.peak.max(self.used);
        if self.used > self.limit {
            return Err(HostMemoryExceeded {
                guest: ByteSize::b(guest as u64),
                host: ByteSize::b(bytes as u64),
                limit: ByteSize::b(self.limit as u64),
            });
        }
        Ok(())
    }

    /// Returns the bytes that the host may take for a typed export's values. The allowance lets a guest at its limit
    /// return a small result.
    pub(crate) fn room(&self) -> usize {
        self.limit.saturating_sub(self.used) + HOST_ALLOWANCE
    }

    /// Sets how much host memory the arguments of a typed export use. They must fit into its [`room`](Self::room).
    pub(crate) fn set_argument_bytes(&mut self, bytes: usize) {
        self.used -= self.arguments;
        self.arguments = bytes.saturating_sub(HOST_ALLOWANCE);
        self.used += self.arguments;
        self.peak = self.peak.max(self.used);
    }

    /// Reserves `1 / parts` of the free memory, unless some is already reserved, and returns the result's maximum size.
    /// The guest's clean-up can always grow a little.
    pub(crate) fn reserve_for_result(&mut self, parts: usize) -> usize {
        *self.reserved.get_or_insert(self.limit.saturating_sub(self.used) / parts) + HOST_ALLOWANCE
    }

    pub(crate) fn release_reserve(&mut self) {
        self.reserved = None;
    }

    /// Updates the peak for a typed export's result, which takes `bytes` of the [`room`](Self::room). The result fitted
    /// when it was copied, so this fails only if the guest has since grown its memory while cleaning up.
    pub(crate) fn count_result(&mut self, bytes: usize) -> Result<(), ValuesExceedMemory> {
        if bytes > self.room() {
            return Err(ValuesExceedMemory::Result);
        }
        self.peak = self.peak.max(self.used + bytes.saturating_sub(HOST_ALLOWANCE));
        Ok(())
    }

    /// Returns the bytes that count against the limit now.
    pub(crate) fn used(&self) -> usize {
        self.used
    }

    /// Returns the most bytes that the guest used at once in this attempt.
    pub(crate) fn peak(&self) -> u64 {
        self.peak as u64
    }

    pub(crate) fn has_refused(&self) -> bool {
        self.refused.is_some()
    }

    /// Returns why a limit refused an allocation, if one did. `place` says where to raise the limit.
    pub(crate) fn refusal(&self, place: &str) -> Option<String> {
        Some(match self.refused? {
            Refused::Bytes { used, wanted, arguments } => {
                let limit = ByteSize::b(self.limit as u64);
                let used = ByteSize::b(used as u64);
                let wanted = ByteSize::b(wanted as u64);
                let mut refusal =
                    format!("it held {used} of its memory limit of {limit} and asked for {wanted} more (`memory`)");
                if arguments > 0 {
                    refusal += &format!("; the host held {} of that for its arguments", ByteSize::b(arguments as u64));
                }
                refusal
            }
            Refused::Table { elements } => format!(
                "it asked for a table of {elements} elements, more than the limit of {}; {}",
                self.max_table_elements,
                table_remedy(elements as u64, place)
            ),
        })
    }

    /// Returns the operating system's error, if it refused a growth that was within the limit.
    pub(crate) fn host_refusal(&self) -> Option<&str> {
        self.refused_by_host.as_deref()
    }

    fn record_failure(&mut self, error: &wasmtime::Error) {
        if is_shortage(error.as_ref()) {
            self.refused_by_host.get_or_insert_with(|| format!("{error:#}"));
        }
    }

    fn grow(&mut self, by: usize) -> bool {
        let total = self.used.saturating_add(by);
        let reserved = self.reserved.unwrap_or(0).saturating_sub(HOST_ALLOWANCE);
        if total > self.limit.saturating_sub(reserved) {
            self.refused.get_or_insert(Refused::Bytes { used: self.used, wanted: by, arguments: self.arguments });
            return false;
        }
        self.used = total;
        self.peak = self.peak.max(total);
        true
    }
}

/// Refusing a growth normally doesn't trap the guest: `memory.grow` returns -1, and `malloc` returns null.
impl ResourceLimiter for Memory {
    fn memory_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> wasmtime::Result<bool> {
        let is_allowed = fits(desired, maximum) && self.grow(desired.saturating_sub(current));
        wasmtime::ensure!(is_allowed || !self.is_refusal_fatal, "a script can't continue after a failed allocation");
        Ok(is_allowed)
    }

    fn table_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> wasmtime::Result<bool> {
        // `maximum` is the table size that the guest declared as its maximum, or the limit of wasmtime's pooling
        // allocator if that is smaller. If `maximum` is below `max_table_elements`, raising that setting wouldn't help,
        // so the refusal isn't blamed on the setting.
        if desired > self.max_table_elements && fits(self.max_table_elements, maximum) {
            self.refused.get_or_insert(Refused::Table { elements: desired });
            return Ok(false);
        }
        Ok(fits(desired, maximum) && self.grow(desired.saturating_sub(current).saturating_mul(ELEMENT)))
    }

    fn memory_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        self.record_failure(&error);
        Ok(())
    }

    fn table_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        self.record_failure(&error);
        Ok(())
    }

    fn instances(&self) -> usize {
        CORE_INSTANCES as usize
    }

    fn tables(&self) -> usize {
        TABLES as usize
    }

    fn memories(&self) -> usize {
        MEMORIES as usize
    }
}

/// Returns advice on how to allow a WebAssembly table with this many `elements`. `place` says where in the
/// configuration the setting belongs.
pub(crate) fn table_remedy(elements: u64, place: &str) -> String {
    let max = Limits::MAX_TABLE_ELEMENTS;
    if elements > max {
        format!("`max_table_elements` can be at most {max}")
    } else {
        format!("add `max_table_elements = {elements}` {place}")
    }
}

/// Whether the size `desired` is within the `maximum` that wasmtime reports for a memory or table, if it has one.
fn fits(desired: usize, maximum: Option<usize>) -> bool {
    maximum.is_none_or(|maximum| desired <= maximum)
}
