//! Plugins that are kept in the queue, for daemons on any host.

use crate::{Digest, JobType, Timestamp};

/// A plugin in the queue, without its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushedPlugin {
    /// The name of the plugin's file, without its extension.
    pub name: JobType,
    /// SHA-256 of the plugin's content.
    pub digest: Digest,
    /// When the plugin was pushed.
    pub pushed_at: Timestamp,
    /// The user who pushed the plugin.
    pub pushed_by: String,
}
