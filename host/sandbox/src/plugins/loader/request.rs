//! A request to load one version of a plugin, and the ticket that cancels it.

use std::sync::Arc;
use std::time::Instant;

use crate::LoadOptions;
use crate::plugins::admission::Digest;
use crate::plugins::compiler::stop::Stop;
use crate::plugins::names::FileName;

/// A request to load a plugin version.
#[derive(Debug)]
pub(crate) struct LoadRequest {
    /// The file in the plugin directory that the version belongs to.
    pub(crate) file: FileName,
    pub(crate) from: LoadFrom,
    pub(crate) options: LoadOptions,
    pub(super) made_at: Instant,
    pub(super) stop: Arc<Stop>,
}

/// Where a version is loaded from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LoadFrom {
    /// The file in the plugin directory.
    File {
        /// Whether to keep a copy in the cache, so that this version can still be loaded after the file is replaced.
        keeps_copy: bool,
    },
    /// The cache's copy of the earlier version with this SHA-256.
    Copy(Digest),
}

/// Keeps a request alive. Dropping the ticket removes the request from the queue, or kills its compiler process.
#[derive(Debug)]
#[must_use]
pub(crate) struct Ticket(Arc<Stop>);

impl LoadRequest {
    pub(super) fn new(file: FileName, from: LoadFrom, options: LoadOptions) -> (Self, Ticket) {
        let stop = Arc::new(Stop::default());
        let ticket = Ticket(Arc::clone(&stop));
        (Self { file, from, options, made_at: Instant::now(), stop }, ticket)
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
