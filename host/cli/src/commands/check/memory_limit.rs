//! Finds this process's memory limit: that of its cgroup, or the machine's total memory.

use sysinfo::{MemoryRefreshKind, System};

use crate::sys;

/// A memory limit. `of` names its source for use in a message, such as `the memory limit of the cgroup`.
pub(crate) struct MemoryLimit {
    pub(crate) bytes: u64,
    pub(crate) of: &'static str,
}

/// Returns the memory limit of this process's cgroup or the machine's total memory, whichever is lower, or `None` if
/// neither is known.
pub(crate) fn of_this_process() -> Option<MemoryLimit> {
    let cgroup = sys::cgroup_memory_limit().map(|bytes| MemoryLimit { bytes, of: "the memory limit of the cgroup" });
    let machine = of_machine().map(|bytes| MemoryLimit { bytes, of: "the memory of this machine" });
    cgroup.into_iter().chain(machine).min_by_key(|limit| limit.bytes)
}

fn of_machine() -> Option<u64> {
    let mut system = System::new().ok()?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    let bytes = system.total_memory();
    if bytes == 0 { None } else { Some(bytes) }
}
