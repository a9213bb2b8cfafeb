//! The result of a check that has found why a job isn't running.

use jobq_queue::Timestamp;

/// The maximum number of characters of an error in a message.
pub(super) const MAX_ERROR: usize = 200;

#[derive(Debug)]
pub(super) struct Reason {
    /// A machine-readable code, such as `not_due`. It becomes the `reason` field of the JSON output.
    pub(super) code: &'static str,
    /// A human-readable explanation, including the remedy.
    pub(super) message: String,
    /// When the reason will stop applying, if that is known.
    pub(super) until: Option<Timestamp>,
}

impl Reason {
    pub(super) fn new(code: &'static str, message: String) -> Self {
        Self { code, message, until: None }
    }
}
