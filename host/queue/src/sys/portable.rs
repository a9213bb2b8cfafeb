//! The implementation for other Unix systems.

use sysctl::{Ctl, Sysctl as _};

/// macOS reports writes to a file only when it is closed, and SQLite keeps its log open. See
/// <https://github.com/notify-rs/notify/issues/613>.
pub(crate) const REPORTS_WRITES_TO_OPEN_FILES: bool = false;

/// The names of the boot id on macOS and on Linux.
const BOOT_IDS: [&str; 2] = ["kern.bootsessionuuid", "kernel.random.boot_id"];

/// Returns the boot id, which changes on every reboot, if the system has one.
pub(crate) fn boot_id() -> Option<String> {
    let id = BOOT_IDS.into_iter().find_map(|name| Ctl::new(name).ok()?.value_string().ok())?;
    Some(id.trim().to_owned())
}
