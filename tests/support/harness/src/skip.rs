//! Skips a test whose prerequisites are missing.

use std::panic;

/// The payload that [`skip`] unwinds with.
pub(crate) struct Skipped(pub(crate) String);

/// Ends the running test and reports it as ignored, or as failed if `JOBQ_TEST_NO_SKIP` is set.
pub fn skip(reason: &str) -> ! {
    panic::resume_unwind(Box::new(Skipped(reason.to_owned())))
}

/// Skips the running test on any system but Linux. `what` is what it needs, such as `/proc`.
pub fn needs_linux(what: &str) {
    if !cfg!(target_os = "linux") {
        skip(&format!("only Linux has {what}"));
    }
}
