//! The functions that `jobq:handler@0.1.1` used to have.
//!
//! Some toolchains import every function of an interface, whether or not the handler calls it. A guest that imports one
//! of these therefore loads, whatever `unknown_imports` says, and traps only if it calls it.

use thiserror::Error;

use super::missing_imports::UnknownImport;

/// The interface and the name of each removed function, and the function that replaces it.
const REMOVED: &[(&str, &str, &str)] = &[
    ("jobq:handler/queue", "enqueue-with", "enqueue-in"),
    ("jobq:handler/steps", "begin", "start"),
    ("jobq:handler/steps", "finish", "end"),
    ("jobq:handler/steps", "wait-for-signal", "wait-for-first"),
    ("jobq:handler/steps", "wait-for-jobs", "wait-for-first"),
];

/// The trap of a guest that calls a removed function.
#[derive(Clone, Copy, Debug, Error)]
#[error(
    "it called `{function}` of `{interface}`, which `{replacement}` has replaced; rebuild it with `jobq plugin build`, \
     or with the wit/ of this jobq"
)]
pub(super) struct RemovedCall {
    interface: &'static str,
    function: &'static str,
    replacement: &'static str,
}

impl RemovedCall {
    /// Returns the trap for `import`, or `None` if it isn't a removed function.
    pub(super) fn of(import: &UnknownImport) -> Option<Self> {
        let (imported, _version) = import.interface.as_deref()?.split_once('@')?;
        for &(interface, function, replacement) in REMOVED {
            if interface == imported && function == import.name {
                return Some(Self { interface, function, replacement });
            }
        }
        None
    }
}
