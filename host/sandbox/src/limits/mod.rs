//! The limits of one attempt.

pub(crate) mod disk;
pub(crate) mod file_threads;
pub(crate) mod host_shortage;
pub(crate) mod memory;
pub(crate) mod parts;
pub(crate) mod stacks;
pub(crate) mod write;

use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use self::disk::DiskReserve;
use crate::imports::files::path::MAX_LOOKUP_DESCRIPTORS;
use crate::sys;

/// The default of [`Limits::max_handles`].
const DEFAULT_HANDLES: usize = 1_000;

/// Besides the host's table of resources, wasmtime keeps a table of handles for the component. That table may have this
/// many times [`Limits::max_handles`] entries. It needs more room because it also holds the component's own resources
/// and borrows, such as the items of a poll list.
pub(crate) const COMPONENT_HANDLES_FACTOR: usize = 4;

/// jobq raises the process's soft limit on file descriptors to at most this value, which is Linux's default for
/// `fs.nr_open`.
const MAX_FDS: u64 = 1 << 20;

/// The highest limit on file descriptors that every version of macOS accepts.
const OPEN_MAX: u64 = 10_240;

/// The minimum number of handles per guest. A language runtime opens about a dozen when it starts.
const MIN_HANDLES: usize = 64;

/// File descriptors reserved for the host: its database, and the connections of its HTTP interface.
const RESERVED_FDS: u64 = 768;

/// Whether an engine counts fuel. Compiled code only runs on an engine with the same choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Metering {
    /// Fuel is metered. Budgets are deterministic, but CPU-bound guests take up to twice as long.
    Fuel,
    /// Only the time limit stops a guest.
    Time,
}

/// The limits of one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The wall-clock limit, including time spent waiting in the host. Default 30 s.
    pub timeout: Duration,
    /// The fuel limit, at about one unit per instruction. `None` disables metering. Default 1,000,000,000,000.
    pub fuel: Option<u64>,
    /// The maximum total bytes of all memories, tables and GC objects, plus what the host holds for the guest's handles
    /// beyond 4 MiB. Default 128 MiB.
    pub memory: usize,
    /// The maximum size of the result, in bytes. Default 1 MiB.
    pub max_result: usize,
    /// The maximum bytes of log lines, stdout and stderr to keep. The rest is dropped and counted. Default 256 KiB.
    pub max_log: usize,
    /// The maximum size of an HTTP response body, in bytes. A larger one is an error for the guest. Default 16 MiB.
    pub max_response: usize,
    /// The maximum bytes that the attempt's TCP connections may send and receive in total. Default 1 GiB.
    pub max_transfer: usize,
    /// The maximum bytes that the attempt may write to files, including those in `/tmp`. Each new or renamed file,
    /// directory or link counts as 4 KiB. Default 1 GiB.
    pub max_write: usize,
    /// The space that writes must leave free on the file systems of the writable grants and `/tmp`.
    pub disk_reserve: DiskReserve,
    /// The number of files, streams, timers and other host resources that the guest may have open. Default 1,000.
    ///
    /// The guest gets fewer if its share of the process's file descriptors is smaller.
    pub max_handles: usize,
    /// The maximum number of elements in each of the guest's tables. Default 1,000,000.
    pub max_table_elements: usize,
}

impl Limits {
    /// The highest useful [`max_table_elements`](Self::max_table_elements), which is also the limit in web browsers.
    pub const MAX_TABLE_ELEMENTS: u64 = 10_000_000;

    /// Returns the kind of engine that these limits need.
    pub const fn metering(&self) -> Metering {
        match self.fuel {
            Some(_) => Metering::Fuel,
            None => Metering::Time,
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(30),
            fuel: Some(1_000_000_000_000),
            memory: 128 << 20,
            max_result: 1 << 20,
            max_log: 256 << 10,
            max_response: 16 << 20,
            max_transfer: 1 << 30,
            max_write: 1 << 30,
            disk_reserve: DiskReserve::Auto,
            max_handles: DEFAULT_HANDLES,
            max_table_elements: 1_000_000,
        }
    }
}

/// Returns how many handles (files, streams, timers) each of `guests` concurrent guests may have open.
///
/// Each handle may be a file descriptor. If one guest used up the process's descriptors, the database and the other
/// guests would fail too. So this raises the soft limit as far as the system allows, and divides it among the guests.
pub(crate) fn handles_per_guest(guests: u32) -> usize {
    raise_fd_limit(OPEN_MAX);
    raise_fd_limit(MAX_FDS);
    let available = sys::fd_limit();

    let share = usize::try_from(available.saturating_sub(RESERVED_FDS) / u64::from(guests)).unwrap_or(usize::MAX);
    // Resolving a path briefly uses descriptors too, so part of each guest's share is kept back for that. Keep back
    // less if the guest would otherwise get fewer than `DEFAULT_HANDLES`.
    let without_lookups = share.saturating_sub(MAX_LOOKUP_DESCRIPTORS);
    without_lookups.max(share.clamp(MIN_HANDLES, DEFAULT_HANDLES))
}

/// Raises the soft limit on file descriptors to `wanted`, or to the hard limit if that is lower. If the system refuses,
/// the limit is unchanged.
fn raise_fd_limit(wanted: u64) {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let raised = maximum.unwrap_or(wanted).min(wanted);
    if current.is_some_and(|current| current < raised) {
        _ = setrlimit(Resource::Nofile, Rlimit { current: Some(raised), maximum });
    }
}
