//! The host's warnings about a guest's actions, written to the attempt's log.

use std::fmt::Display;
use std::sync::Arc;

use parking_lot::Mutex;

use super::Output;

/// The maximum number of warnings that one `Warnings` logs, because a guest may retry in a loop. An attempt has one
/// `Warnings` for HTTP and another for TCP.
const MAX_LINES: usize = 20;

/// Writes warnings to the attempt's log as they occur, leaving out repeats.
pub(crate) struct Warnings {
    output: Arc<Output>,
    logged: Mutex<Vec<String>>,
}

impl Warnings {
    pub(crate) fn new(output: Arc<Output>) -> Self {
        Self { output, logged: Mutex::default() }
    }

    pub(crate) fn add(&self, message: impl Display) {
        let message = message.to_string();
        let mut logged = self.logged.lock();
        if logged.len() < MAX_LINES && !logged.contains(&message) {
            self.output.warn(message.clone());
            logged.push(message);
        }
    }
}
