//! Tracks the open connections of one guest, to limit their number and to name them if an attempt times out.

use std::fmt::Display;
use std::sync::Arc;

use parking_lot::Mutex;

/// The HTTP origin or TCP peer of each open connection, as the log would name it.
#[derive(Default)]
pub(super) struct OpenConnections(Mutex<Vec<String>>);

/// A guard that counts as one open connection until it is dropped.
pub(super) struct OpenConnection {
    all: Arc<OpenConnections>,
    target: String,
}

impl OpenConnections {
    /// Adds a connection to `target`, if there are fewer than `max`.
    pub(super) fn add(self: &Arc<Self>, target: &impl Display, max: usize) -> Option<OpenConnection> {
        let mut open = self.0.lock();
        if open.len() >= max {
            return None;
        }
        let target = target.to_string();
        open.push(target.clone());
        Some(OpenConnection { all: Arc::clone(self), target })
    }

    pub(super) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Returns the targets of the open connections as a comma-separated list without repeats, or `None` if the list is
    /// empty. `waiting` is added to the list. It is the HTTP origin whose response the guest was waiting for, if any.
    pub(super) fn names(&self, waiting: Option<String>) -> Option<String> {
        let mut names: Vec<String> = self.0.lock().iter().cloned().chain(waiting).collect();
        names.sort();
        names.dedup();
        if names.is_empty() { None } else { Some(names.join(", ")) }
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        let mut open = self.all.0.lock();
        if let Some(at) = open.iter().position(|target| *target == self.target) {
            open.swap_remove(at);
        }
    }
}
