//! The implementation for Linux.

use std::fs;

/// inotify reports every write.
pub(crate) const REPORTS_WRITES_TO_OPEN_FILES: bool = true;

/// Returns the boot id, which changes on every reboot. All containers on a host see the same one.
pub(crate) fn boot_id() -> Option<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(id.trim().to_owned())
}
