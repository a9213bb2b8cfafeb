//! Identifies a queue, so that a probe can tell whose daemon is listening on an address.

use std::os::unix::fs::MetadataExt;

use jobq_config::{Database, Settings};
use jobq_queue::Digest;

/// The header of `/livez` that has the daemon's [`queue_id`].
pub const QUEUE_HEADER: &str = "jobq-queue";

/// Returns a hash of where the queue of `settings` is, or `None` if its file doesn't exist.
pub fn queue_id(settings: &Settings) -> Option<String> {
    let queue = &settings.queue;
    let place = match &queue.database {
        // A file can have many paths.
        Database::File(file) => file.metadata().map(|found| format!("{} {}", found.dev(), found.ino())).ok()?,
        Database::Postgres(url) => format!("{} {}", url.location(), queue.schema),
    };
    Some(Digest::of(format!("{place} {}", queue.table).as_bytes()).to_string())
}
