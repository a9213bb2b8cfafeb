//! A request to load a plugin file, and the ticket that cancels it.

use std::sync::Arc;
use std::time::Instant;

use crate::LoadOptions;
use crate::plugins::compiler::stop::Stop;
use crate::plugins::names::FileName;

/// A request to load a plugin file.
#[derive(Debug)]
pub(crate) struct LoadRequest {
    /// A file in the plugin directory.
    pub(crate) file: FileName,
    pub(crate) options: LoadOptions,
    pub(super) made_at: Instant,
    pub(super) stop: Arc<Stop>,
}

/// Keeps a request alive. Dropping the ticket removes the request from the queue, or kills its compiler process.
#[derive(Debug)]
#[must_use]
pub(crate) struct Ticket(Arc<Stop>);

impl LoadRequest {
    pub(super) fn new(file: FileName, options: LoadOptions) -> (Self, Ticket) {
        let stop = Arc::new(Stop::default());
        let ticket = Ticket(Arc::clone(&stop));
        (Self { file, options, made_at: Instant::now(), stop }, ticket)
    }

    /// Whether the request's ticket has been dropped, so that its result isn't wanted.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_stopped()
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.0.stop();
    }
}
