//! Whether a guest's sockets can be left alone until its next attempt.

use super::{Sockets, lookup, socket};

impl Sockets<'_> {
    /// Returns whether every connection is idle, and none is being made.
    pub(crate) fn are_idle(&mut self) -> bool {
        !self.inner.table.iter_mut().any(|resource| socket::is_busy(resource) || lookup::is_running(resource))
    }
}
